# SPDX-License-Identifier: MIT
# A schema for each customer, and sessions of a pooler that have seen all of them.
schema: ordeal/scenario-1
title: What sessions remember of many tables
workload: { kind: ledger, clients: 8, rate: 200/s, rows: 2 }
probes: { interval: 25ms, direct-interval: 100ms } # no outage is timed: the processors are for the stress
baseline: { for: 5s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: visit
    fault: postgres.catalog
    target: { role: client }
    with: { relations: 5000, clients: 4 }
    for: 8s
    expect: { failover: no }
recovery: { timeout: recovery-limit, settle: 5s }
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
  memory: {}
