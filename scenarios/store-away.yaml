# SPDX-License-Identifier: MIT
# Uploads hang in the air for twelve seconds: no answer and no error. Writes go on, and the backlog is gone soon after.
schema: ordeal/scenario-1
title: The archive's store does not answer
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
