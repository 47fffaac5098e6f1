# SPDX-License-Identifier: MIT
# The profiles `smoke` and `standard`, failures at the worst moment under load and during a stress,
# a primary without free connection slots, failures of the drives, a zone, Patroni, the DCS and the
# proxy, links that flap, a switchover, an outage of the archive, and a restore of the cluster's own
# backup. Certify with it before a cluster goes into production.
schema: ordeal/profile-1
title: Full certification
scenarios:
  - restore-cluster-backup # first, so that it does not replay the WAL of the others
  - baseline
  # The parts that every certificate needs.
  - each-member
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
  # The others.
  - archive-outage
  - switchover
  - patroni-kill
  - dcs-member-loss
  - primary-dcs-cut
  - proxy-restart
  - backend-kill
  - standby-loss
  - primary-kill
  - primary-kill-postmaster-only
  - primary-crash
  - primary-freeze
  - primary-partition
  - lagging-standby-and-primary-kill
  - zone-loss
  - standby-stalls
  - connection-slots
  - storm-and-primary-kill
  - multixact-and-primary-kill
  - backend-oom-before-checkpoint
  - replay-behind-and-primary-loss
  - backup-and-primary-loss
  # These are the most likely to leave a member broken.
  - primary-dcs-flaps
  - primary-link-flaps
  - disk-stall
  - disk-hung
  - disk-vanished-wal # before a rebuild can move pg_wal to the data volume
  - disk-vanished
  - volume-erased
  - flushes # only with --risk-all-data, or on a lab
# A cluster may lack what any of them needs. A certificate is incomplete if that leaves a part
# untested; without a power driver, primary-isolated still loses a node.
optional: [standbys-cut-and-primary-kill, archive-and-primary-kill, power-loss-primary,
           primary-isolated, both-standbys-loss, memory-to-swap, primary-oom, multixact-sessions,
           connect-storm-fixed-rate, backend-oom-before-checkpoint, replay-behind-and-primary-loss,
           backup-and-primary-loss, disk-stall, disk-hung, disk-vanished, flushes, primary-crash]
# These do not apply to every cluster. Where one cannot run, it is listed as not tested.
where-possible: [restore-cluster-backup, each-member, switchover, patroni-kill, dcs-member-loss,
                 primary-dcs-cut, connection-slots, storm-and-primary-kill,
                 multixact-and-primary-kill, disk-vanished-wal, archive-rate, archive-outage,
                 primary-dcs-flaps, proxy-restart, primary-link-flaps, zone-loss, standby-stalls,
                 volume-erased]
checks:
  backup: { max-age: 192h } # allows weekly base backups
  integrity: {} # every page of every member: in baseline, primary-kill, primary-oom and flushes
