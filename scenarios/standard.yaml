# SPDX-License-Identifier: MIT
# The default profile of `ordeal certify`. It covers every required part on a cluster with
# swap, a memory cgroup and an archive, such as topologies/lab-archive.yaml.
schema: ordeal/profile-1
title: Standard certification
scenarios:
  - each-member # first, since a later failover may promote any member
  - archive-rate
  - standbys-cut-and-primary-kill
  - archive-and-primary-kill
  - power-loss-primary
  - primary-isolated
  - both-standbys-loss
  - memory-to-swap
  - primary-oom
  - multixact-sessions
  - connect-storm-fixed-rate
# A cluster may lack what any of them needs. A certificate is incomplete if that leaves a part
# untested; without a power driver, primary-isolated still loses a node.
optional: [standbys-cut-and-primary-kill, archive-and-primary-kill, power-loss-primary,
           primary-isolated, both-standbys-loss, memory-to-swap, primary-oom, multixact-sessions,
           connect-storm-fixed-rate]
# They need an HA manager that takes a request for a switchover, and a stated load.
where-possible: [each-member, archive-rate]
checks:
  backup: { max-age: 192h } # allows weekly base backups
  integrity: {} # every page of every member, once: in primary-oom, the last of the crashes
