# SPDX-License-Identifier: MIT
# The DCS loses its quorum while failsafe_mode is off, so Patroni makes the primary read-only. Once
# the DCS has recovered, writes must resume within the promised time.
schema: ordeal/scenario-1
title: Freeze most etcd members; writes must resume afterwards
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: failsafe
    fault: patroni.config
    target: { role: primary }
    with: { settings: "failsafe_mode=false" }
    for: failover-limit + 10s
  - name: freeze
    fault: process.freeze
    target: { role: dcs, process: etcd, mode: 51% }
    at: failsafe + 1s
    for: failover-limit
    expect: { failover: any, writes: may-stall }
recovery: { timeout: recovery-limit, settle: 1s }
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
