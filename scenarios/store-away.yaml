# SPDX-License-Identifier: MIT
# Uploads hang for 12 seconds with no response and no error. The archive must catch up soon
# afterwards.
schema: ordeal/scenario-1
title: Cut off the object storage; writes must continue
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 5s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: away
    fault: network.partition
    target: { role: archive }
    with: { peers: database }
    for: 12s
    expect: { failover: no }
recovery: { timeout: recovery-limit, settle: 8s }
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
  archive: {}
  backup: {}
  restore: {}
  space: {}
