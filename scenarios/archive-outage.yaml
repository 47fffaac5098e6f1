# SPDX-License-Identifier: MIT
# Nothing is archived for twenty seconds in which the server writes a lot to a volume that is nearly full. WAL is kept: in
# recycled segments first, then in the room above the margin. Writes go on, and the backlog is gone soon after.
schema: ordeal/scenario-1
title: The archive is away for a while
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
  archive: {}
  backup: {}
  restore: {}
  space: { room: 64MiB }
