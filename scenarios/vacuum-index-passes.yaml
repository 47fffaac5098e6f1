# SPDX-License-Identifier: MIT
# Vacuums the same table with ample and with little maintenance_work_mem. Before PostgreSQL 17, 1
# MiB holds 175,000 dead rows, and VACUUM scans the indexes each time that is full. No failover may
# follow.
schema: ordeal/scenario-1
title: Count VACUUM's index passes with ample and with little memory
workload: { kind: ledger, clients: 8, rate: 50/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: ample
    fault: postgres.vacuum
    target: { role: client }
    with: { rows: 250000, update: 95%, memory: 64MiB }
    for: 20s
    hold-outage: promise + 10s
    expect: { failover: no, restart: no }
  - name: little
    fault: postgres.vacuum
    target: { role: client }
    with: { rows: 250000, update: 95%, memory: 1MiB }
    for: 20s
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
