# SPDX-License-Identifier: MIT
# connect-storm for a server of any size. It offers the topology's promise.logins, and fails if the
# cluster misses that rate. Otherwise it chooses a rate, and only reports how much of it was served:
# at 9 ms of CPU time each, those logins use about half of the server's cores.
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
      rate: 1 x promised_logins, or 50 x cores, at most 100 x client_cores, at least 50/s
      # More clients than necessary could exceed the connection limit of a proxy or pooler.
      clients: >-
        20% of promised_logins, at most 70% of free_connections, at least 10,
        or 70% of free_connections, at most 40, at least 10
    for: 15s
    hold-outage: promise + 10s
    expect: { failover: no, restart: no }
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
