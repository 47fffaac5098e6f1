# SPDX-License-Identifier: MIT
# The same connection storm twice: to PostgreSQL itself, then to the pooler beside it. Needs a pooler on the endpoint's hosts at
# port 6432, as in the lab of topologies/lab-pooler.yaml.
schema: ordeal/scenario-1
title: A connection storm, direct and through a pooler
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  # What a connection costs: each client connects, asks, leaves and comes again.
  - name: direct
    fault: postgres.connect-storm
    target: { role: client }
    with: { clients: 60 }
    for: 8s
    expect: { failover: no }
  - name: pooled
    fault: postgres.connect-storm
    target: { role: client }
    with: { clients: 60, port: 6432 }
    for: 8s
    expect: { failover: no }
  # How many sessions the server has of clients that stay.
  - name: held
    fault: postgres.connect-storm
    target: { role: client }
    with: { kind: hold, clients: 60 }
    for: 4s
    expect: { failover: no }
  - name: held-pooled
    fault: postgres.connect-storm
    target: { role: client }
    with: { kind: hold, clients: 60, port: 6432 }
    for: 4s
    expect: { failover: no }
recovery: { timeout: recovery-limit, settle: 3s }
stop-conditions:
  - probe: writes.available
    false-for: failover-limit
checks:
  durability: {}
  single-writer: {}
  recovery: { max: recovery-limit }
  replication: {}
  steady-state: {}
