# SPDX-License-Identifier: MIT
# The contention of multixact-contention for as long as it takes to show, and subtransactions on more pages than the server keeps, to
# compare servers with: PostgreSQL 17 and later can be given more buffers for both (docs/compare.md).
schema: ordeal/scenario-1
title: Multixacts and subtransactions, in short
workload: { kind: ledger, clients: 4, rate: 50/s }
probes: { interval: 25ms, direct-interval: 100ms } # no outage is timed: the processors are for the stress
baseline: { for: 1s }
method:
  - name: contend
    fault: postgres.multixact
    target: { role: client }
    with: { clients: 48, reach: multixacts }
    for: 25s
  - name: overflow
    fault: postgres.subtransactions
    target: { role: client }
    with: { subtransactions: 10000 }
    for: 12s
recovery: { settle: 0s }
checks: { recovery: { max: 60s } }
