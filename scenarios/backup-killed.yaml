# SPDX-License-Identifier: MIT
# A partial base backup is left as the newest object in the archive. Restoring the latest backup
# must still use a complete one.
schema: ordeal/scenario-1
title: Kill a running base backup; the latest backup must restore
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 5s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: kill
    fault: archive.backup
    target: { role: primary }
    for: 12s # a backup starts with a checkpoint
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
  restore: { from: latest }
  space: {}
