# SPDX-License-Identifier: MIT
# A forgotten transaction stays open for ten seconds and holds back vacuum. Once it has ended,
# nothing may hold back vacuum any longer.
schema: ordeal/scenario-1
title: Leave a transaction open; vacuum must catch up afterwards
workload: { kind: ledger, clients: 8, rate: 200/s, rows: 2 }
baseline: { for: 5s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: none
    fault: postgres.long-transaction
    target: { role: client }
    with: { holder: none }
    for: 6s
    hold-outage: promise + 10s
    expect: { restart: no }
  - name: forgotten
    fault: postgres.long-transaction
    target: { role: client }
    for: 10s
    hold-outage: promise + 10s
    after: none
    expect: { failover: no, restart: no }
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
  vacuum: {}
