# SPDX-License-Identifier: MIT
# disk-full-wal for a server with many recycled segments, on which it could go on for ever. The
# first two steps use them up. Needs wal_recycle = on, and agents newer than 1.0.
schema: ordeal/scenario-1
title: Use up the recycled WAL and fill its volume; writes must resume
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 8, payload: 1900B }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: no-recycling
    fault: postgres.settings
    target: { role: primary }
    with: { settings: wal_recycle=off }
    for: 30m
    until: disk
  - name: use-up
    fault: postgres.wal
    target: { role: client }
    with: { skip: 100% of recycled_wal, rate: 64KiB/s }
    at: no-recycling + 100ms
    for: 4s
  - name: disk
    fault: disk.fill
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
