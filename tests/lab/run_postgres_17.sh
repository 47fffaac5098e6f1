#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 10 s
# The shipped lab for PostgreSQL 17: a client begins with TLS.
# EXTENT=full: as in tests/versions/each.sh, the primary is killed, a standby is promoted, and the old
# primary comes back by pg_rewind of that version.
. tests/support/lab.sh "$1" "t-17-$$"

bin=/usr/lib/postgresql/17/bin
[ -x "$bin/postgres" ] || bin=/var/cache/ordeal/postgresql/17/bin
[ -x "$bin/postgres" ] || skip "PostgreSQL 17 is not in $bin: make postgresql-17 fetches it"

cat >"$work/kill.yaml" <<END
schema: ordeal/scenario-1
title: The primary is killed
workload: { clients: 4, rate: 100/s, drain: 1s }
baseline: { for: 1s }
method:
  - { name: kill, fault: process.kill, target: { role: primary, process: everything }, expect: { failover: yes } }
recovery: { settle: 0s }
checks: { durability: {}, recovery: { max: 60s }, replication: {}, integrity: {} }
END

lab_up -t topologies/lab-quorum-17.yaml
[ "$(sql n1 'SHOW server_version_num')" -ge 170000 ] || fail "not PostgreSQL 17: $(sql n1 'SHOW server_version')"
# of this version on a server takes TLS at once, without being asked for it
expect 0 "$ordeal" inject postgres.connect-storm -t "$labs/$lab/topology.yaml" --target node=c1 --with clients=2 --with tls=direct --for 1s
in_full || exit 0
expect 0 "$ordeal" run "$work/kill.yaml" -t "$labs/$lab/topology.yaml" -o "$work/run"
grep -q '"event":"timeline","node":"n[23]","timeline":2' "$work/run/journal.ndjson" || fail "nobody was promoted"
grep -q '"event":"ha.rejoin".*"how":"rewind"' "$work/run/journal.ndjson" ||
    fail "no rewind: $(grep '"ha.rejoin"' "$work/run/journal.ndjson")"
