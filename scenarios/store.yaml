# SPDX-License-Identifier: MIT
# Failures of the object storage that holds the archive. Needs a node with the role archive, as in
# topologies/lab-archive-s3.yaml.
schema: ordeal/profile-1
title: Object storage failures
scenarios:
  - restore-from-slow-store # first, so that its timed restore replays no other run
  - archive-and-primary-kill
  - store-away
  - store-crash
  - store-away-and-primary-kill
  - store-throttles
  - upload-killed
  - two-primaries-archive
  - volume-erased
