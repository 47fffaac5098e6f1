# SPDX-License-Identifier: MIT
# Crash recovery replays the WAL since the redo point of the last completed checkpoint, which is
# most just before the next one ends. A restart in place and a failover are both right.
schema: ordeal/scenario-1
title: OOM-kill a backend when there is the most WAL to replay
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
needs-load: yes
baseline: { for: 8s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  # The kernel drops the page cache before it kills, and a large one would outlast the checkpoint.
  - name: small-cache
    fault: memory.cache
    target: { role: primary }
    for: checkpoint-limit + 1m
    until: backlog
    optional: yes
  - name: backlog
    at: small-cache + 10ms
    pause: checkpoint-limit
    wait-for: { probe: backlog.redo, at-least: 90%, at-most: 100% }
  - name: oom
    fault: memory.oom
    target: { role: primary, process: backend }
    after: small-cache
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
