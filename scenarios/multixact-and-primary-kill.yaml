# SPDX-License-Identifier: MIT
# The promoted standby has the same backlog of old MultiXacts, and the contending sessions reconnect
# to it. No acknowledged commit may be lost.
schema: ordeal/scenario-1
title: Kill the primary during MultiXact contention; writes must resume
workload: { kind: ledger, clients: 8, rate: 200/s, rows: 2 }
baseline: { for: 5s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: contend
    fault: postgres.multixact
    target: { role: client }
    with:
      clients: 16 x cores, at most 45% of free_connections, at most 256, at least 2, or 32
      updaters: 45% of free_connections, at most 100, or 28
      reach: multixacts
    for: promise + 20s
    hold-outage: promise + 10s
    expect: { restart: no }
  - name: kill
    fault: process.kill
    target: { role: primary, process: everything }
    at: contend + 18s
    expect: { writes: return }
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
