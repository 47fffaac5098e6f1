# SPDX-License-Identifier: MIT
# The archive's store is a machine, too. For clusters with a node of the role archive: the lab of topologies/lab-archive-s3.yaml.
schema: ordeal/profile-1
title: Store
scenarios:
  - archive-and-primary-kill
  - store-away
  - store-crash
  - store-away-and-primary-kill
  - store-throttles
  - upload-killed
  - restore-from-slow-store
  - two-primaries-archive
  - volume-erased
