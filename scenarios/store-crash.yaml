# SPDX-License-Identifier: MIT
# The host disappears in the middle of an upload and returns eight seconds later. Interrupted
# uploads must be repeated, so that the archive has no WAL gap.
schema: ordeal/scenario-1
title: Crash the object storage's host; writes must continue
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 5s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: crash
    fault: node.crash
    target: { role: archive }
    for: 8s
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
  archive: {}
  backup: {}
  restore: {}
  space: {}
