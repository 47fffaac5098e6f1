# SPDX-License-Identifier: MIT
# Each client logs in, runs SELECT 1 and disconnects, as in an application without a pool.
schema: ordeal/scenario-1
title: Raise the logins a second until the server gives way
workload: { kind: ledger, clients: 8, rate: 100/s, rows: 2 }
baseline: { for: 4s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: logins
    fault: postgres.connect-storm
    target: { role: client }
    with:
      rate: 2 x cores, at least 7/s
      clients: 50% of free_connections, at most 900
    ramp: { of: rate, to: 20000/s }
    for: 4s
recovery: { timeout: recovery-limit, settle: 1s }
checks:
  limit: {}
  durability: {}
  single-writer: {}
  recovery: { max: recovery-limit }
  replication: {}
  steady-state: {}
