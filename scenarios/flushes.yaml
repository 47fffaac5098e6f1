# SPDX-License-Identifier: MIT
# Standbys hide a drive that drops flushed writes, so all nodes lose power at once. THIS CAN DESTROY
# EVERY COPY OF THE DATA: stopping a cloud instance erases its local drives. Except on a lab, it
# needs --risk-all-data. One standby must first keep its data through the same power driver.
schema: ordeal/scenario-1
title: Cut power to one standby, then to all; no commit may be lost
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: trial
    fault: node.power-loss
    target: { role: standby }
    for: 3s
    expect: { writes: may-stall }
  - { name: rejoin, pause: until-healthy }
  - { name: load, pause: 6s } # the drives' counters are sampled every 5 s
  - name: cut
    fault: node.power-loss
    target: { role: database, mode: all }
    only-if: data-kept
    for: 3s
    expect: { writes: stall }
recovery: { timeout: recovery-limit + 30s, settle: 3s }
stop-conditions:
  - probe: writes.available
    false-for: boot-time + 2m
checks:
  durability: {}
  single-writer: {}
  recovery: { max: recovery-limit + 30s }
  replication: {}
  integrity: {}
  steady-state: {}
