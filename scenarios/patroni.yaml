# SPDX-License-Identifier: MIT
# A switchover, and failures of Patroni, its DCS and its proxy. Every scenario passes on
# topologies/lab-patroni-watchdog.yaml. Without a watchdog, patroni-freeze can lose commits.
schema: ordeal/profile-1
title: Patroni, etcd and HAProxy
scenarios:
  - switchover
  - primary-isolated
  - primary-dcs-cut
  - patroni-kill
  - patroni-freeze
  - dcs-member-loss
  - dcs-quorum-loss-failsafe
  - dcs-quorum-loss
  - proxy-restart
  - failure-during-failover
# These need the DCS hosts or the proxy in the topology.
optional:
  - primary-dcs-cut
  - dcs-member-loss
  - dcs-quorum-loss-failsafe
  - dcs-quorum-loss
  - proxy-restart
