# SPDX-License-Identifier: MIT
# The primary gets so little memory that it does nothing but swap, to a slow disk, and answers nobody; none of its
# processes dies. The memory is back after the promotion: what is left of the old primary then wakes up and believes that
# it leads, so it must have been fenced.
schema: ordeal/scenario-1
title: The primary swaps until it stands still, and wakes after the failover
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: squeeze
    fault: memory.limit
    target: { role: primary }
    with: { memory: 24MiB, swap-reads: 100/s }
    for: until-failover
    expect: { failover: any }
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
