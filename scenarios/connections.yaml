# SPDX-License-Identifier: MIT
# Measures what connections cost and what too many of them do to the server.
# topologies/lab-pooler.yaml can run every scenario.
schema: ordeal/profile-1
title: Connection cost and overload
scenarios:
  - idle-connection-memory
  - connect-latency
  - connect-storm
  - storm-through-pooler
  - storm-and-primary-kill
  - stampede-after-failover
  - connections-to-swap
  - connections-to-crash
