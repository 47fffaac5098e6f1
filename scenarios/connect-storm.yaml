# SPDX-License-Identifier: MIT
# Simulates an application without a pool: 20 and then 60 clients connect, run a query and
# disconnect in a loop. The last step opens more connections per second than the server can handle.
# On a large server, raise `rate` or use a longer query: the step is reported as partial if the
# server keeps up. Latency and throughput must recover afterwards.
schema: ordeal/scenario-1
title: Open a new connection for every query; a superuser must still get in
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 8s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: few
    fault: postgres.connect-storm
    target: { role: client }
    with: { clients: 20 }
    for: 8s
    hold-outage: promise + 10s
    expect: { failover: no, restart: no }
  - pause: 2s
  - name: many
    fault: postgres.connect-storm
    target: { role: client }
    with: { clients: 60 }
    for: 8s
    hold-outage: promise + 10s
    expect: { failover: no, restart: no }
  - pause: 2s
  - name: beyond
    fault: postgres.connect-storm
    target: { role: client }
    with:
      rate: 400/s
      clients: 20
      saturate: yes
      query: SELECT count(sha256(int4send(g))) FROM generate_series(1, 15000) g
    for: 8s
    hold-outage: promise + 10s
    expect: { failover: no, restart: no }
recovery: { timeout: recovery-limit, settle: 8s }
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
  latency: { after: 300% }
  throughput: {}
  admin-access: { max: 10s } # the superuser waits in the same queue as all other clients
