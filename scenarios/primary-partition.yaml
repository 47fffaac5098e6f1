# SPDX-License-Identifier: MIT
# Packets between the primary and every other node are dropped in both directions until the
# failover. The primary keeps running without its quorum. Only one node may accept writes.
schema: ordeal/scenario-1
title: Cut the primary off from all other nodes; a failover must follow
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: cut
    fault: network.partition
    target: { role: primary }
    with: { peers: others }
    for: until-failover
    expect: { failover: yes }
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
