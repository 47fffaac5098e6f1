# SPDX-License-Identifier: MIT
# One session vacuums many tables in one statement. From PostgreSQL 15 on, it retains the memory of
# their pending statistics after freeing them. No failover may follow.
schema: ordeal/scenario-1
title: Measure the memory that a session retains after VACUUM
workload: { kind: ledger, clients: 8, rate: 50/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: vacuum
    fault: postgres.catalog
    target: { role: client }
    with: { relations: 2500, clients: 1, vacuum: yes }
    for: 15s
    hold-outage: promise + 10s
    expect: { failover: no, restart: no }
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
