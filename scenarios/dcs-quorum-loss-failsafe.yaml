# SPDX-License-Identifier: MIT
# The DCS loses its quorum while failsafe_mode is on. The primary still reaches every other Patroni
# member, so it must remain primary.
schema: ordeal/scenario-1
title: Freeze most etcd members in failsafe mode; writes must continue
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: failsafe
    fault: patroni.config
    target: { role: primary }
    with: { settings: "failsafe_mode=true" }
    for: failover-limit + 10s
  - name: freeze
    fault: process.freeze
    target: { role: dcs, process: etcd, mode: 51% }
    at: failsafe + 1s
    for: failover-limit
    expect: { failover: no, writes: continue }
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
