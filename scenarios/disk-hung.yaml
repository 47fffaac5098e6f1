# SPDX-License-Identifier: MIT
# Writes to the disk block without an error: connections stay open, reads succeed and commits hang.
# The blocked processes cannot be killed; they exit when the disk responds again, after the
# promotion. Only one node may accept writes, and no acknowledged commit may be lost.
schema: ordeal/scenario-1
title: Hang the primary's disk; writes must resume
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
