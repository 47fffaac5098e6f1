# SPDX-License-Identifier: MIT
# Lab for the profile `node`: like lab-quorum.yaml, with two additions. Zone a has two database
# nodes, so that losing a zone takes down more than one server; each commit is also stored in
# another zone. WAL has its own small volume, which can fill up while the data volume has space.
schema: ordeal/lab-1
name: node

promise: { durability: quorum, failover: 30s }
ha: { manager: manual, fence: control, management-network: yes, detect: 1s, promote: safe }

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
    # Keep few WAL segments, so that a full volume takes effect quickly.
    wal_keep_size: 64MB
    max_slot_wal_keep_size: 128MB
    min_wal_size: 32MB
    max_wal_size: 96MB
    wal_recycle: off
    # Nothing is archived, but an archiver process runs for scenarios to kill.
    archive_mode: on
    archive_command: /bin/true

nodes:
  - { name: n1, zone: a, roles: [database], memory: 768MiB, swap: 512MiB, cpu: 200%,
      volumes: { system: 384MiB, data: 2GiB, wal: 768MiB } }
  - { name: n2, zone: a, roles: [database], memory: 768MiB, swap: 512MiB, cpu: 200%,
      volumes: { system: 384MiB, data: 2GiB, wal: 768MiB } }
  - { name: n3, zone: b, roles: [database], memory: 768MiB, swap: 512MiB, cpu: 200%,
      volumes: { system: 384MiB, data: 2GiB, wal: 768MiB } }
  - { name: n4, zone: c, roles: [database], memory: 768MiB, swap: 512MiB, cpu: 200%,
      volumes: { system: 384MiB, data: 2GiB, wal: 768MiB } }
  - { name: c1, zone: c, roles: [client], volumes: { system: 1GiB } }
  - { name: p1, zone: c, roles: [power] }
