# SPDX-License-Identifier: MIT
# A query on a standby may hold up replay for max_standby_streaming_delay. The standbys still
# receive WAL and acknowledge commits, and must replay all of it before a promotion ends. Patroni
# ranks them by the WAL that they have received, so maximum_lag_on_failover excludes none.
schema: ordeal/scenario-1
title: Lose the primary while the standbys' replay is behind
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
needs-load: yes
baseline: { for: 8s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: hold-replay
    fault: process.freeze
    target: { role: standby, mode: all, process: startup }
    for: 12m
    until: kill
  - name: backlog
    at: hold-replay + 10ms
    pause: 11m
    wait-for: { probe: backlog.replay, at-least: 100% }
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
