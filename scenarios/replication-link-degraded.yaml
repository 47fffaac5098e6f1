# SPDX-License-Identifier: MIT
# The link from the primary to all standbys turns slow, and then also loses packets. Commits take
# longer, and some wait for a retransmission. No failover may follow.
schema: ordeal/scenario-1
title: Delay and drop replication packets; no failover may follow
workload: { kind: ledger, clients: 8, rate: 100/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: slow
    fault: network.delay
    target: { role: primary }
    with: { peers: { role: standby, mode: all }, delay: 20ms, jitter: 5ms }
    for: manager-cycle + 10s
    expect: { failover: no }
  - name: lossy
    fault: network.loss
    target: { role: primary }
    with: { peers: { role: standby, mode: all }, loss: 3% }
    at: slow + 3s
    for: manager-cycle + 6s
    expect: { failover: no }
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
