# SPDX-License-Identifier: MIT
# topologies/lab-contention.yaml uses up half of the MultiXact member space before it creates the
# standbys. This scenario uses more of it and kills the primary. The promoted standby has no more
# member space than the former primary. No acknowledged commit may be lost.
schema: ordeal/scenario-1
title: Use up MultiXact member space, then kill the primary
workload: { kind: ledger, clients: 8, rate: 200/s, rows: 2 }
baseline: { for: 5s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: use-up
    fault: postgres.multixact-members
    target: { role: client }
    with: { until: 55% }
    for: 16s
    hold-outage: promise + 10s
    expect: { restart: no }
  - name: kill
    fault: process.kill
    target: { role: primary, process: everything }
    at: use-up + 8s
    expect: { writes: return }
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
  vacuum: {}
