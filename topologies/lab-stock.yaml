# SPDX-License-Identifier: MIT
# PostgreSQL with its default settings, except for what synchronous replication, pg_rewind and
# archiving require (docs/lab.md). archive_timeout is off, so the scenario `disaster` fails.
schema: ordeal/lab-1
name: stock

promise: { durability: quorum, failover: 60s }
ha: { manager: manual, fence: control, management-network: yes, detect: 1s, promote: safe }
archive: { tool: auto }

database: { port: 5432, stock: yes }

# The data volumes have room for the default max_wal_size of 1 GB.
nodes:
  - { name: n1, zone: a, roles: [database], memory: 768MiB, swap: 512MiB, cpu: 200%,
      volumes: { system: 384MiB, data: 3GiB } }
  - { name: n2, zone: b, roles: [database], memory: 768MiB, swap: 512MiB, cpu: 200%,
      volumes: { system: 384MiB, data: 3GiB } }
  - { name: n3, zone: c, roles: [database], memory: 768MiB, swap: 512MiB, cpu: 200%,
      volumes: { system: 384MiB, data: 3GiB } }
  - { name: c1, zone: a, roles: [client], volumes: { system: 1GiB } }
  - { name: p1, zone: a, roles: [power] }
