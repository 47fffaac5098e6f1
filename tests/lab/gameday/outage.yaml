# SPDX-License-Identifier: MIT
schema: ordeal/scenario-1
title: Kill both standbys, so that commits wait
baseline: { for: 2s }
method:
  - name: kill
    fault: process.kill
    target: { role: standby, process: everything, mode: all }
    expect: { writes: stall }
  - { name: watch, pause: 12s }
recovery: { settle: 1s }
checks: { durability: {} }
