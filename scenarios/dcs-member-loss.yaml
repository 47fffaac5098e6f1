# SPDX-License-Identifier: MIT
# One etcd member stops responding for longer than the TTL of the leader lock. The others still form
# a quorum, so no failover may follow.
schema: ordeal/scenario-1
title: Freeze one etcd member; writes must continue
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: freeze
    fault: process.freeze
    target: { role: dcs, process: etcd }
    for: failover-limit
    expect: { failover: no, writes: continue }
recovery: { timeout: recovery-limit, settle: 1s }
stop-conditions:
  - probe: writes.available
    false-for: failover-limit + 60s
checks:
  durability: {}
  single-writer: {}
  failover-time: { max: promise }
  recovery: { max: recovery-limit }
  replication: {}
  steady-state: {}
