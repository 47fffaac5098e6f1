# SPDX-License-Identifier: MIT
# max_wal_size of a small machine on a large one.
schema: ordeal/scenario-1
title: Checkpoints every other second
workload: { kind: ledger, clients: 8, rate: 200/s, rows: 2 }
probes: { interval: 25ms, direct-interval: 100ms } # no outage is timed: the processors are for the stress
baseline: { for: 5s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: flush
    fault: postgres.checkpoint
    target: { role: client }
    for: 12s
    expect: { failover: no }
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
  latency: {}
  throughput: {}
