#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 70 s
# A cluster with a tablespace and its WAL on another volume gets its erased member back, links included.
# What could not be rebuilt is refused before the first fault.
. tests/support/lab.sh "$1" "t-space-$$"
data=$pg_data

sed 's/data: 2GiB }/data: 2GiB, wal: 768MiB }/' topologies/lab-quorum.yaml >"$work/lab.yaml"
sed 's|rate: 300/s|rate: 50/s|' scenarios/volume-erased.yaml >"$work/erase.yaml"
lab_up -t "$work/lab.yaml"
topology=$labs/$lab/topology.yaml
for node in n1 n2 n3; do on "$node" install -d -o postgres -m 700 /srv/extra; done
sql n1 "CREATE TABLESPACE extra LOCATION '/srv/extra'"
sql n1 "CREATE TABLE far TABLESPACE extra AS SELECT generate_series(1, 1000) AS n"

on n2 install -m 600 /dev/null "$data/postgresql.conf.bak"
expect 4 "$ordeal" run "$work/erase.yaml" -t "$topology" -o "$work/unreadable"
says 'postgresql.conf.bak cannot be read'
on n2 rm "$data/postgresql.conf.bak"

sed 's/manager: manual/&, rebuild-time: 60m/' "$topology" >"$work/slow.yaml"
sed 's/timeout: recovery-limit + 60s/timeout: 2m/' "$work/erase.yaml" >"$work/hurried.yaml"
expect 4 "$ordeal" run "$work/hurried.yaml" -t "$work/slow.yaml" -o "$work/hurried"
says 'may have to be rebuilt, which takes 1h'

expect 0 "$ordeal" run "$work/erase.yaml" -t "$work/slow.yaml" -o "$work/erased"
[ "$(sql n1 'SELECT count(*), pg_is_in_recovery() FROM far')" = '1000|t' ] || fail "n1 lacks the table"
[ "$(on n1 readlink "$data/pg_wal")" = /srv/pg_wal ] || fail "pg_wal is no longer on its volume"

sed 's|rate: [0-9]*/s|rate: 50/s|; /integrity:/d' scenarios/primary-kill.yaml >"$work/kill.yaml"
expect 0 "$ordeal" run "$work/kill.yaml" -t "$topology" -o "$work/killed"
grep -q '"event":"ha.rejoin".*"how":"rewind"' "$work/killed/journal.ndjson" || fail "it was not rewound"
