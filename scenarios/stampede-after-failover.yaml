# SPDX-License-Identifier: MIT
# Connection pools lose all their connections with the primary and reconnect to the new one at the
# same time. Each client tries every host, one second after it was rejected. A much shorter `retry`
# can overload the standbys and delay the election. Writes must resume, with no lost commit.
schema: ordeal/scenario-1
title: Reconnect all clients at once after a failover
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
    hold-outage: promise + 10s
    expect: { restart: no }
  # A running HA manager would restart PostgreSQL in place, but this scenario needs a failover.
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
