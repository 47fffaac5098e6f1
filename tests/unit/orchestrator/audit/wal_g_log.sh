#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 60 s
# Wherever WAL-G is told to log, its settings are compared and its backups are listed. A certificate
# says which WAL-G Ordeal was not tested with.
command -v wal-g >/dev/null || { echo 'not run: wal-g is not installed'; exit 0; }
[ -z "${LOOPBACK_WORK-}" ] || install "$(command -v wal-g)" "$LOOPBACK_WORK/bin/wal-g"
. tests/support/loopback_cluster.sh "$@"

wal_g=$programs/wal-g store=$work/volume/store config=$work/node/wal-g.yaml
lacks() { ! grep -E "$1" out || fail "the output has: $1"; }
doctor() { "$programs/ordeal" doctor -t topology.yaml --json >out 2>&1 || true; }

configure() { # LINE
    local host
    for host in db1 db2 app; do printf '%s\n' "WALG_FILE_PREFIX: $store" "$1" >"volume/$host/wal-g.yaml"; done
}

archive_with() { # COMMAND
    local host
    for host in db1 db2; do
        "$bin/psql" -qX -h $host.test -U postgres -c "ALTER SYSTEM SET archive_command = '$1 wal-push %p'" \
            -c 'SELECT pg_reload_conf()' >/dev/null
    done
}

section() { # KEYS
    sed -i '/^archive:/d' topology.yaml
    echo "archive: { tool: wal-g, program: $wal_g, config: $config, files: $store, scratch: $work/node$1 }" >>topology.yaml
}

compares_and_lists() {
    doctor
    output_has "the archiver's WALG_PGP_KEY is [hidden], but not set on db1"
    lacks 'settings could not be read|"id": "(backup-list|no-backup)"'
}

install -d -o postgres "$store"
configure ''
for host in db1 db2; do
    echo 'archive_mode = on' >>volume/$host/data/postgresql.conf
    on_node $host "${as_postgres[@]}" "$bin/pg_ctl" -sw -D "$work/node/data" stop
done
start_server db1 127.0.0.11
# Only the standby has a key.
WALG_PGP_KEY=only-here start_server db2 127.0.0.12
archive_with "$wal_g --config $config"
on_node db1 "${as_postgres[@]}" env PGHOST=db1.test PGUSER=postgres "$wal_g" --config "$config" backup-push "$work/node/data" 2>backup.log
section ''
compares_and_lists
lacks 'is newer than'

for destination in stdout "$work/node/wal-g.log"; do
    configure "WALG_LOG_DESTINATION: $destination"
    compares_and_lists
done
configure ''
archive_with "env WALG_LOG_DESTINATION=$work/node/wal-g.log $wal_g --config $config"
section ', prefix: [env, WALG_LOG_DESTINATION=stdout]'
compares_and_lists
ordeal_gives 0 '' inject archive.object --target app --with object=segment --with kind=missing --for 1s -t topology.yaml
archive_with "$wal_g --config $config --walg-log-destination $work/node/wal-g.log"
compares_and_lists

# A program that prints no settings.
install /bin/true "$wal_g-silent"
archive_with "$wal_g-silent"
doctor
output_has "the archiver's settings could not be read on db2"

# The same WAL-G with another number.
version=$("$wal_g" --version | grep -o 'v[0-9]\.[0-9.]*' | head -1)
LC_ALL=C sed "s/${version//./\\.}/v9${version:2}/g" "$wal_g" | install /dev/stdin "$wal_g-next"
archive_with "$wal_g-next --config $config"
note="WAL-G 9${version:2} is newer than"
ordeal_gives 0 "$note" doctor -t topology.yaml --verbose
printf 'schema: ordeal/profile-1\ntitle: No fault\nscenarios: [wait.yaml]\n' >profile.yaml
printf '%s\n' 'schema: ordeal/scenario-1' 'title: Wait' 'workload: { kind: ledger, clients: 1, rate: 20/s }' \
    'baseline: { for: 2s }' 'method: [{ name: wait, pause: 1s }]' 'checks: { durability: {} }' >wait.yaml
# It is incomplete, since the profile has no stress.
ordeal_gives 2 '' certify --profile profile.yaml -t topology.yaml -o certificate
python3 -c 'import json, sys
c = json.load(open("certificate/certificate.json"))
sys.exit(sum(sys.argv[1] in note for note in c["notes"]) != 1 or sys.argv[1] in str(c["warnings"]))' "$note" ||
    fail "the certificate lacks the note: $note"
grep -qF "$note" certificate/certificate.html
