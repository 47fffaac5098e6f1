# SPDX-License-Identifier: MIT
# Simulates a disk that drops off the bus: every access fails, PostgreSQL exits, and unsynced data
# is lost. The volume returns after the failover, and the node must be rewound and rejoin.
schema: ordeal/scenario-1
title: Fail all I/O on the primary's disk; writes must resume
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: disk
    fault: disk.shutdown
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
