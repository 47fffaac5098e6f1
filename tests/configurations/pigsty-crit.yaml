# SPDX-License-Identifier: MIT
# The same with Pigsty's template crit.yml, which uses a watchdog if the host has one.
schema: ordeal/lab-1
name: pigsty-crit
promise: { durability: quorum, failover: 45s }
ha:
  manager: patroni
  watchdog: yes
  settings:
    synchronous_mode: true
    synchronous_mode_strict: true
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
