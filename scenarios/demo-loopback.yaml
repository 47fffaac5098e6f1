# SPDX-License-Identifier: MIT
# What `make demo` runs where no lab can start. None of these faults needs root.
schema: ordeal/profile-1
title: Demo without root
scenarios:
  - multixact-sessions
  - connect-storm-fixed-rate
  - archive-and-primary-kill
