# SPDX-License-Identifier: MIT
# The archive_command says that all is well and stores nothing. No cluster withstands that, so this run MUST FAIL, and name the
# segments: it shows that the checks see your archive, and whether your own monitoring does. The hole stays: make a base backup afterwards.
schema: ordeal/scenario-1
title: What archives the WAL lies
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 5s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: lie
    fault: archive.command
    target: { role: primary }
    with: { kind: lie }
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
  archive: {}
  backup: {}
  restore: {}
  space: {}
