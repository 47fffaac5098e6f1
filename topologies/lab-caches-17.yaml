# SPDX-License-Identifier: MIT
# Like lab-quorum-17.yaml, with larger MultiXact and subtransaction caches, which older versions
# cannot configure. Use it to compare the two labs (docs/tuning.md).
schema: ordeal/lab-1
name: caches-17

promise: { durability: quorum, failover: 30s }
ha: { manager: manual, fence: control, management-network: yes, detect: 1s, promote: safe }

database:
  version: 17
  port: 5432
  # Same as in lab-quorum.yaml, which explains them.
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
    wal_keep_size: 256MB
    max_slot_wal_keep_size: 768MB
    min_wal_size: 128MB
    max_wal_size: 512MB
    log_checkpoints: "on"
    multixact_member_buffers: 64MB
    multixact_offset_buffers: 16MB
    subtransaction_buffers: 64MB

nodes:
  - { name: n1, zone: a, roles: [database], memory: 768MiB, swap: 512MiB, cpu: 200%,
      volumes: { system: 384MiB, data: 2GiB } }
  - { name: n2, zone: b, roles: [database], memory: 768MiB, swap: 512MiB, cpu: 200%,
      volumes: { system: 384MiB, data: 2GiB } }
  - { name: n3, zone: c, roles: [database], memory: 768MiB, swap: 512MiB, cpu: 200%,
      volumes: { system: 384MiB, data: 2GiB } }
  - { name: c1, zone: a, roles: [client], volumes: { system: 1GiB } }
  - { name: p1, zone: a, roles: [power] }
