#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 700 s
# limit: 1500 s
# alone: it compares measured rates
# An archiver on slow storage, with one upload at a time and with several.
#
# usage: tests/lab/drives/parallel_archiver.sh BUILD [CASE...]
. tests/support/lab.sh "$1" "t-uploads-$$"
. tests/support/drives.sh
. tests/support/wal_g.sh

# Each connection uploads 2 MiB/s.
slow_storage() { # TOOL
    archive_lab "s/tool: auto/tool: $1/; s/, link: 25MiB//" topologies/lab-archive-s3.yaml
    state_load 6MiB/s
    settings=$(sed -n 's/^archive:.*config: \([^ ,]*\).*/\1/p' "$topology")
    local store node
    store=$(on n1 grep -oE '([0-9]+\.){3}[0-9]+:[0-9]+' "$settings")
    on a1 setsid -f python3 -c "$(<tests/support/slow_relay.py)" "${store%:*}" 9443 "${store#*:}" 2097152 &>/dev/null
    for node in $members; do on "$node" sed -i "s/$store/${store%:*}:9443/" "$settings"; done
}

configure_members() { # SED-SCRIPT
    local node
    for node in $members; do on "$node" sed -i "$1" "$settings"; done
}

case_concurrency() {
    slow_storage wal-g
    configure_members '1a WALG_UPLOAD_CONCURRENCY: 8'
    run 0 archive-rate
    local parallel
    parallel=$(archiver_rate)
    configure_members 's/CONCURRENCY: 8/CONCURRENCY: 1/'
    run 1 archive-rate
    says '^FAIL.*stated load writes 6\.0 MiB/s, so the WAL volume will fill up'
    echo "table: WAL-G stores $parallel MiB/s with 8 uploads at once, and $(archiver_rate) MiB/s with one"
}

case_asynchronous() {
    slow_storage pgbackrest
    run 1 archive-rate
    local single
    single=$(archiver_rate)
    configure_members 's#^\[global\]#&\narchive-async=y\nprocess-max=4\nspool-path=/tmp/spool#'
    run 0 archive-rate
    within 20 "four processes of pgBackRest, in MiB/s" "$(awk "BEGIN { print 4 * $single }")" "$(archiver_rate)"
}

run_cases concurrency asynchronous -- "${@:2}"
