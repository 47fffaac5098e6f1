# SPDX-License-Identifier: MIT
# A database that just fits into the memory of its node, and room to swap.
schema: ordeal/lab-1
name: bench

promise: { durability: quorum, failover: 30s }
ha: { manager: manual, fence: control, management-network: yes, detect: 1s, promote: safe }

database:
  port: 5432
  settings: { shared_buffers: 128MB, max_connections: 50, max_wal_size: 512MB }

nodes:
  - { name: n1, zone: a, roles: [database], memory: 512MiB, swap: 1GiB, volumes: { system: 384MiB, data: 2GiB } }
  - { name: n2, zone: b, roles: [database], memory: 512MiB, swap: 256MiB, volumes: { system: 384MiB, data: 2GiB } }
  - { name: n3, zone: c, roles: [database], memory: 512MiB, swap: 256MiB, volumes: { system: 384MiB, data: 2GiB } }
  - { name: c1, zone: a, roles: [client], volumes: { system: 384MiB } }
  - { name: p1, zone: a, roles: [power] }
