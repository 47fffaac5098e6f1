# SPDX-License-Identifier: MIT
# Transactions with more subtransactions than the server remembers: every reader looks them up in files.
schema: ordeal/scenario-1
title: Subtransactions overflow
workload: { kind: ledger, clients: 8, rate: 200/s, rows: 2 }
probes: { interval: 25ms, direct-interval: 100ms } # no outage is timed: the processors are for the stress
baseline: { for: 10s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: overflow
    fault: postgres.subtransactions
    target: { role: client }
    for: 15s
    expect: { failover: no }
recovery: { timeout: recovery-limit, settle: 10s }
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
  latency: {}
  throughput: {}
