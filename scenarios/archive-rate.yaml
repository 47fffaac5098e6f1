# SPDX-License-Identifier: MIT
# The archiver is paused while the server writes more WAL segments than WAL-G uploads at once by
# default. It must then store them faster than the stated load writes new ones.
schema: ordeal/scenario-1
title: Measure the archiver; it must be faster than the stated load
workload: { kind: ledger, clients: 4, rate: 100/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: pause-archiver
    fault: process.freeze
    target: { role: primary, process: archiver }
    for: 10m
    until: backlog
    expect: { failover: no }
  - name: backlog
    fault: postgres.wal
    target: { role: client }
    with: { size: "20 x wal_segment, at most 25% of free_wal_space", rate: 64KiB/s }
    at: pause-archiver + 10ms
    for: 3s
    expect: { failover: no }
recovery: { timeout: recovery-limit, settle: 0s }
stop-conditions:
  - probe: writes.available
    false-for: failover-limit + 60s
checks:
  archiver: { rate: yes }
  durability: {}
  single-writer: {}
  failover-time: { max: promise }
  recovery: { max: recovery-limit }
  replication: {}
  steady-state: {}
