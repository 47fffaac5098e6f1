# SPDX-License-Identifier: MIT
# The same changes on the disk that the server has, and with as many operations a second as were paid for elsewhere. A table larger
# than the server's memory, so that each change waits for a page. The delay of a network is not in it.
# The limit is for a lab on two cores, which never asks for the 3000 of a usual volume: on a real server, say these.
schema: ordeal/scenario-1
title: Local NVMe against storage with a limit
workload: { kind: ledger, clients: 8, rate: 50/s, rows: 2 }
probes: { interval: 25ms, direct-interval: 100ms } # no outage is timed: the processors are for the stress
baseline: { for: 5s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: local
    fault: postgres.update
    target: { role: client }
    with: { size: 640MiB, rows-a-page: 1 }
    for: 12s
    expect: { failover: no }
  - name: limited
    fault: postgres.update
    target: { role: client }
    with: { size: 640MiB, rows-a-page: 1, delay: 2s }
    for: 18s
    after: local
    expect: { failover: no }
  - name: limit
    fault: disk.limit
    target: { role: primary }
    with: { read-iops: 300, write-iops: 600 }
    for: 20s
    at: limited + 100ms
recovery: { timeout: recovery-limit, settle: 5s }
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
