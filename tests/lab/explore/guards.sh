#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 200 s
# `ordeal explore` obeys the nodes' policies, stops on a signal, and stops when the cluster does not come back.
# A step with `or-at` starts at the election.
. tests/support/lab.sh "$1" "t-guards-$$"
. tests/support/explore.sh
policy=/var/lib/ordeal/agent/policy.yaml

lab_up
explore 64 bad --faults 'disk.fil*'
says 'matches no fault that can be explored'
explore 64 bad --for 10
says 'for: .* is not a duration'

cat >"$work/election.yaml" <<'YAML'
schema: ordeal/scenario-1
title: Freeze a standby at the election
baseline: { for: 2s }
method:
  - { name: kill, fault: process.kill, target: { role: primary, process: everything } }
  - { name: freeze, fault: process.freeze, target: { role: standby, nth: 2, as-of: start, process: everything },
      at: kill + 60s, or-at: election, for: 1s }
recovery: { settle: 0s }
checks: { durability: {}, single-writer: {} }
YAML
expect 0 "$ordeal" plan "$work/election.yaml" -t "$topology"
says 'writes resume after a failover'
says 'writes stop, data is kept'
expect 0 "$ordeal" run "$work/election.yaml" -t "$topology" -o "$work/election"
python3 - "$work/election/journal.ndjson" <<'PYTHON' || fail "the step did not start at the election"
import json, sys
events = list(map(json.loads, open(sys.argv[1])))
detect = next(event for event in events if event["event"] == "ha.detect")
kill, freeze = (event for event in events if event["event"] == "step.start")
assert freeze["seq"] > detect["seq"] and freeze["offset_ms"] < 30000 and freeze["targets"] == ["n3"], freeze
assert kill["blast_radius"]["writes"] == "resume", kill
PYTHON

# Commits need both standbys, and the built-in failover cannot tell what a foreign one has confirmed.
synchronous() {
    sql "$primary" "ALTER SYSTEM SET synchronous_standby_names = '$1'"
    sql "$primary" 'SELECT pg_reload_conf()' >/dev/null
}
for node in n1 n2 n3; do [ "$(sql $node 'SELECT pg_is_in_recovery()')" = t ] || primary=$node; done
before=$(sql "$primary" 'SHOW synchronous_standby_names')
synchronous "${before/ANY 1/ANY 2}"
expect 0 "$ordeal" plan slow-disk-standby -t "$topology"
says 'commits need every standby: the step is skipped'
printf 'schema: ordeal/profile-1\ntitle: Slow\nscenarios: [slow-disk-standby, slow-disk-primary]\noptional: [slow-disk-standby]\n' >"$work/slow.yaml"
expect 0 "$ordeal" run "$work/slow.yaml" -t "$topology" -o "$work/slow"
says 'slow-disk-standby +skipped'
synchronous "${before/)/, barman)}"
explore 0 foreign --for 1s --seed 1 --faults node.isolate,process.freeze
explored 'e["passed"] == e["schedules"] == 1' # the first schedule always runs to its end
! grep -q 'target: { role: primary' "$results"/scenarios/*.yaml || fail "a fault on the primary"
synchronous "$before"

on n3 cp $policy /tmp
on n3 sh -c "printf 'faults: [network.*, process.freeze]\nlongest: 5s\n' >>$policy"
explore 4 forbidden --faults 'node.*'
says 'none of the faults can be used'
set -m # or the job would ignore SIGINT
"$ordeal" explore -t "$topology" -o "$work/stopped" >"$work/job.out" 2>&1 &
set +m
until_ok 60 grep -qs '"event":"fault.injected"' "$work/stopped/runs/001-schedule/journal.ndjson"
kill -INT $!
wait $! && fail "an interrupted exploration passed" || [ $? -eq 3 ] || fail "not exit code 3: $(cat "$work/job.out")"
results=$work/stopped
explored '"policy" in e["not_used"]["process.kill"] and "network.delay" not in e["not_used"]'
! grep -E 'for: (until|[6-9]|[0-9][0-9])|fault: (node|disk)' "$results/scenarios/001-schedule.yaml" | grep -v baseline ||
    fail "the schedule is not within the policy"
expect 0 "$ordeal" status -t "$topology"
says 'the cluster is healthy'
on n3 cp /tmp/policy.yaml $policy

# Nobody starts a server again.
sed 's/^ha: .*/ha: { manager: observe }/; s/routing: manager/routing: hosts/' "$topology" >"$work/observe.yaml"
topology=$work/observe.yaml
explore 5 unrestored --faults process.kill,node.crash
says 'the cluster could not be restored'
explored 'e["found"] is not None and e["minimal"] is None'
expect 0 "$ordeal" validate "$results/found.yaml"
