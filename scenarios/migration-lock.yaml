# SPDX-License-Identifier: MIT
# Simulates a schema migration that repeatedly locks the table that the application writes to.
# Commits wait for each lock and must continue in between.
schema: ordeal/scenario-1
title: Lock the application's table repeatedly; no failover may follow
workload: { kind: ledger, clients: 8, rate: 200/s, rows: 2 }
baseline: { for: 5s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: migrate
    fault: postgres.locks
    target: { role: client }
    with: { table: ordeal.journal, hold: 2s, pause: 2s }
    for: 11s
    hold-outage: promise + 10s
    expect: { failover: no, restart: no }
recovery: { timeout: recovery-limit, settle: 4s }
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
