# SPDX-License-Identifier: MIT
# How long a new connection takes until its first answer, one after the other, in rounds that must agree. First the way
# there and back on a connection that is open: what is more than that is the price of connecting.
schema: ordeal/scenario-1
title: One client connects again and again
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
    for: 8s # both of its rows wait for a look at the server, which may be busy
    expect: { failover: no, writes: continue }
  - name: round-1
    fault: postgres.connect-storm
    target: { role: client }
    with: { clients: 1 }
    for: 4s
    expect: { failover: no, writes: continue }
  - name: round-2
    fault: postgres.connect-storm
    target: { role: client }
    with: { clients: 1 }
    for: 4s
    expect: { failover: no, writes: continue }
  - name: round-3
    fault: postgres.connect-storm
    target: { role: client }
    with: { clients: 1 }
    for: 4s
    expect: { failover: no, writes: continue }
  - name: round-4
    fault: postgres.connect-storm
    target: { role: client }
    with: { clients: 1 }
    for: 4s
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
  throughput: {}
  admin-access: {}
