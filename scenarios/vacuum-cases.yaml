# SPDX-License-Identifier: MIT
# Updates of 5, 50 and 95 % of a table without and with an index, and of one that is five times as large. Two versions are compared
# with `ordeal compare-servers`, and full_page_writes with its --set.
schema: ordeal/scenario-1
title: What a VACUUM takes, in seven cases
workload: { kind: ledger, clients: 8, rate: 50/s, rows: 2 }
probes: { interval: 25ms, direct-interval: 100ms } # no outage is timed: the processors are for the stress
baseline: { for: 5s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: case-1
    fault: postgres.vacuum
    target: { role: client }
    with: { case: 1, rows: 50000 }
    for: 7s
  - name: case-2
    fault: postgres.vacuum
    target: { role: client }
    with: { case: 2, rows: 50000 }
    for: 7s
    after: case-1
  - name: case-3
    fault: postgres.vacuum
    target: { role: client }
    with: { case: 3, rows: 50000 }
    for: 7s
    after: case-2
  - name: case-4
    fault: postgres.vacuum
    target: { role: client }
    with: { case: 4, rows: 50000 }
    for: 7s
    after: case-3
  - name: case-5
    fault: postgres.vacuum
    target: { role: client }
    with: { case: 5, rows: 50000 }
    for: 7s
    after: case-4
  - name: case-6
    fault: postgres.vacuum
    target: { role: client }
    with: { case: 6, rows: 50000 }
    for: 7s
    after: case-5
  - name: case-7
    fault: postgres.vacuum
    target: { role: client }
    with: { case: 7, rows: 50000 }
    for: 16s
    after: case-6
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
