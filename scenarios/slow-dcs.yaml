# SPDX-License-Identifier: MIT
# Every request to the DCS takes 300 ms longer, which is well within Patroni's retry_timeout. The
# leader must keep its lock. Needs nodes with the role dcs, or ha.dcs.
schema: ordeal/scenario-1
title: Delay all requests to the DCS; no failover may follow
workload: { kind: ledger, clients: 8, rate: 100/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: slow
    fault: network.delay
    target: { role: database, mode: all }
    with: { peers: dcs, only: dcs, delay: 300ms, jitter: 50ms }
    for: failover-limit
    expect: { failover: no, writes: continue }
recovery: { timeout: recovery-limit, settle: 1s }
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
