#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 400 s
# limit: 1800 s
# The checks archive and restore on ways to run the real WAL-G, in a lab whose pg_wal is a symbolic link.
#
# usage: [STORAGE=s3] tests/lab/wal-g/setups.sh BUILD [CASE...]
. tests/support/lab.sh "$1" "t-walg-$$"
. tests/support/wal_g.sh
. tests/support/archive.sh

all='n1 n2 n3 c1'
call="/run/ordeal/archiver/wal-g --config $config"
through='.read through the archiver.'
odd='case %f in *[13579BDF])'

set_command() { # COMMAND
    sql n1 "ALTER SYSTEM SET archive_command = \$\$$1\$\$"
    sql n1 'SELECT pg_reload_conf()' >/dev/null
}
# WAL-G would also upload the next segments, and skip them when it is called for them.
archive_with() { set_command "export WALG_UPLOAD_CONCURRENCY=1; $1"; }
passes() { # NAME [TEXT AFTER "intact"]
    run 0 "$1" "$work/topology.yaml"
    reported "$work/$1" "files since .* are archived and intact${2:+ $2}(;|\$)"
    reported "$work/$1" '^  restore +pass'
    [ -z "$(for node in $all; do on "$node" find /var/tmp -maxdepth 1 -name 'ordeal-*'; done)" ] ||
        fail "$1: a scratch directory is left"
}
fails() { # NAME TEXT
    run 1 "$1" "$work/topology.yaml"
    reported "$work/$1" "^  archive +fail .*$2"
}
needs() { is_built_with "$1" || { echo "not run: this WAL-G was built without $2" && false; }; }
compressed() { # METHOD: one that Ordeal unpacks itself
    configure "$all" "WALG_COMPRESSION_METHOD: $1"
    passes "$1"
}

case_zstd() { compressed zstd; }
case_brotli() { ! needs WALG_COMPRESSION_METHOD=brotli brotli || compressed brotli; }
case_mixed() {
    archive_with "$odd export WALG_COMPRESSION_METHOD=lzma;; esac; $call wal-push %p"
    passes mixed "$through"
}
case_twice() {
    archive_with "WALG_COMPRESSION_METHOD=zstd $call wal-push %p && $call wal-push %p"
    passes twice
}
case_pgp() { # only the node that restores can decrypt
    for node in n1 n2 n3; do put_file $node /var/lib/ordeal/public.key <"$work/public.key"; done
    configure 'n1 n2 n3' 'WALG_PGP_KEY_PATH: /var/lib/ordeal/public.key'
    configure c1 "$pgp"
    passes pgp "$through"
}
case_brotli_pgp() {
    needs WALG_COMPRESSION_METHOD=brotli brotli || return 0
    configure "$all" "$pgp" 'WALG_COMPRESSION_METHOD: brotli'
    passes brotli_pgp "$through"
}
case_slow_share() { # the file is there before it is complete
    archive_with "printf '\\004\\042\\115\\030' >/mnt/wal_005/%f.lz4; sleep 5; $call wal-push %p"
    sed -i 's/at: end/at: method/' "$work/scenario.yaml" # its end is older than the run
    passes slow_share
}
case_delta() {
    configure "$all" 'WALG_DELTA_MAX_STEPS: 3' 'WALG_USE_WAL_DELTA: true' 'WALG_UPLOAD_WAL_METADATA: INDIVIDUAL'
    on n1 runuser -u postgres -- $call backup-push --full $pg_data 2>"$work/err"
    passes delta
    on c1 runuser -u postgres -- $call backup-list 2>&1 | grep -q _D_ || fail "no delta backup was taken"
}
case_tablespace() { # with limits that WAL-G's sessions must not get; c1 has no such location
    for node in n1 n2 n3; do on $node install -d -o postgres -m 700 /srv/extra; done
    sql n1 "CREATE TABLESPACE extra LOCATION '/srv/extra'"
    sql n1 'CREATE TABLE far TABLESPACE extra AS SELECT generate_series(1, 1000) AS n'
    configure "$all" 'WALG_DELTA_MAX_STEPS: 3'
    on n1 runuser -u postgres -- $call backup-push --full $pg_data 2>"$work/err"
    sql n1 'ALTER ROLE ALL SET idle_session_timeout = 500'
    passes tablespace
    sql n1 'ALTER ROLE ALL RESET idle_session_timeout'
    sql n1 'DROP TABLE far'
    sql n1 'DROP TABLESPACE extra'
}
case_failover_storage() {
    on n1 install -d -o postgres /mnt/second
    configure "$all" 'WALG_FAILOVER_STORAGES: { second: { WALG_FILE_PREFIX: /mnt/second } }'
    archive_with "to=default; $odd to=second;; esac; $call wal-push --target-storage \$to %p"
    passes failover_storage "$through"
}
case_prefix() { # what the lab has archived so far stands for another cluster's archive
    configure "$all" 'walg_storage_prefix: ours # of this cluster'
    if [ "${STORAGE-}" = s3 ]; then
        passes prefix
        expect 0 "${spoil[@]}" -t "$work/topology.yaml"
        return
    fi
    passes prefix "$through"
    ! "${spoil[@]}" -t "$work/topology.yaml" >"$work/out" 2>"$work/err" || fail "another archive was damaged"
    says "could not confirm that wal_005/.* is in this cluster's archive"
    sed 's#files: \("\?\)/mnt#&/ours#' "$work/topology.yaml" >"$work/ours.yaml"
    expect 0 "${spoil[@]}" -t "$work/ours.yaml"
}
case_damaged() { # encryption hides no damage
    configure "$all" "$pgp"
    archive_with "$call wal-push %p && $odd truncate -s 700 /mnt/wal_005/%f.lz4;; esac"
    fails damaged 'is damaged'
}
case_missing() {
    configure "$all" "$pgp"
    archive_with "$odd exit 0;; esac; $call wal-push %p"
    fails missing 'is missing'
}

cases=(zstd brotli mixed twice pgp brotli-pgp delta tablespace prefix)
sed "s#TOOL#wal-g#; s#PROGRAM#$walg#; s#data: 1GiB#data: 512MiB, wal: 768MiB#" "$work/lab.yaml" >"$work/now.yaml"
if [ "${STORAGE-}" = s3 ]; then
    sed -i 's/^\(archive: .*\) }/\1, storage: s3 }/; s/^  - { name: p1/  - { name: a1, zone: d, roles: [archive], volumes: { system: 1GiB } }\n&/' "$work/now.yaml"
    all+=' a1'
else
    cases+=(slow-share failover-storage damaged missing)
fi
lab_up -t "$work/now.yaml"
on n1 test -L $pg_data/pg_wal
sed 's/^archive: {/& restore-within: 60s,/' "$labs/$lab/topology.yaml" >"$work/topology.yaml"
spoil=("$ordeal" inject archive.object --target c1 --with object=segment --with kind=cut --for 1s)
prepare_wal_g $all

reset_setup() {
    scenario "name: pause, fault: process.freeze, target: { node: n3, process: postmaster }, for: 1s"
    sed -i 's/settle: 8s/settle: 1s/; s/ backup: {},//' "$work/scenario.yaml"
    configure "$all"
    set_command "$call wal-push %p"
}
after_case() { reset_setup; }

reset_setup
run_cases "${cases[@]}" -- "${@:2}"
