# SPDX-License-Identifier: MIT
# What needs only a connection string and a role that may create a schema. Nothing here aims at a
# crash, fills a disk, uses up MultiXact member space or prepares a transaction.
schema: ordeal/profile-1
title: Connections and SQL stresses through a connection string
scenarios:
  - connect-latency
  - connection-ramp
  - connect-storm-fixed-rate
  - multixact-sessions
  - sql-stresses
