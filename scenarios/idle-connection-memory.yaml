# SPDX-License-Identifier: MIT
# Measures the server's memory per connection, first for idle connections and then for connections
# that run an occasional query. Each table shows memory before and with the connections. The first
# table also shows it when idle, after SELECT 1, after a catalog join and after disconnecting.
# Writes must continue. 60 connections fit PostgreSQL's default max_connections of 100; use as many
# as your pools can open.
schema: ordeal/scenario-1
title: Measure the memory cost of idle connections
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 4s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: idle
    fault: postgres.connections
    target: { role: client }
    with: { connections: 60, step: 30, hold: 3s, phases: yes, close: 100% }
    for: 28s
    expect: { failover: no, writes: continue, restart: no }
  - name: trickle
    fault: postgres.connections
    target: { role: client }
    with: { connections: 60, step: 30, hold: 3s, query: catalog, trickle: 100/s }
    for: 14s
    expect: { failover: no, writes: continue, restart: no }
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
  memory: { per-connection: 8MiB }
  throughput: {}
  admin-access: {}
