#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 75 s
# The lab shares its archive with a copy on c1, which stands for production. First the lab is a promoted clone whose original goes
# on archiving; then the copy is 25 segments ahead on the same timeline. Ordeal must refuse, and leave the archive as it is.
#
# usage: tests/lab/foreign_archive.sh BUILD [CASE...]
. tests/support/lab.sh "$1" "t-foreign-$$"
. tests/support/archive.sh

topology=$work/topology.yaml
as_postgres() { on c1 runuser -u postgres -- "$@"; }
production() { as_postgres psql -XAtq -v ON_ERROR_STOP=1 -h /tmp -U ordeal_admin -d postgres "$@"; }
primary() { for node in n1 n2 n3; do [ "$(sql $node 'SELECT pg_is_in_recovery()')" = t ] || echo $node; done; }
archived() { [ "$("$@" "SELECT count(*) FROM pg_ls_archive_statusdir() WHERE name ~ 'ready'")" = 0 ]; } # CLIENT...
contents() { find "$labs/$lab/archive" -type f -printf '%p %s %T@\n' | sort; }

copy_lab() {
    copy=$(as_postgres mktemp -d /var/tmp/production.XXXXXX)
    on "$(primary)" "$bin/pg_basebackup" -U ordeal_admin -D - -F tar -X fetch -c fast | as_postgres tar -x -C "$copy"
    echo 'local all all trust' | as_postgres tee "$copy/pg_hba.conf" >/dev/null
    # pgBackRest refuses the segments that the lab has archived since the copy.
    as_postgres tee "$copy"/postgresql{,.auto}.conf >/dev/null <<END
archive_command = 'PGBACKREST_PG1_PATH=$copy $(sql n1 'SHOW archive_command' | sed "s/'/''/g") || true'
listen_addresses = ''
unix_socket_directories = '/tmp'
archive_mode = on
shared_buffers = 16MB
fsync = off
END
}

production_writes() { # SEGMENTS
    as_postgres "$bin/pg_ctl" -D "$copy" -s -w -l /tmp/production.log start || fail "$(on c1 cat /tmp/production.log)"
    seq -f 'SELECT txid_current(), %g; SELECT pg_switch_wal();' "$1" | production -f - >/dev/null
    until_ok 120 archived production -c
    as_postgres "$bin/pg_ctl" -D "$copy" -s -w -m immediate stop
}

refused() { # NAME PATTERN
    until_ok 60 archived sql "$(primary)"
    contents >"$work/before"
    expect 4 "$ordeal" doctor -t "$topology"
    says "$2"
    sed -nE 's/.*([0-9-]{10}T[0-9:]{8}Z)`.*/\1/p' "$work/out" >"$work/suggested"
    run 4 "$tool-$1" "$topology"
    says "$2"
    expect 4 "$ordeal" run "$work/failover.yaml" -t "$topology" -o "$work/$tool-$1-failover"
    says "$2"
    expect 4 "$ordeal" inject archive.object --target c1 --with object=segment --with kind=cut --for 1s -t "$topology"
    says "$2"
    contents | diff "$work/before" - || fail "$tool, $1: the archive has changed"
}

accept_until() { sed "s/^archive: {/& accept-until: $1,/" "$labs/$lab/topology.yaml" >"$topology"; } # TIME

accepted() {
    expect 0 "$ordeal" doctor --json -t "$topology"
    ! grep -E 'foreign-archive|archive-origin' "$work/out" || fail "$tool: the archive was not checked"
}

scenario "$kill"
sed 's/^checks:.*/checks: { durability: {} }/; s/settle: 8s/settle: 3s/' "$work/scenario.yaml" >"$work/failover.yaml"

case_shared() { # TOOL
    tool=$1
    program=$(command -v "$tool") || {
        echo "not run: WAL-G itself: it is not installed"
        install -D -m 755 tests/doubles/wal-g "${program:=$work/double-bin/wal-g}"
    }
    sed "s#TOOL#$tool#; s#PROGRAM#$program#; s/settings: {/& archive_timeout: 0,/; /name: c1/s/320MiB/2GiB/" "$work/lab.yaml" >"$work/now.yaml"
    lab_up -t "$work/now.yaml"
    cp "$labs/$lab/topology.yaml" "$topology"
    bin=$(sed -n 's/^  bin: //p' "$topology")
    sql n1 'CREATE TABLE kept AS SELECT 42 AS n'

    copy_lab
    expect 0 "$ordeal" run "$work/failover.yaml" -t "$topology" -o "$work/$tool-own"
    accepted
    production_writes 5
    refused promoted 'when no member was on timeline 1'
    if [ -s "$work/suggested" ]; then # on a slow host the case is certain by now
        accept_until "$(<"$work/suggested")"
        accepted
    fi

    copy_lab
    production_writes 25
    accept_until "$(date -u +%FT%TZ)"
    refused ahead "lies beyond the primary's position"
    for node in n1 n2 n3; do [ "$(sql $node 'TABLE kept')" = 42 ] || fail "$node has lost its data"; done
    expect 0 "$ordeal" plan "$work/scenario.yaml" -t "$topology"
    says "archive +$tool.* /mnt"
    expect 0 "$ordeal" lab down --name "$lab"
}

run_cases shared:wal-g + shared:pgbackrest -- "${@:2}"
