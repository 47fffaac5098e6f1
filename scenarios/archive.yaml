# SPDX-License-Identifier: MIT
# The archive must have no WAL gap, and a restore must contain the expected commits. Needs a cluster
# with an archive, such as topologies/lab-archive.yaml.
schema: ordeal/profile-1
title: WAL archiving and restore
scenarios:
  - archive-and-primary-kill
  - archive-behind-and-primary-kill
  - archive-point-in-time
  - archive-outage
  - archive-rate
  - archive-hang
  - backup-killed
  - disaster
# Only the built-in failover restores a cluster. Under Patroni, this is listed as not tested,
# as archive-rate is without a stated load.
where-possible: [disaster, archive-rate]
