# SPDX-License-Identifier: MIT
# measure.py appends this to each configuration. The volumes have room for a max_wal_size of 1 GB.
nodes:
  - { name: n1, zone: a, roles: [database], memory: 768MiB, cpu: 200%,
      volumes: { system: 384MiB, data: 3GiB } }
  - { name: n2, zone: b, roles: [database], memory: 768MiB, cpu: 200%,
      volumes: { system: 384MiB, data: 3GiB } }
  - { name: n3, zone: c, roles: [database], memory: 768MiB, cpu: 200%,
      volumes: { system: 384MiB, data: 3GiB } }
  - { name: c1, zone: d, roles: [client], volumes: { system: 1GiB } }
  - { name: lb, zone: d, roles: [proxy], volumes: { system: 320MiB } }
  - { name: e1, zone: a, roles: [dcs], volumes: { system: 384MiB } }
  - { name: e2, zone: b, roles: [dcs], volumes: { system: 384MiB } }
  - { name: e3, zone: c, roles: [dcs], volumes: { system: 384MiB } }
  - { name: p1, zone: a, roles: [power] }
