# SPDX-License-Identifier: MIT
# Half a base backup lies in the archive, and is the youngest thing there. Who restores the latest one must get a whole one.
schema: ordeal/scenario-1
title: A base backup is killed in its middle
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 5s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: kill
    fault: archive.backup
    target: { role: primary }
    for: 12s # a backup begins with a checkpoint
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
