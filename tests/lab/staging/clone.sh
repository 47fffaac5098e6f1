#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 150 s
# limit: 1800 s
# A clone of production has a first repository of its own, but kept production's second one. Its client host has neither
# PostgreSQL nor the archiver. With the topology that init writes, Ordeal must refuse, and leave that repository as it is.
. tests/support/staging.sh "$1"

as_postgres() { staging on pg-01 runuser -u postgres -- "$@"; }
ask() { as_postgres psql -XAtq -v ON_ERROR_STOP=1 -p "$1" -c "$2"; } # PORT STATEMENT
archived() { [ "$(ask "$1" "SELECT count(*) FROM pg_ls_archive_statusdir() WHERE name ~ 'ready'")" = 0 ]; } # PORT
switch() { ask "$1" 'SELECT txid_current(), pg_switch_wal()' >/dev/null; } # PORT
contents() { find "$root/archive/production" -type f -printf '%p %s %T@\n' | sort; }
has_said() { cat "$work"/{out,err} | tr -s ' \n' ' ' | grep -F -- "$1" >/dev/null || says "$1"; } # TEXT: wherever it is wrapped

# Production is a copy on pg-01 that goes on writing.
production_writes() {
    local copy=/var/lib/postgresql/production bin
    bin=$(ask 5432 "SELECT setting FROM pg_config WHERE name = 'BINDIR'")
    ask 5432 CHECKPOINT
    as_postgres cp -a "$(ask 5432 'SHOW data_directory')" $copy
    as_postgres rm $copy/postmaster.pid
    as_postgres tee $copy/postgresql.conf >/dev/null <<END
archive_command = 'pgbackrest --no-config --stanza=main --pg1-path=$copy --repo1-path=/srv/archive/production --compress-type=lz4 archive-push %p'
archive_mode = on
listen_addresses = ''
port = 5544
END
    as_postgres "$bin/pg_ctl" -sw -D $copy -l $copy/log.txt start
    for _ in 1 2 3 4 5; do switch 5544; done
    until_ok 60 archived 5544
    as_postgres "$bin/pg_ctl" -sw -D $copy -m immediate stop
}

STAGING_SHAPE=clone staging_up
init_site
has_said 'app-01, which lacks'
expect 0 site deploy --yes
switch 5432
until_ok 90 archived 5432
production_writes

contents >"$work/before"
code=0
site run primary-kill >"$work/out" 2>"$work/err" || code=$?
contents | diff "$work/before" - || fail "the run exited with $code, and production's archive has changed"
has_said 'another cluster has written to the archive'
[ $code -eq 4 ] || fail "exit $code, not 4"
expect 4 site doctor
has_said 'another cluster has written to the archive'

# ---- a policy that lacks the listing of each repository ----
staging on pg-01 sed -i '/--repo=/d' /var/lib/ordeal/policy.yaml
expect 0 site doctor
has_said "could not check which cluster wrote the archive's WAL in repo1"
has_said 'ordeal deploy'
expect 0 site deploy --yes
has_said '"--repo='

# ---- with an archive of its own, whatever needs no restore runs ----
for host in pg-0{1,2,3}; do staging on "$host" sed -i /^repo2/d /etc/pgbackrest/pgbackrest.conf; done
expect 0 site doctor
has_said 'has list-only'
expect 4 site run restore-cluster-backup
has_said 'has list-only'
expect 0 site run primary-kill
! grep -E 'could not check which|no archive section' "$work/out" "$work/err" || fail "the archive was not checked"
contents | diff "$work/before" - || fail "production's archive has changed"
