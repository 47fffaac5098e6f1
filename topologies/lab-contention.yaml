# SPDX-License-Identifier: MIT
# Lab for the profile `contention`: like lab-quorum.yaml, with less memory, so that a table can
# exceed it, and with WAL for logical subscribers. Half of the MultiXact member space is already
# used, as after years of operation.
schema: ordeal/lab-1
name: contention

promise: { durability: quorum, failover: 30s }
ha: { manager: manual, fence: control, management-network: yes, detect: 1s, promote: safe }

database:
  port: 5432
  member-space: 49%
  settings:
    wal_sender_timeout: 5s
    wal_receiver_timeout: 5s
    tcp_keepalives_idle: 2
    tcp_keepalives_interval: 1
    tcp_user_timeout: 8s
    wal_retrieve_retry_interval: 200ms
    wal_receiver_status_interval: 1s
    shared_buffers: 64MB
    max_connections: 200
    wal_keep_size: 128MB
    max_slot_wal_keep_size: 512MB
    min_wal_size: 64MB
    max_wal_size: 256MB

# memory, swap and cpu limit PostgreSQL's cgroup. The agent and the workload on c1 run outside it.
nodes:
  - { name: n1, zone: a, roles: [database], memory: 512MiB, swap: 512MiB, cpu: 200%,
      volumes: { system: 384MiB, data: 3GiB } }
  - { name: n2, zone: b, roles: [database], memory: 512MiB, swap: 512MiB, cpu: 200%,
      volumes: { system: 384MiB, data: 3GiB } }
  - { name: n3, zone: c, roles: [database], memory: 512MiB, swap: 512MiB, cpu: 200%,
      volumes: { system: 384MiB, data: 3GiB } }
  - { name: c1, zone: a, roles: [client], volumes: { system: 1GiB } }
  # The lab's supervisor. It runs outside the other nodes, and its agent controls their power.
  - { name: p1, zone: a, roles: [power] }
