# SPDX-License-Identifier: MIT
# Half of the page being written is lost. Crash recovery must restore the page from WAL
# (full_page_writes) before the node rejoins. Then all its pages are checked for corruption.
schema: ordeal/scenario-1
title: Crash the primary during a page write; the page must be repaired
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: tear
    fault: node.torn-write
    target: { role: primary }
    expect: { writes: return }
recovery: { timeout: recovery-limit + 30s, settle: 3s }
stop-conditions:
  - probe: writes.available
    false-for: failover-limit + 60s
checks:
  durability: {}
  single-writer: {}
  failover-time: { max: promise }
  recovery: { max: recovery-limit + 30s }
  replication: {}
  steady-state: {}
  integrity: {}
