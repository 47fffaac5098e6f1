# SPDX-License-Identifier: MIT
# Measures the time from opening a connection to its first result, one connection at a time, in four
# rounds that should agree. The first step measures the round trip on an open connection; the
# difference is the cost of connecting. Writes must continue.
schema: ordeal/scenario-1
title: Measure connection latency with a single client
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 4s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: open
    fault: postgres.connections
    target: { role: client }
    with: { connections: 1, hold: 2s, trickle: 100/s }
    for: 8s # both measurements wait for a sample from the server, which may be busy
    expect: { failover: no, writes: continue, restart: no }
  - name: round-1
    fault: postgres.connect-storm
    target: { role: client }
    with: { clients: 1 }
    for: 4s
    expect: { failover: no, writes: continue, restart: no }
  - name: round-2
    fault: postgres.connect-storm
    target: { role: client }
    with: { clients: 1 }
    for: 4s
    expect: { failover: no, writes: continue, restart: no }
  - name: round-3
    fault: postgres.connect-storm
    target: { role: client }
    with: { clients: 1 }
    for: 4s
    expect: { failover: no, writes: continue, restart: no }
  - name: round-4
    fault: postgres.connect-storm
    target: { role: client }
    with: { clients: 1 }
    for: 4s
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
  throughput: {}
  admin-access: {}
