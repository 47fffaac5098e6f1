# SPDX-License-Identifier: MIT
# The archive has no hole, and a restore holds what it must. The lab of topologies/lab-archive.yaml has one.
schema: ordeal/profile-1
title: Archive
scenarios:
  - archive-and-primary-kill
  - archive-behind-and-primary-kill
  - archive-point-in-time
  - archive-outage
  - archive-hang
  - backup-killed
  - disaster
