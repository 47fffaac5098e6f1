# SPDX-License-Identifier: MIT
# Measures the server's memory for the same mostly idle clients, first connected to PostgreSQL and
# then to a pooler. The pooler's own memory shows only in the host's figure. Needs about 150
# connection slots, and a pooler on port 6432 of the endpoint's hosts, as in
# topologies/lab-pooler.yaml.
schema: ordeal/scenario-1
title: Compare the memory of idle clients with and without a pooler
workload: { kind: ledger, clients: 8, rate: 50/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: direct
    fault: postgres.connections
    target: { role: client }
    with: { connections: 120, step: 120, hold: 3s, trickle: 100/s }
    for: 16s
    hold-outage: promise + 10s
    expect: { failover: no, restart: no }
  - name: pooled
    fault: postgres.connections
    target: { role: client }
    with: { connections: 120, step: 120, hold: 3s, trickle: 100/s, port: 6432 }
    for: 16s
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
