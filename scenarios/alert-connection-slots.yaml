# SPDX-License-Identifier: MIT
# Idle clients take every connection slot of the primary, as in connection-slots.yaml.
schema: ordeal/scenario-1
title: Take all connection slots; an alert must fire
workload: { kind: ledger, clients: 4, rate: 50/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: connection-slots
    fault: postgres.connect-storm
    target: { role: client }
    with:
      kind: hold
      to: primary
      clients: 100% of max_connections
      rate: 10 x cores, at most 50 x client_cores, at least 25/s
      retry: 3s
    for: until-alert
    expect: { failover: no }
recovery: { timeout: recovery-limit, settle: 1s }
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
  alerts: {}
