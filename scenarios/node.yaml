# SPDX-License-Identifier: MIT
# Node failures other than a killed process. topologies/lab-node.yaml can run every scenario.
schema: ordeal/profile-1
title: "Node failures: power, memory, disk and network"
scenarios:
  - zone-loss # first, while the lab's primary still shares its zone with another node
  - power-loss-primary
  - power-loss-standby
  - power-loss-all
  - primary-reboot
  - primary-isolated
  - half-open-clients
  - torn-write
  - primary-oom
  - primary-oom-children
  - standby-oom
  - memory-to-swap
  - memory-until-oom
  - memory-pressure-and-kill
  - swap-frozen-primary
  - disk-hung
  - disk-full-data
  - disk-full-wal
  # These two run last, because a rebuilt node has its WAL in the data directory.
  - disk-vanished
  - volume-erased
# disk-full-wal needs a separate WAL volume. With an endpoint address, half-open-clients needs an
# agent on the proxy.
optional: [disk-full-wal, half-open-clients]
