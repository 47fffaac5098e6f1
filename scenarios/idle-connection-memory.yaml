# SPDX-License-Identifier: MIT
# What a connection costs the server that does nothing, and one of many that ask something now and then. Each table has
# memory before and with them; the first one also when they were idle, had asked SELECT 1, had joined the catalog, and
# had left. 60 fit where max_connections is 100, PostgreSQL's default; take as many as your pools may open.
schema: ordeal/scenario-1
title: Idle connections take memory
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
probes: { interval: 25ms, direct-interval: 100ms } # no outage is timed: the processors are for the stress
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
    expect: { failover: no, writes: continue }
  - name: trickle
    fault: postgres.connections
    target: { role: client }
    with: { connections: 60, step: 30, hold: 3s, query: catalog, trickle: 100/s }
    for: 14s
    expect: { failover: no, writes: continue }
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
