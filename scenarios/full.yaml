# SPDX-License-Identifier: MIT
# The profile `standard`, failures at the worst moment under load, and failures of the drives.
# Certify with it before a cluster goes into production.
schema: ordeal/profile-1
title: Full certification
scenarios:
  - standbys-cut-and-primary-kill
  - archive-and-primary-kill
  - power-loss-primary
  - primary-isolated
  - both-standbys-loss
  - memory-to-swap
  - primary-oom
  - multixact-sessions
  - connect-storm-fixed-rate
  - backend-oom-before-checkpoint
  - replay-behind-and-primary-loss
  - backup-and-primary-loss
  - disk-stall
  - disk-hung
  - disk-vanished
  - flushes # only with --risk-all-data
# A cluster may lack what any of them needs. A certificate is incomplete if that leaves a part
# untested; without a power driver, primary-isolated still loses a node.
optional: [standbys-cut-and-primary-kill, archive-and-primary-kill, power-loss-primary,
           primary-isolated, both-standbys-loss, memory-to-swap, primary-oom, multixact-sessions,
           connect-storm-fixed-rate, backend-oom-before-checkpoint, replay-behind-and-primary-loss,
           backup-and-primary-loss, disk-stall, disk-hung, disk-vanished, flushes]
checks:
  backup: { max-age: 192h } # allows weekly base backups
  integrity: {} # every page of every member: in primary-oom and flushes
