# SPDX-License-Identifier: MIT
# The default lab: three database nodes in three zones. Each commit is stored on two of them.
schema: ordeal/lab-1
name: quorum

# The guarantees that the checks verify.
promise: { durability: quorum, failover: 30s }
ha: { manager: manual, fence: control, management-network: yes, detect: 1s, promote: safe }

database:
  port: 5432
  # Added to postgresql.conf on every node, after the settings of `ordeal lab up` (checksums, TLS,
  # SCRAM, slots, wal_log_hints, synchronous_standby_names = 'ANY 1 (the other nodes)',
  # synchronous_commit = on).
  settings:
    # A walsender or walreceiver gives up on a silent peer after 5s instead of 60s, so that a
    # partition or a powered-off node shows in the statistics views during a scenario.
    wal_sender_timeout: 5s
    wal_receiver_timeout: 5s
    # A session with a silent client ends and releases its locks after 8s instead of two hours.
    tcp_keepalives_idle: 2
    tcp_keepalives_interval: 1
    tcp_user_timeout: 8s
    # A standby reconnects quickly instead of after 5s.
    wal_retrieve_retry_interval: 200ms
    wal_receiver_status_interval: 1s
    # Memory and WAL are small because all nodes share one host. pg_rewind needs the kept segments.
    # A slot that retains too much WAL is invalidated before the data volume fills up.
    shared_buffers: 64MB
    max_connections: 200
    wal_keep_size: 256MB
    max_slot_wal_keep_size: 768MB
    min_wal_size: 128MB
    max_wal_size: 512MB
    log_checkpoints: "on"

# memory, swap and cpu limit PostgreSQL's cgroup. The agent and the workload on c1 run outside it.
nodes:
  - { name: n1, zone: a, roles: [database], memory: 768MiB, swap: 512MiB, cpu: 200%,
      volumes: { system: 384MiB, data: 2GiB } }
  - { name: n2, zone: b, roles: [database], memory: 768MiB, swap: 512MiB, cpu: 200%,
      volumes: { system: 384MiB, data: 2GiB } }
  - { name: n3, zone: c, roles: [database], memory: 768MiB, swap: 512MiB, cpu: 200%,
      volumes: { system: 384MiB, data: 2GiB } }
  - { name: c1, zone: a, roles: [client], volumes: { system: 1GiB } }
  # The lab's supervisor. It runs outside the other nodes, and its agent controls their power.
  - { name: p1, zone: a, roles: [power] }
