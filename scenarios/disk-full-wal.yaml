# SPDX-License-Identifier: MIT
# PostgreSQL stops with a PANIC at the next WAL segment, and again after each crash recovery. No
# acknowledged commit may be lost. Needs a volume named "wal" in the topology, as in
# topologies/lab-node.yaml. A server with many recycled segments would never need a new one, so the
# first two steps use them up.
schema: ordeal/scenario-1
title: Fill the primary's WAL volume; writes must resume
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
    only-if: recycled-wal
  - name: use-up
    fault: postgres.wal
    target: { role: client }
    with: { skip: 100% of recycled_wal, rate: 64KiB/s }
    at: no-recycling + 100ms
    for: 4s
    only-if: recycled-wal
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
