#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 130 s
# Under Patroni, `or-at: election` waits for the leader lock to expire, and `ordeal explore` does not pass
# or begin with a DCS member down.
. tests/support/lab.sh "$1" "t-guards-$$"
. tests/support/explore.sh

lab_up -t topologies/lab-patroni.yaml
cat >"$work/election.yaml" <<'YAML'
schema: ordeal/scenario-1
title: Slow a standby at the election
baseline: { for: 2s }
method:
  - { name: cut, fault: node.isolate, target: { role: primary }, for: until-failover }
  - { name: slow, fault: process.freeze, target: { role: standby, nth: 2, as-of: start, process: checkpointer },
      at: cut + 60s, or-at: election, for: 1s }
recovery: { timeout: recovery-limit, settle: 0s }
checks: { durability: {}, single-writer: {} }
YAML
expect 0 "$ordeal" run "$work/election.yaml" -t "$topology" -o "$work/election"
python3 - "$work/election/journal.ndjson" <<'PYTHON' || fail "the step did not start at the election"
import json, sys
events = list(map(json.loads, open(sys.argv[1])))
expire = next(event for event in events if event["event"] == "ha.expire")
_, slow = (event for event in events if event["event"] == "step.start")
assert slow["seq"] > expire["seq"] and slow["offset_ms"] < 45000, slow
PYTHON

"$ordeal" explore -t "$topology" -o "$work/lost" --for 1s --faults cpu.limit,disk.limit >"$work/out" 2>"$work/err" &
until_ok 60 grep -qs '"event":"fault.injected"' "$work/lost/runs/001-schedule/journal.ndjson"
on e2 sh -c 'echo "[" >/var/lib/ordeal/etcd/etcd.yml && pkill -KILL -x etcd'
wait $! && fail "it passed without a DCS member" || [ $? -eq 5 ] || fail "not exit code 5: $(cat "$work/out")"
says 'the DCS member on e2 is not running'
explore 4 refused
says 'the DCS member on e2 is not running'
