# SPDX-License-Identifier: MIT
# The cluster that passes the profile `full` without a waiver. docs/recommended.md has its settings
# for real hosts. `make patroni` installs Patroni, etcd and HAProxy, and `wal-g` must be on PATH.
schema: ordeal/lab-1
name: recommended

# A hung drive is the slowest failure: the probe's 10 s, and then the 32.5 s of a lost node.
promise:
  durability: quorum
  failover: 45s
  # The former primary is then rewound on the same CPUs, which can take as long again.
  service: { rate: 80%, p99: 500ms, within: 90s }

# The promise holds under this load, and the application must be able to log in on every member.
# All nodes share the host's CPUs. With the workload, this keeps two small cores nearly busy.
load: { wal-rate: 1MB/s, application: yes }
archive: { tool: wal-g }

ha:
  manager: patroni
  # It resets a primary whose Patroni hangs, before a standby is promoted.
  watchdog: yes
  # It suspends Patroni while a drive hangs. Otherwise that primary would keep the leader lock.
  drive-probe: 10s
  settings:
    # Any one of the two standbys confirms a commit, so that the loss of either stops no write.
    synchronous_mode: quorum
    # A commit is never on the primary alone.
    synchronous_mode_strict: true
    # A primary that is cut off needs about 15 s to notice that and to demote itself. It must do so
    # before the watchdog resets it, 5 s before the lock expires. ttl 20 is too short for that.
    ttl: 25
    loop_wait: 3
    retry_timeout: 5
    # A primary that reaches all members stays in office while it cannot reach the DCS.
    failsafe_mode: true
    # A server that cannot start again, as without its WAL volume, is replaced within the promise.
    primary_start_timeout: 20

# A standby whose connection attempt was lost waits for a keepalive, by default for 2 hours.
kernel:
  net.ipv4.tcp_keepalive_time: 10
  net.ipv4.tcp_keepalive_intvl: 2
  net.ipv4.tcp_keepalive_probes: 5

database:
  port: 5432
  settings:
    # A dead replication connection ends before the leader lock expires.
    wal_sender_timeout: 5s
    wal_receiver_timeout: 5s
    wal_receiver_status_interval: 1s
    # Commits wait for a standby after a failover, so it must not wait 5 s between its attempts.
    wal_retrieve_retry_interval: 200ms
    # The sessions of a lost client give up their connection slots and their locks.
    tcp_keepalives_idle: 2
    tcp_keepalives_interval: 1
    tcp_user_timeout: 8s
    # The loss of all nodes costs at most this, and the time to archive a segment.
    archive_timeout: 60s
    # Crash recovery replays at most two such intervals, and must fit into primary_start_timeout.
    checkpoint_timeout: 40s
    max_wal_size: 256MB
    min_wal_size: 128MB
    # Above max_wal_size, so that a former primary still has the WAL for its rewind.
    # It is little more than that, since pg_rewind copies all of pg_wal.
    wal_keep_size: 320MB
    # Under half of the WAL volume, so that the slot of an absent standby cannot fill it.
    max_slot_wal_keep_size: 768MB
    # These fit a node's memory.
    shared_buffers: 64MB
    max_connections: 200
    log_checkpoints: "on"

# Each of three zones has one member of PostgreSQL and one of etcd, which has a volume of its own.
# The proxy and the client are in a fourth zone, since a lab has only one of each.
nodes:
  - { name: n1, zone: a, roles: [database], memory: 768MiB, swap: 512MiB, cpu: 200%,
      volumes: { system: 384MiB, data: 2GiB, wal: 2GiB } }
  - { name: n2, zone: b, roles: [database], memory: 768MiB, swap: 512MiB, cpu: 200%,
      volumes: { system: 384MiB, data: 2GiB, wal: 2GiB } }
  - { name: n3, zone: c, roles: [database], memory: 768MiB, swap: 512MiB, cpu: 200%,
      volumes: { system: 384MiB, data: 2GiB, wal: 2GiB } }
  - { name: c1, zone: d, roles: [client], volumes: { system: 3GiB } }
  - { name: lb, zone: d, roles: [proxy], volumes: { system: 320MiB } }
  - { name: e1, zone: a, roles: [dcs], volumes: { system: 384MiB } }
  - { name: e2, zone: b, roles: [dcs], volumes: { system: 384MiB } }
  - { name: e3, zone: c, roles: [dcs], volumes: { system: 384MiB } }
  - { name: p1, zone: a, roles: [power] }
