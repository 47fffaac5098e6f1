#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 30 s
# The time limits of work that reads all data follow its size, unless they are given. A sparse file makes the size.
. tests/support/loopback_cluster.sh "$@"

limit_is() { # CODE TEXT TOPOLOGY CHECKS: the journal of a run with these checks has that text
    cat >scenario.yaml <<YAML
schema: ordeal/scenario-1
title: Wait
workload: { kind: ledger, clients: 1, rate: 20/s }
baseline: { for: 1s }
method: [{ name: wait, pause: 100ms }]
checks: { $4 }
YAML
    rm -rf run
    ordeal_gives "$1" '' run scenario.yaml -t "$3" -o run
    grep -qF "$2" run/journal.ndjson || { cat out; echo "the journal lacks: $2"; exit 1; }
}

on_node db1 "${as_postgres[@]}" "$bin/pg_ctl" -sw -D "$work/node/data" -l "$work/node/log" restart \
    -o "-c listen_addresses=127.0.0.11 -c unix_socket_directories= -c archive_mode=on -c archive_command=true"
sql 'CREATE TABLE wait_for_the_standby ()'
"${as_postgres[@]}" truncate -s 360G volume/db1/data/base/1/999999
limit_is 0 '"budget_ms":36120000' topology.yaml 'integrity: { verify: no, checksums: no }'
limit_is 0 '"budget_ms":300000' topology.yaml 'integrity: { verify: no, checksums: no, budget: 5m }'

# This archiver fails at once, after the limit was announced.
touch wal-g.yaml
{ cat topology.yaml; echo "archive: { tool: wal-g, program: /bin/false, config: $work/wal-g.yaml }"; } >archive.yaml
limit_is 3 'taking a base backup of db1"' archive.yaml 'archive: {}'
output_has 'at 100 MiB/s: base backup 61 min'
sed -i 's/tool: wal-g/&, backup-within: 5m/' archive.yaml
limit_is 3 'taking a base backup of db1, within 5m' archive.yaml 'archive: {}'
grep -q 'taking a base backup of db1, within 5m' out || { cat out; echo 'the output does not announce the wait'; exit 1; }
