#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 20 s
# No fault comes to a cluster that is not whole any more: a standby dies during the baseline, and the primary lives.
# The same run shows that a node to which the endpoint does not lead is written to directly.
. tests/support/lab.sh "$1" "t-unsteady-$$"

lab_up
sed 's/hosts: \[n1, n2, n3\]/hosts: [n1, n2]/' "$labs/$lab/topology.yaml" >"$labs/$lab/two-hosts.yaml"
grep -q 'hosts: \[n1, n2\]' "$labs/$lab/two-hosts.yaml" || fail "the endpoint leads to n3"
cat >"$work/kill.yaml" <<'END'
schema: ordeal/scenario-1
title: The primary is killed
workload: { clients: 4, rate: 100/s }
baseline: { for: 5s }
steady-state: [{ probe: replication.streaming, at-least: 2 }]
recovery: { settle: 1s }
method: [{ fault: process.kill, target: { role: primary, process: everything }, expect: { failover: yes } }]
checks: { single-writer: {}, steady-state: {} }
END

run=$work/run
# The baseline begins before the probes have logged in. A login's own queries follow it at once.
n3_is_probed() {
    [ "$(sql n3 "SELECT bool_or(query_start > backend_start + '0.5s') FROM pg_stat_activity
        WHERE datname = 'ordeal' AND client_addr IS NOT NULL")" = t ]
}
"$ordeal" run "$work/kill.yaml" -t "$labs/$lab/two-hosts.yaml" -o "$run" >"$work/out" 2>"$work/err" &
pid=$!
until_ok 40 grep -qs '"phase":"baseline"' "$run/journal.ndjson"
until_ok 4 n3_is_probed
on n3 sh -c 'kill -QUIT "$(head -n 1 "$0/postmaster.pid")"' "$pg_data"
status=0
wait "$pid" || status=$?
[ "$status" -eq 3 ] || { cat "$work/out" "$work/err"; fail "exit $status, not 3"; }
says 'no fault was injected: the cluster is not healthy: n3: PostgreSQL is down'
! grep -q '"event":"fault.inject"' "$run/journal.ndjson" || fail "a fault was injected"
grep -q '"when":"before","probe":"replication.streaming","value":1.0.*"ok":false' "$run/journal.ndjson" || fail "not journaled"
! grep -q 'no direct probe ever reached' "$run/result.json" || fail "$(grep 'ever reached' "$run/result.json")"
expect 0 "$ordeal" status -t "$labs/$lab/topology.yaml"
says 'the cluster is healthy'
