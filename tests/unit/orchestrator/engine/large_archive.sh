#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 90 s
# With pgBackRest: runs share a base backup, a late archiver is waited for, and a restore that cannot fit is refused.
s3=$PWD/tests/doubles/s3
. tests/support/loopback_cluster.sh "$@"

install -d -o postgres volume/{s3,s3/wal,s3/wal/repo,lock,scratch}
repository=$work/volume/s3/wal/repo
"$s3" "$work/volume/s3" &
cat >pgbackrest.conf <<END
[global]
repo1-path=$repository
lock-path=$work/volume/lock
compress-type=lz4
start-fast=y
log-level-file=off
[main]
pg1-path=$work/node/data
pg1-socket-path=$work/volume/lock
END
pgbackrest=("$(command -v pgbackrest)" "--config=$work/pgbackrest.conf" --stanza=main)
archive_with() { sql "ALTER SYSTEM SET archive_command = '$1 ${pgbackrest[*]} archive-push %p'" 'SELECT pg_reload_conf()'; }
archive_with ''
echo 'local all all trust' >>volume/db1/data/pg_hba.conf
on_node db1 "${as_postgres[@]}" "$bin/pg_ctl" -sw -D "$work/node/data" -l "$work/node/log" restart \
    -o "-c listen_addresses=127.0.0.11 -k $work/volume/lock -c archive_mode=on"
on_node db1 "${as_postgres[@]}" "${pgbackrest[@]}" stanza-create
sql 'CREATE TABLE wait_for_the_standby ()'
echo "archive: { tool: pgbackrest, program: ${pgbackrest[0]}, config: $work/pgbackrest.conf, files: $repository," \
    "scratch: $work/volume/scratch }" >>topology.yaml

scenario() { # NAME CHECKS
    printf '%s\n' 'schema: ordeal/scenario-1' 'title: Wait' 'workload: { kind: ledger, clients: 1, rate: 20/s }' \
        'baseline: { for: 2s }' 'method: [{ name: wait, pause: 2s }]' "checks: { $2 }" >"$1.yaml"
}
backups_are() {
    local backups=("$repository"/backup/main/*F)
    [ ${#backups[@]} -eq "$1" ] || { cat out; echo "${#backups[@]} backups, not $1"; exit 1; }
}
scenario own 'archive: {}, restore: { examine: no }'
scenario earlier 'archive: {}, restore: { examine: no, from: earlier }'
scenario blind 'durability: {}'
scenario scan 'archive: {}'

# ---- only a run that may have left a gap unseen makes a second backup necessary ----
printf '%s\n' 'schema: ordeal/profile-1' 'title: All' 'scenarios: [./scan.yaml, ./own.yaml, ./blind.yaml, ./last.yaml]' >all.yaml
cp scan.yaml last.yaml
ordeal_gives 0 'using base backup' run all.yaml -t topology.yaml -o all
backups_are 2

# ---- the archiver falls behind during the run ----
archive_with 'sleep 4;'
{
    until grep -qs '"phase":"baseline"' late/journal.ndjson; do sleep 0.1; done
    for _ in 1 2 3 4; do sql 'SELECT pg_sleep(0.5)' 'SELECT pg_switch_wal()'; done
} &
ordeal_gives 0 'using base backup' run earlier.yaml -t topology.yaml -o late
backups_are 2
ordeal_gives 0 "for the archiver's backlog; the last" report late --verbose
archive_with ''

# ---- Ordeal reads the same files as a bucket, with room for one segment; the archiver keeps its directory ----
printf '%s\n' '[global]' repo1-{type=s3,path=/repo,s3-{bucket=wal,region=here,key=access,key-secret=secret,uri-style=path}} \
    "repo1-s3-endpoint=http://127.0.0.1:$(<volume/s3/port)" >bucket.conf
# shellcheck disable=SC2016
install <(printf '%s\n' '#!/bin/bash' 'exec pgbackrest "${@/bucket.conf/pgbackrest.conf}"') archiver
sed -i 's/=lz4/=none/' pgbackrest.conf
sed "s#program: .*/repo,#program: $work/archiver, config: $work/bucket.conf,#" topology.yaml >bucket.yaml
nsenter -t "$(pgrep -of -- '--node app')" -m mount -t tmpfs -o size=20m tmpfs "$work/volume/scratch"
ordeal_gives 0 '' run scan.yaml -t bucket.yaml -o bucket
! grep '"through"\|archive-origin' bucket/journal.ndjson || exit 1

# ---- that is no room for a restore ----
lack='MiB of scratch space on app, which has 20 MiB free'
ordeal_gives 0 "$lack" plan own.yaml -t topology.yaml
"$programs/ordeal" doctor -t topology.yaml >out 2>&1 || true
output_has "$lack"
ordeal_gives 4 "$lack" run own.yaml -t topology.yaml -o refused
backups_are 3
