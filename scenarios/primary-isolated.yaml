# SPDX-License-Identifier: MIT
# The primary lives and sees nobody: neither the other nodes nor anything else on the network. It is healed after the
# promotion, and must have been fenced by then.
schema: ordeal/scenario-1
title: The primary is alone in the world
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: isolate
    fault: node.isolate
    target: { role: primary }
    for: until-failover
    expect: { failover: yes }
recovery: { timeout: recovery-limit, settle: 3s }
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
