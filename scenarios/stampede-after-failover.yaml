# SPDX-License-Identifier: MIT
# Pools that hold their connections lose all of them with the primary, and all come back to the new one at once. Each looks for it on
# every host, a second after it was sent away: with 100 ms they keep the standbys so busy that these are late for the election.
schema: ordeal/scenario-1
title: All clients come back at once after a failover
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 4s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: crowd
    fault: postgres.connect-storm
    target: { role: client }
    with: { kind: hold, clients: 60, retry: 1s }
    for: promise + 10s
  # A manager that runs would restart PostgreSQL in place, and this needs a failover.
  - name: freeze-manager
    fault: process.freeze
    target: { role: primary, process: manager }
    only-if: manager
    at: crowd + 6s
    for: until-failover
  - name: kill
    fault: process.kill
    target: { role: primary, process: everything }
    at: freeze-manager + 10ms
    expect: { writes: return }
recovery: { timeout: recovery-limit, settle: 4s }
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
  throughput: {}
  admin-access: {}
