#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 40 s
# What the check `integrity` reads and what it says it left out, on servers that Ordeal may not stop.
checksums=yes
. tests/support/loopback_cluster.sh "$@"

check() { # CODE TEXT PARAMETERS
    cat >scenario.yaml <<YAML
schema: ordeal/scenario-1
title: Wait
workload: { kind: ledger, clients: 1, rate: 20/s }
baseline: { for: 1s }
method: [{ name: wait, pause: 100ms }]
recovery: { settle: 0s }
checks: { integrity: { $3 } }
YAML
    rm -rf run
    ordeal_gives "$1" "$2" run scenario.yaml -t topology.yaml -o run
}

ask() { "$bin/psql" -qXAt -h "$1.test" -U postgres -d "$2" -c "$3"; }

break_index() { # DATABASE
    ask db1 "$1" 'CREATE TABLE things (n int PRIMARY KEY)'
    ask db1 "$1" "UPDATE pg_index SET indisready = false WHERE indrelid = 'things'::regclass"
    ask db1 "$1" 'INSERT INTO things VALUES (1)'
    ask db1 "$1" "UPDATE pg_index SET indisready = true WHERE indrelid = 'things'::regclass"
}

sql 'CREATE DATABASE shop'
break_index shop
check 0 'amcheck left out databases postgres, shop, template1' ''
output_has 'by 3 checks'
grep -q '"method":"amcheck","scope":"app"' run/journal.ndjson
check 1 'shop.public.things_pkey' 'scope: all, verify: no, checksums: no'

# A dirty buffer would overwrite the damage.
sql CHECKPOINT 'SET synchronous_commit = remote_apply' 'CREATE TABLE replayed ()'
ask db2 shop CHECKPOINT
file=$(ask db2 shop "SELECT pg_relation_filepath('things')")
printf %8192s damage | dd of="volume/db2/data/$file" conv=notrunc status=none
check 1 'pages on db2 found 1 problem' 'amcheck: no'
output_has "$file"

break_index app
check 0 "only Ordeal's own tables were read" 'own-tables: yes'
[ "$(grep -c '"event":"integrity"' run/journal.ndjson)" = 1 ]
grep -qE '"method":"amcheck".*"examined":1?[0-9],' run/journal.ndjson
