# SPDX-License-Identifier: MIT
# The disk of the primary takes no writes and says nothing: connections stay open, reading is answered, commits hang.
# Its processes cannot even be killed; they end when the disk answers again, which is after the promotion.
schema: ordeal/scenario-1
title: The disk of the primary hangs
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: disk
    fault: disk.freeze
    target: { role: primary }
    for: until-failover
    expect: { failover: any }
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
