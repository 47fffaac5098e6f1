# SPDX-License-Identifier: MIT
# Raises each stress in steps until the server gives way, which can crash it (docs/tuning.md).
schema: ordeal/profile-1
title: Limits of the server
scenarios:
  - limit-logins
  - limit-connections
  - limit-row-locks
  - limit-memory
optional: [limit-memory] # needs a memory cgroup
