# SPDX-License-Identifier: MIT
# The primary dies in the middle of MultiXact contention. Whoever is promoted has as many old multixacts, and the
# sessions come back to it.
schema: ordeal/scenario-1
title: The primary is killed in the middle of MultiXact contention
workload: { kind: ledger, clients: 8, rate: 200/s, rows: 2 }
baseline: { for: 5s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: contend
    fault: postgres.multixact
    target: { role: client }
    for: promise + 20s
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
