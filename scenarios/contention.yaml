# SPDX-License-Identifier: MIT
# Workloads that overload PostgreSQL from the inside. topologies/lab-contention.yaml has enough
# connection slots and memory for every scenario.
schema: ordeal/profile-1
title: Contention and resource exhaustion in PostgreSQL
scenarios:
  - primary-kill # without contention, for comparison with multixact-and-primary-kill
  - multixact-contention
  - multixact-and-primary-kill
  - multixact-relief
  - multixact-and-memory
  - member-space-and-primary-kill
  - subtransaction-overflow
  - migration-lock
  - wal-burst
  - query-memory
  - catalog-memory
  - storage-decides
  - read-tail
  - vacuum-cases
  - frequent-checkpoints
  - forgotten-transaction
  - cancelled-commits
  - abandoned-slot
