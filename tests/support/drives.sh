# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154
# For tests of the archiver's rate and of how long the drives last; sourced after lab.sh.
. tests/support/certificate.sh
members="n1 n2 n3"

archive_lab() { # SED-SCRIPT [LAB-FILE]: and sets $own to the lab's archive_command
    sed "$1" "${2:-topologies/lab-archive.yaml}" >"$work/lab.yaml"
    lab_up -t "$work/lab.yaml"
    own=$(sql n1 'SHOW archive_command')
}

state_load() { echo "load: { wal-rate: $1, table-size: 32MiB }" >>"$topology"; }

set_everywhere() { # NAME VALUE
    local node
    for node in $members; do
        sql "$node" "ALTER SYSTEM SET $1 = \$v\$$2\$v\$"
        sql "$node" 'SELECT pg_reload_conf()' >/dev/null
    done
}

run() { # CODE SCENARIO
    rm -rf "$work/run"
    expect "$1" "$ordeal" run "$2" -t "$topology" -o "$work/run"
}

doctor() { expect "$1" "$ordeal" doctor -t "$topology" "${@:2}"; } # CODE OPTION...

figure() { python3 -c "import json, sys; j = json.load(open(sys.argv[1])); print($2)" "$1"; } # FILE EXPRESSION

archiver_rate() { # in MiB/s, of the last run
    figure "$work/run/result.json" '[c["value"] for c in j["checks"] if c["name"] == "archiver"][0]'
}

within() { # PERCENT WHAT PREDICTED SEEN
    echo "table: $2: predicted $3, seen $4"
    awk -v p="$3" -v s="$4" -v most="$1" 'BEGIN { d = 100 * (p - s) / s; exit !(d <= most && -d <= most) }' ||
        fail "$2 is off by more than $1 %"
}

waiting() { sql "$1" "SELECT count(*) FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready'"; }

after_case() {
    expect 0 "$ordeal" lab down --name "$lab"
    rm -rf "$certificate" "$work/run" # the next case would resume the one, and read the journal of the other
}
