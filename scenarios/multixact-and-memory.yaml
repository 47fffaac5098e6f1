# SPDX-License-Identifier: MIT
# The contending sessions hold row versions and locks while the node runs short of memory. No
# failover may follow, and no acknowledged commit may be lost.
schema: ordeal/scenario-1
title: Add memory pressure to MultiXact contention
workload: { kind: ledger, clients: 8, rate: 200/s, rows: 2 }
baseline: { for: 5s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: contend
    fault: postgres.multixact
    target: { role: client }
    with: { updaters: 40 }
    for: 38s
    hold-outage: promise + 10s
    expect: { failover: no, restart: no }
  - name: squeeze
    fault: memory.pressure
    target: { role: primary }
    with: { swapped: 25%, ramp: 8s }
    for: 26s
    hold-outage: promise + 10s
    at: contend + 10s
    expect: { restart: no }
recovery: { timeout: recovery-limit, settle: 5s }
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
  slru: {}
