# SPDX-License-Identifier: MIT
# Sessions lock the same two rows until the server reads multixacts from the disk again, while the application writes.
# The server needs 149 slots for it, beside some 25 of Ordeal's own.
schema: ordeal/scenario-1
title: MultiXact contention
workload: { kind: ledger, clients: 8, rate: 200/s, rows: 2 }
probes: { interval: 25ms, direct-interval: 100ms } # no outage is timed: the processors are for the stress
baseline: { for: 5s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: contend
    fault: postgres.multixact
    target: { role: client }
    with: { clients: 48 }
    for: 30s
    expect: { failover: no }
recovery: { timeout: recovery-limit, settle: 4s }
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
  slru: {}
  vacuum: {}
