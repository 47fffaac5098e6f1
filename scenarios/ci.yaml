# SPDX-License-Identifier: MIT
# The scenarios of `smoke` that need neither a power driver nor an archive. None is optional, so
# `--strict` can pass on a topology that `ordeal init` wrote.
schema: ordeal/profile-1
title: Process and network failures, for CI
scenarios:
  - baseline
  - primary-kill
  - primary-kill-postmaster-only
  - primary-freeze
  - primary-partition
  - lagging-standby-and-primary-kill
  - standby-loss
  - both-standbys-loss
  - backend-kill
checks:
  integrity: { own-tables: yes } # so that its time does not grow with the cluster's data
