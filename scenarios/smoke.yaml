# SPDX-License-Identifier: MIT
# What every cluster must survive: failures of processes, of the primary's host and of its network.
# Also verifies that a backup can be restored.
schema: ordeal/profile-1
title: Smoke test
scenarios:
  - baseline
  - primary-kill
  - primary-kill-postmaster-only
  - primary-crash
  - primary-freeze
  - primary-partition
  - lagging-standby-and-primary-kill
  - standby-loss
  - both-standbys-loss
  - backend-kill
  - archive-and-primary-kill
# These need a power driver and an archive, which not every cluster has.
optional: [primary-crash, archive-and-primary-kill]
checks:
  integrity: { own-tables: yes } # so that its time does not grow with the cluster's data
