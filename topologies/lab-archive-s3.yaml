# SPDX-License-Identifier: MIT
# For the profiles archive and store: as lab-archive.yaml, with continuous archiving to S3 on a node of its own,
# by TLS. `make s3` builds its server.
schema: ordeal/lab-1
name: archive-s3

promise: { durability: quorum, failover: 30s }
ha: { manager: manual, fence: control, management-network: yes, detect: 1s, promote: safe, rebuild: archive }
archive: { tool: auto, storage: s3 }

database:
  version: 15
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

# memory, swap and cpu limit PostgreSQL's control group; the agent, and on c1 the load, are outside of it.
nodes:
  - { name: n1, zone: a, roles: [database], memory: 768MiB, swap: 512MiB, cpu: 200%, volumes: { system: 384MiB, data: 2GiB } }
  - { name: n2, zone: b, roles: [database], memory: 768MiB, swap: 512MiB, cpu: 200%, volumes: { system: 384MiB, data: 2GiB } }
  - { name: n3, zone: c, roles: [database], memory: 768MiB, swap: 512MiB, cpu: 200%, volumes: { system: 384MiB, data: 2GiB } }
  - { name: c1, zone: a, roles: [client], volumes: { system: 1GiB } }
  # Not next door: backups, WAL and restores share this link.
  - { name: a1, zone: d, roles: [archive], link: 25MiB, volumes: { system: 3GiB } }
  # The supervisor of the lab: its agent drives the power of the others and lives outside of all of them.
  - { name: p1, zone: a, roles: [power] }
