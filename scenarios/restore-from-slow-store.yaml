# SPDX-License-Identifier: MIT
# The object storage serves the restore at 1 MiB/s. The restore must not mistake a slow WAL segment
# for the end of the archive.
schema: ordeal/scenario-1
title: Kill the primary, then restore from slow object storage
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
