# SPDX-License-Identifier: MIT
# The lab of topologies/lab-contention.yaml has half of the space for members used up before its standbys are made: whoever is
# promoted has no more room than the old primary.
schema: ordeal/scenario-1
title: A standby is promoted with the space for members half used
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
