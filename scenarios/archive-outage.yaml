# SPDX-License-Identifier: MIT
# Archiving fails for 20 seconds while the server writes a lot of WAL to a nearly full volume. The
# retained WAL first fills recycled segments, then the free space above the margin. Writes must
# continue, and the archive must catch up soon afterwards.
schema: ordeal/scenario-1
title: Fail archiving during a WAL burst on a nearly full volume
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 5s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: fill
    fault: disk.fill
    target: { role: primary }
    with: { leave: 384MiB }
    only-if: no-stated-load # which would fill the rest
    for: 18s
    expect: { failover: no }
  - name: outage
    fault: archive.command
    target: { role: primary }
    with: { kind: fail }
    at: fill
    for: 20s
    expect: { failover: no }
  - name: burst
    fault: postgres.wal
    target: { role: client }
    with: { rate: 16MiB/s }
    at: outage + 2s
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
  archiver: {}
  archive: {}
  backup: {}
  restore: {}
  space: { room: 64MiB }
