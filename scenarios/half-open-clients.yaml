# SPDX-License-Identifier: MIT
# Packets are dropped without FIN or RST, which leaves half-open connections on both sides. The
# primary is healthy and has its quorum, so a failover would not help. The run measures how soon
# clients write again once the network is restored.
schema: ordeal/scenario-1
title: Cut the primary off from its clients only; no failover may follow
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: cut
    fault: network.partition
    target: { role: primary }
    with: { peers: client-or-proxy }
    for: 12s
    expect: { failover: no, writes: stall }
recovery: { timeout: recovery-limit, settle: 3s }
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
