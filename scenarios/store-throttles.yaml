# SPDX-License-Identifier: MIT
# The object storage rejects half of all requests and then responds slowly. The archive must catch
# up soon afterwards.
schema: ordeal/scenario-1
title: Throttle the object storage; writes must continue
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 5s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: refuse
    fault: archive.store
    target: { role: primary }
    with: { kind: error, share: 50% }
    for: 12s
    expect: { failover: no }
  - name: slow
    fault: archive.store
    target: { role: primary }
    after: refuse
    with: { kind: slow, rate: 256KiB/s }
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
