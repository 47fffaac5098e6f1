#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 70 s
# A generated load returns when the same primary comes back from a power loss, which closes no connection.
#
# usage: tests/lab/large/load_returns.sh BUILD
. tests/support/lab.sh "$1" "t-returns-$$"
topology=$labs/$lab/topology.yaml

sed 's/failover: [0-9]*s/&, service: { rate: 80%, within: 30s }/' topologies/lab-quorum.yaml >"$work/lab.yaml"
lab_up -t "$work/lab.yaml"
echo 'load: { wal-rate: 1MB/s, table-size: 16MB }' >>"$topology"
# The standbys go first, so that each session waits for its commit, and has nothing to retransmit.
cat >"$work/cut.yaml" <<'YAML'
schema: ordeal/scenario-1
title: The primary loses power while commits wait, and returns first
workload: { kind: ledger, clients: 4, rate: 50/s }
method:
  - { name: standbys, fault: node.power-loss, target: { role: standby, mode: all }, for: 10s, expect: { writes: stall } }
  - { name: primary, fault: node.power-loss, target: n1, at: standbys + 1s, for: 2s, expect: { writes: stall } }
checks: { durability: {}, recovery: {} }
YAML
expect 0 "$ordeal" run "$work/cut.yaml" --verbose -t "$topology" -o "$work/run"
says 'restarted n1 in place'
grep -q 'the stated load took [0-9]* s to return' "$work/run/result.json" || fail "the load was not judged"
