# SPDX-License-Identifier: MIT
# The drive that holds pg_wal drops off the bus, while the data directory stays readable. PostgreSQL
# panics at the next commit and cannot restart. Needs a volume named "wal" in the topology.
schema: ordeal/scenario-1
title: Fail all I/O on the primary's WAL volume; writes must resume
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: disk
    fault: disk.shutdown
    target: { role: primary }
    with: { volume: wal }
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
