# SPDX-License-Identifier: MIT
# The primary's disk turns slow, but keeps working. The HA manager may keep or replace the primary.
schema: ordeal/scenario-1
title: Slow the primary's disk; writes must go on or resume
workload: { kind: ledger, clients: 8, rate: 100/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: slow
    fault: disk.limit
    target: { role: primary }
    with: { write-iops: 20 }
    for: 8s
    expect: { failover: any }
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
