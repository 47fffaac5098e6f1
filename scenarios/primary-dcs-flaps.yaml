# SPDX-License-Identifier: MIT
# The primary loses only the DCS, again and again, for about as long as Patroni tolerates. Patroni
# demotes it each time, unless failsafe_mode is on. Writes must return once the link stays up.
schema: ordeal/scenario-1
title: Flap the primary's link to the DCS; writes must return when it stays up
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: flap
    fault: network.partition
    target: { role: primary }
    with: { peers: dcs, only: dcs }
    flap: { active: manager-timeout, pause: manager-cycle, vary: 20% }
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
