# SPDX-License-Identifier: MIT
# The primary has no standby left, loses the DCS until Patroni demotes it, and is promoted again.
schema: ordeal/scenario-1
title: Promote a primary again that has no standby; it must not acknowledge commits
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
method:
  - name: standbys
    fault: network.partition
    target: { role: standby, mode: all }
    with: { peers: primary }
    for: 50s
    expect: { failover: any, writes: may-stall }
  - name: dcs
    fault: network.partition
    target: { role: primary }
    with: { peers: dcs, only: dcs }
    at: standbys + 17s
    for: 13s
    expect: { failover: any, writes: may-stall }
recovery: { timeout: recovery-limit, settle: 1s }
checks:
  durability: {}
  single-writer: {}
