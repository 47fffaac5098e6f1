# SPDX-License-Identifier: MIT
# The cluster against which fuzzed scenarios are read. Nothing connects to it.
schema: ordeal/topology-1
name: fuzz
promise: { durability: quorum, failover: 30s }
ha: { manager: patroni, port: 8008 }
control: { ca: /pki/ca.crt, certificate: /pki/control.crt, key: /pki/control.key }
database:
  version: 15
  data: /var/lib/postgresql/15/main
  bin: /usr/lib/postgresql/15/bin
  superuser: { user: ordeal_admin, password-file: /admin }
  workload: { user: ordeal_load, password-file: /load, database: ordeal }
  replication: { user: ordeal_replication, password-file: /replication }
endpoint: { address: 127.0.0.4, port: 5000, check-interval: 1s, rise: 3 }
archive: { tool: pgbackrest, program: /usr/bin/pgbackrest, config: /etc/pgbackrest.conf }
power: { "off": [power, "off", "{node}"], cut: [power, cut, "{node}"], "on": [power, "on", "{node}"] }
nodes:
  - { name: n1, address: 127.0.0.1, zone: a, roles: [database, dcs], volumes: { data: /var/lib/postgresql } }
  - { name: n2, address: 127.0.0.2, zone: b, roles: [database, dcs], volumes: { data: /var/lib/postgresql } }
  - { name: n3, address: 127.0.0.3, zone: c, roles: [database, dcs], volumes: { data: /var/lib/postgresql } }
  - { name: c1, address: 127.0.0.4, zone: a, roles: [client, proxy] }
  - { name: p1, address: 127.0.0.5, zone: a, roles: [power, archive] }
