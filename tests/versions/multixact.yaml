# SPDX-License-Identifier: MIT
# Each of these faults counts as active only if it can read its effect from the server: from the
# SLRU statistics, whose names differ between versions, and from the files of pg_multixact.
schema: ordeal/scenario-1
title: Overflow the MultiXact and subtransaction caches
workload: { clients: 4, rate: 50/s }
probes: { interval: 25ms, direct-interval: 100ms }
baseline: { for: 3s }
method:
  - name: contend
    fault: postgres.multixact
    target: { role: client }
    with: { clients: 48, oldest: session, pause: 250ms }
    for: 15s
    expect: { failover: no }
  - name: members
    fault: postgres.multixact-members
    target: { role: client }
    with: { holders: 10, until: 1% }
    for: 4s
  - name: overflow
    fault: postgres.subtransactions
    target: { role: client }
    with: { clients: 4, readers: 4, pause: 200ms }
    for: 3s
recovery: { settle: 3s }
checks: { durability: {}, recovery: { max: 60s }, slru: {} }
