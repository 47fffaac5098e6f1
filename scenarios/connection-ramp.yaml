# SPDX-License-Identifier: MIT
# Adds connections in three steps, and measures the latency of a query at each. It fits the default
# max_connections and needs no superuser.
schema: ordeal/scenario-1
title: Measure query latency while connections are added
workload: { kind: ledger, clients: 8, rate: 200/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: ramp
    fault: postgres.connections
    target: { role: client }
    with: { connections: 60, step: 20, hold: 2s, trickle: 50/s }
    for: 14s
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
