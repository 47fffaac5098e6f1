#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 150 s
# limit: 1800 s
# `disaster` erases nothing while the members could not restore their archive, although c1 can. Once they can, it passes,
# with a tablespace and the WAL on another volume. The archiver is pgBackRest.
# In the case wal-g, the only obstacle is a missing private key.
#
# usage: tests/lab/unrestorable.sh BUILD [CASE...]
. tests/support/lab.sh "$1" "t-unrestorable-$$"
. tests/support/archive.sh
topology=$labs/$lab/topology.yaml
members='n1 n2 n3'

all_have_data() {
    for node in $members; do
        [ "$(sql "$node" 'SELECT count(*) FROM kept')" = 1000 ] || fail "$tool: $node has lost its data"
        [ -z "$(on "$node" find /var/tmp /var/lib/postgresql -name 'ordeal-archived*' -o -name 'ordeal-trial*')" ] ||
            fail "$tool: a restored copy is left on $node"
    done
}

refused() { # NAME PATTERN [TOPOLOGY]
    run 2 "$tool-$1" "${3-$topology}"
    says "last usable copy of the data, and the trial restore failed: .*$2"
    all_have_data
}

without_key_wal-g() {
    . tests/support/wal_g.sh
    prepare_wal_g n1 n2 n3 c1
    for node in $members; do put_file "$node" "${pgp#* }" <"$work/public.key"; done
    configure "$members c1" "$pgp"
    refused key 'only repeats an error'
    says 'warning: n1: the archiver reports an error'
    for node in $members; do put_file "$node" "${pgp#* }" <"$work/private.key"; done
}

without_key_pgbackrest() {
    for node in $members; do
        printf '[global:restore]\nrepo1-cipher-type=aes-256-cbc\nrepo1-cipher-pass=outdated\n' | on "$node" tee -a "$config" >/dev/null
    done
    refused key 'pgbackrest exited'
    for node in $members; do on "$node" sed -i '/global:restore/,$d' "$config"; done
}

set_restore_command() { # VALUE
    sql n1 "ALTER SYSTEM SET restore_command = $1"
    sql n1 'SELECT pg_reload_conf()' >/dev/null
}

sed 's/for: 20s/for: 2s/; s|300/s|50/s|; /^  restore:/d' scenarios/disaster.yaml >"$work/scenario.yaml"

lab_with() { # TOOL
    tool=$1
    program=$(command -v "$tool") || skip "$tool is not installed"
    sed "s#TOOL#$tool#; s#PROGRAM#$program#; s#data: 1GiB#&, wal: 1GiB#" "$work/lab.yaml" >"$work/now.yaml"
    lab_up -t "$work/now.yaml"
    config=$(sed -nE 's/^archive:.* config: ([^, ]*).*/\1/p' "$topology")
    for node in $members; do on "$node" install -d -o postgres -m 700 /var/lib/postgresql/extra; done
    sql n1 "CREATE TABLESPACE extra LOCATION '/var/lib/postgresql/extra'"
    sql n1 'CREATE TABLE kept TABLESPACE extra AS SELECT generate_series(1, 1000)'
}

passes() {
    # Only c1 has this directory, so the trial goes beside the data.
    on c1 mkdir -m 1777 /var/tmp/scratch
    sed 's#^archive: {#& scratch: /var/tmp/scratch,#' "$topology" >"$work/scratch.yaml"
    run 0 "$tool-sound" "$work/scratch.yaml"
    says 'n1 has restored the latest backup'
    all_have_data
}

after_case() { expect 0 "$ordeal" lab down --name "$lab"; }

case_wal_g() {
    lab_with wal-g
    without_key_wal-g
    passes
}

case_pgbackrest() {
    lab_with pgbackrest
    without_key_pgbackrest

    # The real restore would use the server's own command.
    set_restore_command "'false'"
    refused command 'the restored server exited during recovery'
    set_restore_command DEFAULT

    # The link to the configuration would be erased with the data.
    erased=/var/lib/postgresql/${config##*/}
    on c1 mount -t tmpfs tmpfs /var/lib/postgresql
    for node in $members c1; do on "$node" ln -s "$config" "$erased"; done
    sed "s#config: $config#config: $erased#" "$topology" >"$work/erased.yaml"
    refused config 'could not fetch backup' "$work/erased.yaml"

    for fault in node.erase 'node.power-loss --for 1s'; do
        # shellcheck disable=SC2086
        expect 4 "$ordeal" inject $fault --target role=database,mode=all -t "$(as_external)"
        says 'Give --risk-all-data'
    done

    passes
}

run_cases pgbackrest + wal-g -- "${@:2}"
