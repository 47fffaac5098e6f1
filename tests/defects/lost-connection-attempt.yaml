# SPDX-License-Identifier: MIT
# A standby's first packets are acknowledged, and then its link fails. The primary gives the
# connection up meanwhile, and the standby waits for an answer with nothing to send again.
schema: ordeal/scenario-1
title: Cut a standby off while it connects; it must stream again
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
method:
  - name: postmaster
    fault: process.freeze
    target: { node: n1, process: postmaster }
    for: 12s
    expect: { failover: no, writes: may-stall }
  - name: receiver
    fault: process.kill
    target: { node: n3, process: walreceiver }
    with: { signal: TERM }
    at: postmaster + 1s
  - name: link
    fault: network.partition
    target: { node: n3 }
    with: { peers: [n1], port: 5432 }
    at: postmaster + 4s
    for: 22s
recovery: { timeout: 25s, settle: 1s }
checks:
  durability: {}
  recovery: {}
