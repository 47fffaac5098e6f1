# SPDX-License-Identifier: MIT
# The profile `standard`, and then failures at the worst moment under load. Certify with it before
# a cluster goes into production.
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
# A cluster may lack what any of them needs. A certificate is incomplete if that leaves a part
# untested; without a power driver, primary-isolated still loses a node.
optional: [standbys-cut-and-primary-kill, archive-and-primary-kill, power-loss-primary,
           primary-isolated, both-standbys-loss, memory-to-swap, primary-oom, multixact-sessions,
           connect-storm-fixed-rate, backend-oom-before-checkpoint, replay-behind-and-primary-loss,
           backup-and-primary-loss]
checks:
  backup: { max-age: 192h } # allows weekly base backups
  integrity: {} # every page of every member, once: in primary-oom
