# SPDX-License-Identifier: MIT
# The primary dies while it writes a page, and half of that page is lost. Its recovery must take the page from the
# WAL (full_page_writes) before it rejoins; then every page of it is looked at.
schema: ordeal/scenario-1
title: The primary dies in the middle of writing a page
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
