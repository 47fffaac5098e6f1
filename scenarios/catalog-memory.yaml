# SPDX-License-Identifier: MIT
# Simulates one schema per customer and pooled sessions that have accessed all of them. Reports the
# memory of their catalog caches. No failover may follow.
schema: ordeal/scenario-1
title: Measure the memory of sessions that use many tables
workload: { kind: ledger, clients: 8, rate: 200/s, rows: 2 }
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
    hold-outage: promise + 10s
    expect: { failover: no, restart: no }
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
