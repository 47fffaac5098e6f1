# SPDX-License-Identifier: MIT
# Runs the same connection storm against PostgreSQL and then against the pooler on the same host. No
# failover may follow. Needs a pooler on port 6432 of the endpoint's hosts, as in
# topologies/lab-pooler.yaml.
schema: ordeal/scenario-1
title: Compare a connection storm with and without a pooler
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  # Cost of a connection: each client connects, runs a query and disconnects in a loop.
  - name: direct
    fault: postgres.connect-storm
    target: { role: client }
    with: { clients: 60 }
    for: 8s
    hold-outage: promise + 10s
    expect: { failover: no, restart: no }
  - name: pooled
    fault: postgres.connect-storm
    target: { role: client }
    with: { clients: 60, port: 6432 }
    for: 8s
    hold-outage: promise + 10s
    expect: { failover: no, restart: no }
  # Number of server sessions when the clients stay connected.
  - name: held
    fault: postgres.connect-storm
    target: { role: client }
    with: { kind: hold, clients: 60 }
    for: 4s
    hold-outage: promise + 10s
    expect: { failover: no, restart: no }
  - name: held-pooled
    fault: postgres.connect-storm
    target: { role: client }
    with: { kind: hold, clients: 60, port: 6432 }
    for: 4s
    hold-outage: promise + 10s
    expect: { failover: no, restart: no }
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
