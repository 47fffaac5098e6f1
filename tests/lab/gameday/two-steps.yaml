# SPDX-License-Identifier: MIT
schema: ordeal/scenario-1
title: Freeze a standby, then kill the primary
baseline: { for: 2s }
steady-state:
  - probe: writes.available
method:
  - name: freeze
    fault: process.freeze
    target: { role: standby, process: walreceiver }
    for: 3s
    optional: yes
    expect: { failover: no }
  - name: kill
    fault: process.kill
    target: { role: primary, process: everything }
    expect: { writes: return }
recovery: { settle: 1s }
checks: { durability: {}, single-writer: {}, failover-time: {}, recovery: {}, steady-state: {} }
