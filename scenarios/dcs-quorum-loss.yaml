# SPDX-License-Identifier: MIT
# Most etcd members stop answering, and failsafe_mode is off: Patroni makes the primary read-only.
# Writes must return within the promise once the DCS is back.
schema: ordeal/scenario-1
title: The DCS loses its quorum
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
