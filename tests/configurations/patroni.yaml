# SPDX-License-Identifier: MIT
# Patroni's and PostgreSQL's defaults, with the health checks of Patroni's sample haproxy.cfg.
# The default mode of the watchdog, automatic, does without one on a host that has no device.
schema: ordeal/lab-1
name: patroni
promise: { durability: local, failover: 45s }
ha: { manager: patroni, watchdog: no }
endpoint: { check-interval: 3s, rise: 2, fall: 3 }
database: { stock: yes }
