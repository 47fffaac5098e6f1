# SPDX-License-Identifier: MIT
# After a failover, from a store that gives 1 MiB/s: nobody may take a segment that is long in coming for the end of the archive.
schema: ordeal/scenario-1
title: A restore from a slow store
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 5s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: kill
    fault: process.kill
    target: { role: primary, process: everything }
    expect: { writes: return }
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
  restore: { rate: 1MiB/s, max: 5m }
  space: {}
