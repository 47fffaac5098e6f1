# SPDX-License-Identifier: MIT
# archive_command fails, and one WAL segment is completed so that the archiver has work.
schema: ordeal/scenario-1
title: Make the archiver fail; an alert must fire
workload: { kind: ledger, clients: 4, rate: 50/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: archiver-fails
    fault: archive.command
    target: { role: primary }
    with: { kind: fail }
    for: until-alert
    expect: { failover: no }
  - name: segment
    fault: postgres.wal
    target: { role: client }
    with: { skip: 1 x wal_segment, rate: 64KiB/s }
    at: archiver-fails + 100ms
    for: 3s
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
  alerts: {}
