# SPDX-License-Identifier: MIT
# Shows which of your alerting rules notice each fault. Needs a prometheus section in the topology.
# Each fault is held until an alert fires, for at most prometheus.alert-within.
schema: ordeal/profile-1
title: Do your alerts fire?
scenarios:
  - alert-standby-gone
  - alert-commits-wait
  - alert-archiver-fails
  - alert-volume-fills
  - alert-connection-slots
  - alert-swapping
  - alert-no-primary
optional: [alert-archiver-fails, alert-swapping]
