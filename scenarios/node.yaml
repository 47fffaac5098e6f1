# SPDX-License-Identifier: MIT
# How a node dies beside a kill: power, memory, disk. The lab of topologies/lab-node.yaml has all that it needs.
schema: ordeal/profile-1
title: Nodes die in every way that real nodes die
scenarios:
  - zone-loss # first: in that lab the first primary shares its zone with another database node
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
  # These two last: a member that is rebuilt has its WAL in the data directory.
  - disk-vanished
  - volume-erased
# These need the WAL on a volume of its own, and behind an endpoint address an agent on the proxy.
optional: [disk-full-wal, half-open-clients]
