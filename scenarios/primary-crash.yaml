# SPDX-License-Identifier: MIT
# The network link goes down first, so peers receive no FIN or RST. The power driver starts the host
# again after the failover, and the node must rejoin.
schema: ordeal/scenario-1
title: Crash the primary's host; a failover must follow
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: crash
    fault: node.crash
    target: { role: primary }
    for: until-failover
    expect: { failover: yes }
recovery: { timeout: recovery-limit + 30s, settle: 3s }
stop-conditions:
  - probe: writes.available
    false-for: failover-limit + 60s
checks:
  durability: {}
  single-writer: {}
  failover-time: { max: promise }
  recovery: { max: recovery-limit + 30s }
  replication: {}
  steady-state: {}
