# SPDX-License-Identifier: MIT
# What `make demo` runs: one short scenario for each kind of failure, on `lab-archive.yaml`.
schema: ordeal/profile-1
title: Demo
scenarios:
  - primary-oom
  - multixact-sessions
  - connect-storm-fixed-rate
  - archive-and-primary-kill
