# SPDX-License-Identifier: MIT
# A slot that nobody reads, and a subscriber that stays behind, under a burst of WAL: the volume has to keep its margin.
schema: ordeal/scenario-1
title: Slots that keep WAL
workload: { kind: ledger, clients: 8, rate: 200/s, rows: 2 }
probes: { interval: 25ms, direct-interval: 100ms } # no outage is timed: the processors are for the stress
baseline: { for: 5s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: slot
    fault: postgres.slot
    target: { role: primary }
    for: 14s
  - name: burst
    fault: postgres.wal
    target: { role: client }
    with: { rate: 16MiB/s }
    for: 12s
    at: slot + 1s
    expect: { failover: no }
  - name: subscriber
    fault: postgres.logical-lag
    target: { role: primary }
    with: { behind: 32MiB }
    for: 8s
    after: slot
  - name: again
    fault: postgres.wal
    target: { role: client }
    with: { rate: 16MiB/s }
    for: 7s
    at: subscriber + 500ms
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
  space: { margin: 30% }
