# SPDX-License-Identifier: MIT
# Clients keep opening new connections, so the new primary starts under the same storm. No
# acknowledged commit may be lost.
schema: ordeal/scenario-1
title: Kill the primary during a connection storm; writes must resume
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 4s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: storm
    fault: postgres.connect-storm
    target: { role: client }
    with:
      rate: 50 x cores, at most 100 x client_cores, at least 50/s
      clients: 10 x cores, at most 40, at most 70% of free_connections, at least 10
    for: promise + 8s
    hold-outage: promise + 10s
    expect: { restart: no }
  - name: kill
    fault: process.kill
    target: { role: primary, process: everything }
    at: storm + 5s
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
  admin-access: { max: 10s } # the superuser waits in the same queue as all other clients
