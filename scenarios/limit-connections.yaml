# SPDX-License-Identifier: MIT
# The connections are opened slowly, so that the logins are not what gives way. Set `query` to one
# that fills the caches of a session as your application does.
schema: ordeal/scenario-1
title: Add idle connections until the server gives way
workload: { kind: ledger, clients: 8, rate: 100/s, rows: 2 }
baseline: { for: 4s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: connections
    fault: postgres.connect-storm
    target: { role: client }
    with:
      kind: hold
      clients: 20% of free_connections, at most 200
      rate: 25 x cores, at most 200/s, at least 20/s
    ramp: { of: clients, to: 100% of free_connections }
    for: 4s
recovery: { timeout: recovery-limit, settle: 1s }
checks:
  limit: {}
  durability: {}
  single-writer: {}
  recovery: { max: recovery-limit }
  replication: {}
  steady-state: {}
