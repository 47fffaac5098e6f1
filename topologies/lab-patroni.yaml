# SPDX-License-Identifier: MIT
# Patroni in strict quorum mode on three database nodes, with three etcd members and HAProxy.
# The proxy is outside the members' zones, so that it survives the loss of each of them.
# `make patroni` installs these programs. For the profile `patroni`, use lab-patroni-watchdog.yaml.
schema: ordeal/lab-1
name: patroni

promise: { durability: quorum, failover: 45s }
ha:
  manager: patroni
  # Without one, patroni-freeze can lose a few commits on a busy host (docs/patroni.md).
  watchdog: no
  # Patroni's dynamic configuration.
  settings:
    ttl: 20
    loop_wait: 5
    retry_timeout: 5
    synchronous_mode: quorum
    synchronous_mode_strict: true

database:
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
    wal_keep_size: 640MB # above max_wal_size, for the rewind of a former primary
    max_slot_wal_keep_size: 768MB
    min_wal_size: 128MB
    max_wal_size: 512MB
    log_checkpoints: "on"

nodes:
  - { name: n1, zone: a, roles: [database], memory: 768MiB, swap: 512MiB, cpu: 200%,
      volumes: { system: 384MiB, data: 2GiB } }
  - { name: n2, zone: b, roles: [database], memory: 768MiB, swap: 512MiB, cpu: 200%,
      volumes: { system: 384MiB, data: 2GiB } }
  - { name: n3, zone: c, roles: [database], memory: 768MiB, swap: 512MiB, cpu: 200%,
      volumes: { system: 384MiB, data: 2GiB } }
  - { name: c1, zone: a, roles: [client], volumes: { system: 1GiB } }
  - { name: lb, zone: d, roles: [proxy], volumes: { system: 320MiB } }
  - { name: e1, zone: a, roles: [dcs], volumes: { system: 384MiB } }
  - { name: e2, zone: b, roles: [dcs], volumes: { system: 384MiB } }
  - { name: e3, zone: c, roles: [dcs], volumes: { system: 384MiB } }
  - { name: p1, zone: a, roles: [power] }
