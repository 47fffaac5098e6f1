# SPDX-License-Identifier: MIT
# The backup is discarded, so no archive is needed. When the WAL to replay is near its peak, a
# checkpoint is under way.
schema: ordeal/scenario-1
title: Lose the primary during a base backup and a checkpoint
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
needs-load: yes
baseline: { for: 8s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: backup
    fault: postgres.base-backup
    target: { role: primary }
    for: checkpoint-limit + 1m
    until: kill
  - name: checkpoint
    at: backup + 2s
    pause: checkpoint-limit
    wait-for: { probe: backlog.redo, at-least: 85%, at-most: 100% }
  # A running HA manager would restart PostgreSQL in place, but this scenario needs a failover.
  - name: freeze-manager
    fault: process.freeze
    target: { role: primary, process: manager }
    only-if: manager
    for: until-failover
  - name: kill
    fault: process.kill
    target: { role: primary, process: everything }
    at: freeze-manager + 10ms
    expect: { writes: return }
recovery: { timeout: recovery-limit + 5m, settle: 3s }
stop-conditions:
  - probe: writes.available
    false-for: failover-limit + 60s
checks:
  durability: {}
  single-writer: {}
  failover-time: { max: promise }
  recovery: { max: recovery-limit + 5m } # a former primary replays its WAL before it is rewound
  replication: {}
  steady-state: {}
