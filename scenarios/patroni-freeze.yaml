# SPDX-License-Identifier: MIT
# Patroni hangs and PostgreSQL goes on, so nothing demotes it when the leader lock expires. A
# watchdog or synchronous replication must keep it from acknowledging commits beside a new primary.
# No failover is correct, too: then writes must return when Patroni does.
schema: ordeal/scenario-1
title: Patroni freezes on the primary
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
