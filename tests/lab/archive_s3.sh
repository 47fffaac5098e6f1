#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 35 s
# pgBackRest fills a bucket on a node of its own, by TLS. No other node sees it as a folder: it is followed through a failover by
# the reader for S3.
# The profile store does the same with WAL-G.
. tests/support/lab.sh "$1" "t-s3-$$"
[ -x /var/cache/ordeal/bin/versitygw ] || command -v versitygw >/dev/null || skip "versitygw is not installed: make s3 builds it"
. tests/support/archive.sh
sed -i 's/PROGRAM }/PROGRAM, storage: s3 }/; s/^  - { name: p1/  - { name: a1, zone: b, roles: [archive], volumes: { system: 1GiB } }\n&/' "$work/lab.yaml"

rate=8MiB/s failover pgbackrest "$(command -v pgbackrest)" pgbackrest "$kill"
reported "$work/pgbackrest" 'MiB at a limited rate'
says 'n2: the archive is in the same zone \(b\) as this node'
secret=$(on a1 sed -n 's/^ROOT_SECRET_KEY=//p' /var/lib/ordeal/store/environment)
[ ${#secret} -ge 20 ] || fail "the store has no key"
! grep -rlF "$secret" "$work/pgbackrest" "$labs/$lab"/*.log || fail "the store's key is in a log"
expect 0 "$ordeal" lab down --name "$lab"
