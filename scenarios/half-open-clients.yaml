# SPDX-License-Identifier: MIT
# Clients and primary lose each other without a word: no FIN, no RST, and on both sides connections that lead nowhere. The
# primary is well and has its quorum, so that a failover would bring nobody back. What is judged is how soon the clients
# write again once the network is there.
schema: ordeal/scenario-1
title: The primary vanishes for its clients alone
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
