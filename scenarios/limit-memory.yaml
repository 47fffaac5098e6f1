# SPDX-License-Identifier: MIT
# Lowers the limit of PostgreSQL's cgroup. That takes the page cache first, and then makes the
# server swap, or the OOM killer end it.
schema: ordeal/scenario-1
title: Take memory from the primary until it gives way
workload: { kind: ledger, clients: 8, rate: 100/s, rows: 2 }
baseline: { for: 4s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: memory
    fault: memory.limit
    target: { role: primary }
    with:
      memory: 50% of memory
    ramp: { of: memory, to: 4MiB, by: 60% }
    for: 4s
recovery: { timeout: recovery-limit, settle: 1s }
checks:
  limit: {}
  durability: {}
  single-writer: {}
  recovery: { max: recovery-limit }
  replication: {}
  steady-state: {}
