# SPDX-License-Identifier: MIT
# The primary is cut off from every other node, silently and both ways, and then healed. It runs
# on, without its quorum.
schema: ordeal/scenario-1
title: The primary is cut off from everybody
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
