#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 30 s
# A certificate states the conditions of real servers, and `verify -t` notices what changes their recovery time.
. tests/support/loopback_cluster.sh "$@"

cat >stress.yaml <<YAML
schema: ordeal/scenario-1
title: Write WAL
workload: { kind: ledger, clients: 2, rate: 50/s }
baseline: { for: 4s }
method: [{ name: write, fault: postgres.wal, target: { role: client }, with: { rate: 4MB/s }, for: 5s }]
checks: { durability: {} }
YAML
printf 'schema: ordeal/profile-1\ntitle: Stress\nscenarios: [./stress.yaml]\n' >profile.yaml
sql "ALTER SYSTEM SET archive_timeout = '3s'" 'SELECT pg_reload_conf()'

ordeal_gives 2 'the cluster was nearly idle' certify --profile profile.yaml -t topology.yaml -o certificate
output_has "MiB, $(getconf _NPROCESSORS_ONLN) core"
grep -qE 'no replay lag|replay lag [0-9].* on db2' certificate/certificate.html
output_has 'postgres.wal on app: starting'
output_has 'warning: db1, db2: '
grep -q 'nearly idle' certificate/certificate.html
grep -q 'nearly idle' certificate/junit.xml
ordeal_gives 2 'the cluster is unchanged' verify certificate -t topology.yaml

sql "ALTER SYSTEM SET max_wal_size = '128MB'" 'SELECT pg_reload_conf()'
"${as_postgres[@]}" truncate -s 100M volume/db1/data/base/1/999999
ordeal_gives 2 'nodes.db1.postgresql.max_wal_size: 1024 -> 128' verify certificate -t topology.yaml
output_has 'the data has at least doubled'
echo 'load: { wal-rate: 5MB/s }' >>topology.yaml
ordeal_gives 2 'load: not stated -> a WAL rate' verify certificate -t topology.yaml
