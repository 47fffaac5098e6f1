# SPDX-License-Identifier: MIT
# Lab for the profile `archive`: like lab-quorum.yaml, with continuous archiving to a directory that
# all nodes share. Uses WAL-G if it is on PATH, otherwise pgBackRest (docs/wal-g.md).
schema: ordeal/lab-1
name: archive

promise: { durability: quorum, failover: 30s }
ha: { manager: manual, fence: control, management-network: yes, detect: 1s, promote: safe }
archive: { tool: auto }

database:
  port: 5432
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
    max_slot_wal_keep_size: 256MB
    min_wal_size: 64MB
    max_wal_size: 256MB

# memory, swap and cpu limit PostgreSQL's cgroup. The agent and the workload on c1 run outside it.
nodes:
  - { name: n1, zone: a, roles: [database], memory: 768MiB, swap: 512MiB, cpu: 200%,
      volumes: { system: 384MiB, data: 2GiB } }
  - { name: n2, zone: b, roles: [database], memory: 768MiB, swap: 512MiB, cpu: 200%,
      volumes: { system: 384MiB, data: 2GiB } }
  - { name: n3, zone: c, roles: [database], memory: 768MiB, swap: 512MiB, cpu: 200%,
      volumes: { system: 384MiB, data: 2GiB } }
  - { name: c1, zone: d, roles: [client], volumes: { system: 1GiB } }
  # The lab's supervisor. It runs outside the other nodes, and its agent controls their power.
  - { name: p1, zone: a, roles: [power] }
