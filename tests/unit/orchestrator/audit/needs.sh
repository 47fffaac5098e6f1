#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 70 s
# Takes away each need of a check in turn: doctor names it, and it stops only the scenarios that have it.
. tests/support/loopback_cluster.sh "$@"

# ---- each of a member and the restoring node has its own view of PostgreSQL's files and the locales ----
on_app() { nsenter -t "$(pgrep -of -- '--node app')" -m --wd="$work" "$@"; }
on_db1() { nsenter -t "$(head -1 volume/db1/data/postmaster.pid)" -m --wd="$work" "$@"; }
on_db2() { nsenter -t "$(head -1 volume/db2/data/postmaster.pid)" -m --wd="$work" "$@"; }
lib=$(pg_config --pkglibdir)
mkdir no-contrib locales empty
cp "$lib/plpgsql.so" "$lib/libpqwalreceiver.so" no-contrib

install -d -o postgres volume/{repo,lock,scratch}
printf '%s\n' '[global]' "repo1-path=$work/volume/repo" "lock-path=$work/volume/lock" compress-type=lz4 start-fast=y \
    log-level-file=off '[main]' "pg1-path=$work/node/data" "pg1-socket-path=$work/volume/lock" >pgbackrest.conf
pgbackrest=("$(command -v pgbackrest)" "--config=$work/pgbackrest.conf" --stanza=main)
sql "ALTER SYSTEM SET archive_command = '${pgbackrest[*]} archive-push %p'" 'CREATE ROLE copier LOGIN REPLICATION'
echo 'local all all trust' >>volume/db1/data/pg_hba.conf
on_node db1 "${as_postgres[@]}" "$bin/pg_ctl" -sw -D "$work/node/data" -l "$work/node/log" restart \
    -o "-c listen_addresses=127.0.0.11 -k $work/volume/lock -c archive_mode=on"
grep archive_command volume/db1/data/postgresql.auto.conf >>volume/db2/data/postgresql.auto.conf
on_node db2 "${as_postgres[@]}" "$bin/pg_ctl" -sw -D "$work/node/data" -l "$work/node/log" restart \
    -o "-c listen_addresses=127.0.0.12 -c unix_socket_directories= -c archive_mode=on"
on_node db1 "${as_postgres[@]}" "${pgbackrest[@]}" stanza-create
sql 'CREATE TABLE wait_for_the_standby ()'
sed -i "/^  workload:/a\\  replication: { user: copier, password-file: $work/password }" topology.yaml
sed -i 's/durability: quorum/durability: local/' topology.yaml
echo "archive: { tool: pgbackrest, program: ${pgbackrest[0]}, config: $work/pgbackrest.conf," \
    "files: $work/volume/repo, scratch: $work/volume/scratch }" >>topology.yaml

for check in durability integrity restore admin-access; do
    printf '%s\n' 'schema: ordeal/scenario-1' 'title: Wait' 'workload: { kind: ledger, clients: 1, rate: 20/s }' \
        'baseline: { for: 2s }' 'method: [{ name: wait, pause: 2s }]' "checks: { $check: {} }" >"$check.yaml"
done

doctor_names() { # RULES TEXT
    ordeal_gives "${doctor_code-0}" "$2" doctor -t topology.yaml
    [ "$(sed -n 's/^Missing for some scenarios: //p' out)" = "$1" ] || { cat out; echo "expected: $1"; exit 1; }
}
stops() { # SCENARIO RULE TEXT; `out` then has the output of doctor
    rm -rf run
    ordeal_gives 4 "$3" run "$1.yaml" -t topology.yaml -o run
    doctor_names "$2" "$3"
    output_has 'stops: scenarios with the check'
}
follow_advice() { # PROGRAM
    on_app sh -ec "$(tr -s ' \n' ' ' <out | grep -o "\`$1 [^\`]*" | tr -d '`')"
}
doctor_names '' ''

# ---- the restoring node's programs ----
on_app mount --bind empty "$bin"
stops restore restore-programs "it lacks $bin/postgres"
output_has 'install -y --reinstall postgresql-'
on_app umount "$bin"

install <(printf '%s\n' '#!/bin/sh' 'echo "postgres (PostgreSQL) 12.1"') older
on_app mount --bind older "$bin/postgres"
stops restore restore-programs 'has version 12'
on_app umount "$bin/postgres"

