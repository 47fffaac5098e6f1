# SPDX-License-Identifier: MIT
# Uses most of what differs between versions: promotion, pg_rewind, the format of the WAL, base
# backups, recovery from the archive, and the programs that examine data.
schema: ordeal/scenario-1
title: Kill the primary, then restore from the archive
workload: { clients: 4, rate: 100/s, rows: 2 }
baseline: { for: 2s }
method:
  - name: kill
    fault: process.kill
    target: { role: primary, process: everything }
    expect: { failover: yes }
recovery: { timeout: 90s, settle: 1s }
checks:
  durability: {}
  single-writer: {}
  failover-time: { max: promise }
  recovery: { max: 90s }
  replication: {}
  integrity: {}
  archive: {}
  backup: {}
  restore: {}
