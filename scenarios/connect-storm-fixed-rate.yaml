# SPDX-License-Identifier: MIT
# connect-storm for a server of any size: it fits the default max_connections, and does not require
# that the server falls behind. At 9 ms of CPU time each, the logins use about half of its cores.
schema: ordeal/scenario-1
title: Open connections at a fixed rate; no failover may follow
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: storm
    fault: postgres.connect-storm
    target: { role: client }
    with:
      rate: 50 x cores, at most 100 x client_cores, at least 200/s
      clients: 40 # more could exceed the connection limit of a proxy or pooler
    for: 15s
    expect: { failover: no }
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
  admin-access: { max: 10s } # the superuser waits in the same queue as all other clients
