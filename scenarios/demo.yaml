# SPDX-License-Identifier: MIT
# What `make demo` runs: one short scenario for each kind of failure, on `lab-archive.yaml`.
schema: ordeal/profile-1
title: Demo
scenarios:
  - memory-ramp-short
  - multixact-sessions
  - connect-storm-fixed-rate
  - archive-and-primary-kill
