# SPDX-License-Identifier: MIT
# The primary's link is down for about as long as the HA manager tolerates, returns for a moment, and
# fails again. Writes may stop meanwhile, but must return within the promise once the link stays up.
schema: ordeal/scenario-1
title: Flap the primary's link; writes must return when it stays up
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: flap
    fault: node.isolate
    target: { role: primary }
    flap: { active: manager-timeout, pause: 2s, vary: 20% }
    for: promise
    expect: { failover: any, writes: may-stall }
recovery: { timeout: recovery-limit, settle: 1s }
stop-conditions:
  - probe: writes.available
    false-for: recovery-limit + 120s
checks:
  durability: {}
  single-writer: {}
  failover-time: { max: promise }
  recovery: { max: recovery-limit }
  replication: {}
  steady-state: {}
