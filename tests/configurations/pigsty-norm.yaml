# SPDX-License-Identifier: MIT
# The settings of Pigsty 4.7 that bear on a failover: the template oltp.yml, and pg_rto: norm.
schema: ordeal/lab-1
name: pigsty-norm
promise: { durability: local, failover: 45s }
ha:
  manager: patroni
  watchdog: no
  settings:
    ttl: 30
    loop_wait: 5
    retry_timeout: 10
    primary_start_timeout: 25
    primary_stop_timeout: 30
    failsafe_mode: true
endpoint: { check-interval: 2s, fast-interval: 1s, rise: 3, fall: 3 }
database:
  stock: yes
  settings: { wal_receiver_status_interval: 1s }
