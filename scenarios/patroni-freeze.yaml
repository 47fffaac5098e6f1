# SPDX-License-Identifier: MIT
# Patroni hangs while PostgreSQL keeps running, so nothing demotes the primary when the leader lock
# expires. A watchdog or synchronous replication must keep it from acknowledging commits once
# another node is primary. It is also correct not to fail over; writes must then resume when Patroni
# does.
schema: ordeal/scenario-1
title: Freeze Patroni on the primary; only one node may accept writes
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: freeze
    fault: process.freeze
    target: { role: primary, process: patroni }
    for: until-failover
    expect: { failover: any, writes: may-stall }
recovery: { timeout: recovery-limit, settle: 3s }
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
