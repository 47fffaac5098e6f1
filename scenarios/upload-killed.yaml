# SPDX-License-Identifier: MIT
# The kernel kills the archiving command in the middle of an upload. No partial WAL segment may
# remain in the archive under the segment's name.
schema: ordeal/scenario-1
title: OOM-kill archive_command during an upload
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 5s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: slow
    fault: archive.store
    target: { role: primary }
    with: { kind: slow, rate: 64KiB/s }
    for: 14s
    expect: { failover: no }
  - name: kill
    fault: memory.oom
    target: { role: primary, process: archive-command }
    at: slow + 8s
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
