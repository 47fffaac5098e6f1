# SPDX-License-Identifier: MIT
# Transactions with more subtransactions than the server remembers: every reader looks them up in files.
schema: ordeal/scenario-1
title: Subtransactions overflow
workload: { kind: ledger, clients: 8, rate: 200/s, rows: 2 }
probes: { interval: 25ms, direct-interval: 100ms } # no outage is timed: the processors are for the stress
baseline: { for: 10s }
steady-state:
  - probe: writes.available
  - probe: replication.sync-copies
    at-least: 1
method:
  - name: overflow
    fault: postgres.subtransactions
    target: { role: client }
    for: 15s
    expect: { failover: no }
recovery: { timeout: 60s, settle: 10s }
stop-conditions:
  - probe: writes.available
    false-for: 90s
checks:
  durability: {}
  single-writer: {}
  failover-time: { max: 30s }
  recovery: { max: 60s }
  replication: {}
  steady-state: {}
  latency: {}
  throughput: {}
