# SPDX-License-Identifier: MIT
# The settings of Autobase 2.12 that bear on a failover, with its optional HAProxy. It loads softdog.
schema: ordeal/lab-1
name: autobase
promise: { durability: local, failover: 45s }
ha:
  manager: patroni
  watchdog: yes
  settings: { ttl: 30, loop_wait: 10, retry_timeout: 10, failsafe_mode: true }
endpoint: { check-interval: 3s, fast-interval: 1s, rise: 4, fall: 3 }
database:
  stock: yes
  settings: { tcp_keepalives_idle: 300, tcp_keepalives_interval: 30, tcp_keepalives_count: 10 }
