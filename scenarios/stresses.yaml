# SPDX-License-Identifier: MIT
# The stresses of a certificate, for CI. None of them exhausts a host's memory. On a host without
# swap, memory-to-swap ends in an OOM kill within the primary's cgroup.
schema: ordeal/profile-1
title: Swapping, MultiXact contention and connection storms
scenarios:
  - memory-to-swap
  - multixact-sessions
  - connect-storm-fixed-rate
  - connection-slots
  - storm-and-primary-kill
optional: [memory-to-swap] # needs a memory cgroup
where-possible: [connection-slots] # needs memory for all sessions
