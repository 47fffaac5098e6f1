# SPDX-License-Identifier: MIT
# Three database nodes to work on, a client node to take away, a client node that stays.
schema: ordeal/lab-1
name: kill

promise: { durability: quorum, failover: 30s }
ha: { manager: manual, fence: control, management-network: yes, detect: 1s, promote: safe }

database:
  port: 5432
  settings:
    shared_buffers: 16MB
    max_connections: 30
    min_wal_size: 64MB
    max_wal_size: 128MB
    # a standby keeps the pages that were changed since its last checkpoint: node.torn-write needs one
    checkpoint_timeout: 1h
    wal_retrieve_retry_interval: 200ms

nodes:
  - { name: n1, zone: a, roles: [database], memory: 384MiB, swap: 128MiB, volumes: { system: 320MiB, data: 640MiB } }
  - { name: n2, zone: b, roles: [database], memory: 384MiB, swap: 128MiB, volumes: { system: 320MiB, data: 640MiB } }
  - { name: n3, zone: c, roles: [database], memory: 384MiB, swap: 128MiB, volumes: { system: 320MiB, data: 640MiB } }
  - { name: n4, zone: a, roles: [database], memory: 384MiB, swap: 128MiB, volumes: { system: 320MiB, data: 640MiB } }
  - { name: c1, zone: a, roles: [client], volumes: { system: 320MiB } }
  - { name: c2, zone: b, roles: [client], volumes: { system: 320MiB } }
  - { name: p1, zone: a, roles: [power] }
