# SPDX-License-Identifier: MIT
# Idle clients take every connection slot of the primary, as when a pool leaks connections. They
# bypass any proxy or pooler. Established sessions must go on, and an operator must still get in.
schema: ordeal/scenario-1
title: Take all connection slots; a superuser must still get in
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: fill
    fault: postgres.connect-storm
    target: { role: client }
    with:
      kind: hold
      to: primary
      clients: 100% of max_connections
      rate: 10 x cores, at most 50 x client_cores, at least 25/s
      retry: 3s # a login that is refused also holds a slot for a moment
    for: build-up + 15s
    hold-outage: promise + 10s
    expect: { failover: no, restart: no }
recovery: { timeout: recovery-limit, settle: 3s }
stop-conditions:
  - probe: writes.available
    false-for: failover-limit + 60s
checks:
  durability: {}
  single-writer: {}
  failover-time: { max: promise, new-connections: reported }
  recovery: { max: recovery-limit }
  replication: {}
  steady-state: {}
  admin-access: { max: 5s }