on_app mount --bind /dev/null "${pgbackrest[0]}"
stops restore backup-list 'could not query the archiver'
on_app umount "${pgbackrest[0]}"

sed -i.before 's/^archive: {/& restore-libraries: [plpgsql, absent],/' topology.yaml
stops restore restore-programs 'lacks absent of archive.restore-libraries'
mv topology.yaml.before topology.yaml

on_app mount --bind no-contrib "$lib"
doctor_names restore-amcheck 'limits: scenarios with the check restore'
on_app umount "$lib"

# ---- its space ----
on_app mount -t tmpfs -o size=20m tmpfs "$work/volume/scratch"
stops restore scratch-space 'which has 20 MiB free'
on_app umount "$work/volume/scratch"
rmdir volume/scratch
stops restore scratch-space 'could not read the free space'
follow_advice mkdir

# ---- amcheck on a standby ----
on_db2 mount --bind no-contrib "$lib"
stops integrity amcheck 'db2: PostgreSQL lacks the module amcheck'
on_db2 umount "$lib"

# ---- ICU: no package is built without it, so a script has the message of such a build ----
sql "CREATE DATABASE shop TEMPLATE template0 ENCODING UTF8 LOCALE_PROVIDER icu ICU_LOCALE 'de'"
doctor_names '' ''
install <(printf '%s\n' '#!/bin/sh' "echo '$("$bin/postgres" -V)' # ICU is not supported in this build") no-icu
on_app mount --bind no-icu "$bin/postgres"
doctor_names restore-other-locale 'lacks ICU, which database shop uses'
on_app umount "$bin/postgres"

# ---- a locale of the C library ----
cp -a /usr/lib/locale/. locales
cp -a locales app-locales
on_app mount --bind app-locales /usr/lib/locale
on_db1 mount --bind locales /usr/lib/locale
on_db2 mount --bind locales /usr/lib/locale
on_db1 localedef --no-archive -i en_NZ -f UTF-8 en_NZ.UTF-8
sql 'DROP DATABASE app' "CREATE DATABASE app OWNER load TEMPLATE template0 ENCODING UTF8 LOCALE 'en_NZ.UTF-8'"
on_app mount --bind empty /usr/share/i18n
stops restore restore-locale 'lacks the locale en_NZ.UTF-8, which database app uses'
output_has 'apt-get install -y locales'
on_app umount /usr/share/i18n
follow_advice localedef
doctor_names '' ''
ordeal_gives 0 '' run restore.yaml -t topology.yaml -o restored

# ---- the replication login ----
sed -i '1i host replication copier all reject' volume/db1/data/pg_hba.conf
sql 'SELECT pg_reload_conf()'
doctor_code=4 stops admin-access replication-login 'Run `ordeal deploy'
output_has 'db2 cannot log in to it for replication' # which is the error

# ---- a profile reports all before its first scenario, in one session, and runs the rest ----
on_app umount --lazy /usr/lib/locale
on_app mount --bind no-contrib "$lib"
on_db2 mount --bind no-contrib "$lib"
printf '%s\n' 'schema: ordeal/profile-1' 'title: All' 'optional: [restore]' \
    'scenarios: [./integrity.yaml, ./restore.yaml, ./admin-access.yaml, ./durability.yaml]' >all.yaml
sessions() { grep -c 'opened a session' app.log; }
before=$(sessions)
ordeal_gives 4 '' run all.yaml -t topology.yaml -o all
[ $(($(sessions) - before)) -eq 5 ] || { cat app.log; echo 'expected a session for the preview and each run'; exit 1; }
sed -i '/^== 1/,$d' out
for text in 'stops: integrity' 'stops: restore' 'limits: restore' 'stops: admin-access'; do output_has "$text"; done
ordeal_gives 0 '' report all/04-durability
ordeal_gives 4 '' report all/02-restore

sed -i 1d volume/db1/data/pg_hba.conf # a member that rejects replication would fail the certificate
sql 'SELECT pg_reload_conf()'
ordeal_gives 2 'cannot run restore: app: the restoring node lacks the locale' certify -t topology.yaml --profile all.yaml -o certified
output_has 'limits: restore'
ordeal_gives 0 '' report certified/runs/04-durability
