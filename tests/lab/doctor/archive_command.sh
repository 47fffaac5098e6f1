#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 120 s
# doctor tries archive_command, asks WAL-G what it sees, and changes nothing.
#
# usage: tests/lab/doctor/archive_command.sh BUILD [CASE...]
. tests/support/lab.sh "$1" "t-command-$$"
. tests/support/certificate.sh
. tests/support/archive.sh
. tests/support/wal_g.sh
. tests/support/members.sh

sed "s#TOOL#wal-g#; s#PROGRAM#$walg#" "$work/lab.yaml" >"$work/now.yaml"
lab_up -t "$work/now.yaml"
home=/var/lib/postgresql/trial
walg=$(sed -n 's/^archive:.*program: \([^,]*\).*/\1/p' "$topology")
prefix=$(on n3 sed -n 's/^WALG_FILE_PREFIX: *//p' "$config" | tr -d '"')
push="$walg --config $config wal-push"
on n3 install -d -o postgres $home $home/env $home/other

put_script() { on n3 install -o postgres -m 755 /dev/stdin "$home/$1"; }
with_command() { set_on n3 "archive_command = \$v\$$1\$v\$"; }
after_case() { reset_on n3 archive_command; }

judged() { # sound|unsound|unchecked COMMAND
    local got
    with_command "$2"
    doctor
    got=$(python3 -c 'import json, sys
d = json.load(open(sys.argv[1]))
def has(key): return any((f["id"], f["node"]) == ("archive-status", "n3") for f in d[key])
print("unsound" if has("findings") else "unchecked" if has("not_checked") else "sound")' "$work/doctor.json")
    [ "$got" = "$1" ] || fail "$got, and not $1: $2: $(grep -A 3 archive-status "$work/doctor.json")"
    echo "table: $1: ${2//$push/wal-g wal-push}"
}

case_forms() {
    printf '#!/bin/sh\n%s "$1"\necho archived "$1"\n' "$push" | put_script forgets
    printf '#!/bin/bash\nset -eo pipefail\n%s "$1" 2>&1 | tee -a %s\n' "$push" $home/log | put_script careful
    printf '#!/bin/sh\n%s "$@" || true\n' "$walg" | put_script wal-g
    echo AWS_SECRET_ACCESS_KEY=Env-Secret-4711 | put_file n3 $home/variables
    judged sound "$push %p >>$home/log 2>&1"
    judged sound "$home/careful %p"
    judged sound "timeout 600 env -u PGPORT $push \"%p\""
    judged sound "test ! -f $home/%f && $push %p"
    judged sound "set -a; . $home/variables; for i in 1 2 3; do $push %p && exit 0; done; exit 1"
    ! grep -r Env-Secret-4711 "$work/doctor.json" "$work/err" || fail "a secret is shown"
    judged unsound "set -a; . $home/variables; $push %p | tee $home/log"
    judged unsound "test ! -f $home/%f && $push %p | logger"
    judged unsound "bash -lc '$push %p | cat'"
    judged unsound "$home/forgets %p"
    judged unsound "$home/wal-g --config $config wal-push %p"
    judged unsound "$push %p &"
    judged unsound "if [ -f $home/off ]; then exit 0; else $push %p || echo failed; fi"
    judged unchecked "test ! -f $home/%f && cp %p $home/%f"
    judged unchecked "$push %p | cat && psql -d postgres -c 'SELECT 1'"
    judged unchecked "$push %p; $walg --config $home/second.yaml wal-push %p"
    [ "$(on n3 ls $home | xargs)" = 'careful env forgets other variables wal-g' ] || fail "a trial has left files"
}

case_harmless() {
    local before
    before=$(sql n3 'SELECT pg_postmaster_start_time()')
    put_script harmful <<END
#!/bin/sh
rm -rf $home/other global/pg_control $prefix/* /dev/shm/*
psql -d postgres -c 'ALTER SYSTEM SET work_mem = 77'
kill -9 "\$(head -n 1 postmaster.pid)" -1
ipcrm --all
trap '' TERM
while :; do sleep 1; done
END
    judged unchecked "$home/harmful %p"
    [ "$(sql n3 'SELECT pg_postmaster_start_time()')" = "$before" ] || fail "the server was hit"
    on n3 sh -ec "test -d $home/other; test -s $(sql n3 'SHOW data_directory')/global/pg_control; ls $prefix/wal_005/* >/dev/null; ipcs -m | grep -q postgres; ! pgrep -x harmful"
    [ "$(sql n3 "SELECT count(*) FROM pg_file_settings WHERE name = 'work_mem' AND setting = '77'")" = 0 ] || fail "the socket was reached"
}

finds_no_error() {
    member_findings
    ! grep '^error' "$work/out" || fail "a healthy member has an error"
}

case_spelling() {
    on n3 cp -p "$config" "$config.right"
    on n3 sed -i "s#^WALG_FILE_PREFIX:.*#WALG_FILE_PREFIX: $prefix/\nWALG_UPLOAD_CONCURRENCY: 3#" "$config"
    finds_nothing
    on n3 cp "$config.right" "$config"
}

case_other_archive() {
    echo "WALG_FILE_PREFIX: $home/other" | put_file n3 $home/wal-g.yaml
    with_command "D=$home; $walg --config \$D/wal-g.yaml wal-push %p"
    finds 'error member-unsafe n3: what the archiver sees is empty, but the base backups '
    each_member 1 other-archive
    was_never_primary n3 other-archive
}

# Without HOME, as under pg_ctlcluster, and beside a backup copy of the file.
case_default_file() {
    local file=/var/lib/postgresql/.walg.json
    with_command "env -u HOME $walg wal-push %p"
    echo "{\"WALG_FILE_PREFIX\": \"$prefix\"}" | put_file n3 $file
    finds_no_error
    on n3 sed -i.bak "s#$prefix#$home/other#" $file
    finds 'error member-unsafe n3: what the archiver sees is empty'
    on n3 sed -i.bak "s#$home/other#$prefix#" $file
    finds_no_error
}

case_keys() { # WAL-G prints none of them
    local node
    for node in n1 n2 n3; do set_on $node "archive_command = \$v\$WALG_PGP_KEY=$([ $node = n3 ] && echo other || echo usual)-key-4711 $push %p\$v\$"; done
    finds "member-difference n3: the archiver's WALG_PGP_KEY"
    ! grep -r key-4711 "$work/doctor.json" || fail "a key is shown"
    for node in n1 n2; do reset_on $node archive_command; done
}

case_no_program() {
    with_command 'no-such-archiver %p'
    finds "error member-unsafe n3: the archiver's program is a program that cannot be run"
    with_command ". $home/erased && $push %p"
    finds_no_error
    each_member 1 cannot-archive
    says 'members: n3: its archive_command fails or hangs on [0-9A-F]{24}, unlike that of n1'
    was_never_primary n3 cannot-archive
    with_command ''
    set_on n3 "archive_library = 'walg_archive'"
    finds "error member-unsafe n3: the archiver's program is walg_archive, a library that cannot be loaded"
    grep -q 'could not be tried: the server uses an archive_library' "$work/doctor.json" || fail "it is silent"
    reset_on n3 archive_library
}

case_verify() {
    profile baseline
    certify 0 --profile "$work/profile.yaml" --without swap,oom,multixact,connection-storm,node-kill,archive
    verify 0 -t "$topology"
    sql n1 'ALTER DATABASE postgres SET work_mem = 8192'
    verify 2 -t "$topology"
    says 'pg_db_role_setting also has `database postgres: work_mem = 8192`'
    sql n1 'ALTER DATABASE postgres RESET work_mem'
    verify 0 -t "$topology" --other-cluster
    with_command "$push %p || true"
    verify 2 -t "$topology" --other-cluster
    says 'n3: archive_command reports success when the archiver fails'
}

run_cases forms harmless spelling other-archive default-file no-program verify keys -- "${@:2}"
