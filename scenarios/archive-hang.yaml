# SPDX-License-Identifier: MIT
# Simulates an upload that has no timeout and hangs without logging anything. Writes must continue,
# and the archive must catch up afterwards.
schema: ordeal/scenario-1
title: Hang archive_command; writes must continue
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 5s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: hang
    fault: archive.command
    target: { role: primary }
    with: { kind: hang }
    for: 12s
    expect: { failover: no }
recovery: { timeout: recovery-limit, settle: 8s }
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
  archive: { earlier: 1 }
  backup: {}
  restore: { from: earlier }
  space: {}
