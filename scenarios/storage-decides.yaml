# SPDX-License-Identifier: MIT
# Runs the same updates on the server's own disk and then with an IOPS limit, as on a cloud volume.
# The table is larger than the server's memory, so each update waits for a page. Network latency is
# not simulated. The limit is sized for a small lab: on a real server, use that of your volumes,
# typically 3000 IOPS. No failover may follow.
schema: ordeal/scenario-1
title: Compare local storage with IOPS-limited storage
workload: { kind: ledger, clients: 8, rate: 50/s, rows: 2 }
baseline: { for: 5s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: local
    fault: postgres.update
    target: { role: client }
    with:
      size: 125% of memory, at most 50% of free_space, at least 640MiB
      rows-a-page: 1
    for: 12s
    hold-outage: promise + 10s
    expect: { failover: no, restart: no }
  - name: limited
    fault: postgres.update
    target: { role: client }
    with:
      size: 125% of memory, at most 50% of free_space, at least 640MiB
      rows-a-page: 1
      delay: 2s
    for: 18s
    hold-outage: promise + 10s
    after: local
    expect: { failover: no, restart: no }
  - name: limit
    fault: disk.limit
    target: { role: primary }
    with: { read-iops: 300, write-iops: 600 }
    for: 20s
    hold-outage: promise + 10s
    at: limited + 100ms
    expect: { restart: no }
recovery: { timeout: recovery-limit, settle: 5s }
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
