# SPDX-License-Identifier: MIT
# Runs your action `failover`, such as a cloud CLI or kubectl, and measures what clients experience.
# Another server must accept the writes afterwards. It needs only a connection string.
schema: ordeal/scenario-1
title: Fail over by your own command; no commit may be lost
workload: { kind: ledger, clients: 8, rate: 100/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
method:
  - name: failover
    action: failover
    expect: { failover: yes }
recovery: { timeout: recovery-limit, settle: 3s }
checks:
  durability: {}
  single-writer: {}
  failover-time: { max: promise }
  recovery: { max: recovery-limit }
  replication: {}
  steady-state: {}
