#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 10 s
# The shipped lab for PostgreSQL 17: a client begins with TLS.
# tests/versions/each.sh has a failover on that version.
. tests/support/lab.sh "$1" "t-17-$$"

bin=/usr/lib/postgresql/17/bin
[ -x "$bin/postgres" ] || bin=/var/cache/ordeal/postgresql/17/bin
[ -x "$bin/postgres" ] || skip "PostgreSQL 17 is not in $bin: make postgresql-17 fetches it"

lab_up -t topologies/lab-quorum-17.yaml
[ "$(sql n1 'SHOW server_version_num')" -ge 170000 ] || fail "not PostgreSQL 17: $(sql n1 'SHOW server_version')"
# of this version on a server takes TLS at once, without being asked for it
expect 0 "$ordeal" inject postgres.connect-storm -t "$labs/$lab/topology.yaml" --target node=c1 --with clients=2 --with tls=direct --for 1s
