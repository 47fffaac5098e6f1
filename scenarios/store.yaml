# SPDX-License-Identifier: MIT
# Failures of the object storage that holds the archive. Needs a node with the role archive, as in
# topologies/lab-archive-s3.yaml.
schema: ordeal/profile-1
title: Object storage failures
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
