# SPDX-License-Identifier: MIT
# A short version of multixact-contention, followed by subtransactions on more pages than the server
# caches. Use it to compare servers: PostgreSQL 17 and later can be given more buffers for both
# (docs/tuning.md).
schema: ordeal/scenario-1
title: Overflow the MultiXact and subtransaction caches
workload: { kind: ledger, clients: 4, rate: 50/s }
baseline: { for: 1s }
method:
  - name: contend
    fault: postgres.multixact
    target: { role: client }
    with: { clients: 48, reach: multixacts }
    for: 25s
    hold-outage: promise + 10s
    expect: { restart: no }
  - name: overflow
    fault: postgres.subtransactions
    target: { role: client }
    with: { subtransactions: 10000 }
    for: 12s
    hold-outage: promise + 10s
    expect: { restart: no }
recovery: { settle: 0s }
checks: { recovery: { max: recovery-limit } }
