#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 90 s
# Which backups and WAL belong to a cluster after an upgrade, a recovery in place, and a move of the archive. The server has
# an unusual socket and port, which the archivers' files do not name.
. tests/support/loopback_cluster.sh "$@"

export PGPORT=5544
data=$work/node/data store=$work/volume/store
owner() { on_node db1 "${as_postgres[@]}" env -C "$store" PGHOST="$store" PGBACKREST_PG1_PORT=$PGPORT "$@" >>owner.log 2>&1 || { cat owner.log; exit 1; }; }
stop() { owner "$bin/pg_ctl" -sw -D "$data" stop; }
start() {
    echo 'host all all 127.0.0.0/8 trust' >>volume/db1/data/pg_hba.conf
    echo "archive_command = '$push'" >volume/db1/data/postgresql.auto.conf
    owner "$bin/pg_ctl" -sw -D "$data" -l "$work/node/log" -o "-h 127.0.0.11 -k $store -c archive_mode=on" start
}
init_next() { owner "$bin/initdb" -N -A trust "$work/node/next"; }
start_next() { rm -r volume/db1/data && mv volume/db1/{next,data} && start; }
write_segments() { for _ in $(seq "$1"); do sql 'SELECT txid_current(), pg_switch_wal()'; done; }
section() { sed -i '/^archive:/d' topology.yaml && echo "archive: { $1, scratch: $store }" >>topology.yaml; }
lacks() { ! tr -s ' \n' ' ' <out | grep -E "$1" || { echo "the output has: $1"; exit 1; }; }
scenario() { # NAME CHECKS
    printf '%s\n' 'schema: ordeal/scenario-1' 'title: Wait' 'workload: { kind: ledger, clients: 1, rate: 20/s }' \
        'baseline: { for: 2s }' 'method: [{ name: wait, pause: 1s }]' "checks: { $2 }" >"$1.yaml"
}

no_section() {
    local command
    for command in doctor 'plan plain.yaml' 'run plain.yaml'; do
        # shellcheck disable=SC2086
        ordeal_gives 0 'the topology has no archive section' $command -t topology.yaml
        output_has 'ordeal init'
    done
}

has_no_backup() {
    ordeal_gives 0 'lists no base backup of this cluster' doctor -t topology.yaml
    lacks 'could not check which|no archive section'
    ordeal_gives 1 'no base backup existed' run counted.yaml -t topology.yaml
    ordeal_gives 4 'has another system identifier' run earlier.yaml -t topology.yaml
}

takes_a_backup() {
    ordeal_gives 0 'taking a base backup' run scanned.yaml -t topology.yaml
    ordeal_gives 4 "only Ordeal's" run earlier.yaml -t topology.yaml
}

upgrade_by_dump() {
    section "tool: pgbackrest, program: ${pgbackrest[0]}, config: $work/pgbackrest.conf, files: $store/repo"
    owner "${pgbackrest[@]}" backup
    init_next
    write_segments 3
    stop
    start_next
    owner "${pgbackrest[@]}" stanza-upgrade
    sql 'CREATE ROLE load LOGIN' 'CREATE DATABASE app OWNER load'
}

upgrade_in_place() {
    section "$wal_g_section"
    stop
    push="${wal_g[*]} wal-push %p"
    start
    owner "${wal_g[@]}" backup-push "$data"
    stop
    sleep 1 # times have whole seconds
    init_next
    owner "$bin/pg_upgrade" -N -b "$bin" -B "$bin" -d "$data" -D "$work/node/next"
    start_next
}

# The recovery abandons a backup, which the move then gives the latest time.
recover_and_move() {
    local sentinels
    stop
    cp -a volume/db1/{data,next}
    start
    owner "${wal_g[@]}" backup-push "$data"
    stop
    touch volume/db1/next/standby.signal
    start_next
    sql 'SELECT pg_promote()'
    owner "${wal_g[@]}" backup-push "$data"
    sleep 4 # longer than the clocks may differ
    sentinels=("$store"/wal-g/basebackups_005/*sentinel.json)
    newest=$(basename "${sentinels[-1]}" _backup_stop_sentinel.json)
    find "$store/wal-g" -type f -exec touch {} +
    sleep 1
    touch "${sentinels[@]:0:3}"
    section "$wal_g_section, accept-until: $(date -u +%FT%TZ)"
}

install -d -o postgres "$store"/{,repo,wal-g}
sed -i "/name: db2/d; s/, db2//; s/quorum/local/; s/^database:/&\n  port: $PGPORT/" topology.yaml
printf '%s\n' '[global]' "repo1-path=$store/repo" "lock-path=$store" compress-type=lz4 start-fast=y log-level-file=off \
    '[main]' "pg1-path=$data" >pgbackrest.conf
pgbackrest=("$(command -v pgbackrest)" "--config=$work/pgbackrest.conf" --stanza=main)
scenario plain 'durability: {}'
scenario counted 'backup: {}'
scenario scanned 'archive: {}'
scenario earlier 'backup: {}, restore: { examine: no, from: earlier }'
on_node db2 "${as_postgres[@]}" "$bin/pg_ctl" -sw -D "$data" stop
stop
echo 'local all all trust' >>volume/db1/data/pg_hba.conf
push="${pgbackrest[*]} archive-push %p"
start
sql "SELECT pg_drop_replication_slot('replica_b')"
owner "${pgbackrest[@]}" stanza-create

no_section
upgrade_by_dump
has_no_backup
takes_a_backup

program=$(command -v wal-g) || { echo 'not run: wal-g is not installed'; exit; }
wal_g=("$program" --config "$work/wal-g.yaml")
wal_g_section="tool: wal-g, program: $program, config: $work/wal-g.yaml, files: $store/wal-g"
printf '%s\n' "WALG_FILE_PREFIX: $store/wal-g" '# PGPORT: 5432' >wal-g.yaml
upgrade_in_place
has_no_backup
takes_a_backup
ordeal_gives 0 'was killed after reading' inject archive.backup --target db1 --for 3s -t topology.yaml
recover_and_move
ordeal_gives 0 "own newest base backup, $newest" run earlier.yaml -t topology.yaml -o moved
ordeal_gives 0 '1 base backup,' report moved --verbose
touch -d '3 days ago' "$store"/wal-g/basebackups_005/*sentinel.json
ordeal_gives 0 PASS run counted.yaml -t topology.yaml
