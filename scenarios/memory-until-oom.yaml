# SPDX-License-Identifier: MIT
# Memory use in the primary's cgroup grows until the kernel kills a process of its choice. If that
# is a child, the postmaster runs crash recovery. If it is the postmaster, the HA manager must
# restore service.
schema: ordeal/scenario-1
title: Leak memory on the primary until an OOM kill; no commit may be lost
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: leak
    fault: memory.pressure
    target: { role: primary }
    with: { until: oom, ramp: 5s }
    for: 10s
recovery: { timeout: recovery-limit, settle: 3s }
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
