# SPDX-License-Identifier: MIT
# The primary gets so little memory that it only swaps, to a slow disk, and stops responding, but no
# process dies. The memory is restored after the promotion. The former primary would then continue
# as primary, so it must be fenced by then.
schema: ordeal/scenario-1
title: Stall the primary by swapping; only one node may accept writes
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: squeeze
    fault: memory.limit
    target: { role: primary }
    with: { memory: 16MiB, swap-reads: 20/s }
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
