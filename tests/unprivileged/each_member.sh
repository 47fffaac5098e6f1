#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 200 s
# each-member with a member that cannot archive. Agents without root try no archive_command in a sandbox, so only
# the scenario can find it. It leaves the first primary in office, and no gap in the archive.
. tests/support/ordinary_user.sh "$1"
ordeal=$1/ordeal topology=
trap '[ ! -e "$topology" ] || scripts/loopback down "$topology"; rm -rf "$work"' EXIT
topology=$(scripts/loopback up "$1")
cluster=${topology%/*}

sql() { PGPASSWORD=$(<"$cluster/password") psql -XAtq -v ON_ERROR_STOP=1 -h "$cluster/$1" -p 25432 -U admin postgres "${@:2}"; }
position() { echo $((16#${1:8:8} * 256 + 16#${1:16:8})); }

each_member() { # RUN COMMAND: of n3
    local first last name
    sql n3 -c "ALTER SYSTEM SET archive_command = '$2'" -c 'SELECT pg_reload_conf()' >/dev/null
    expect 1 "$ordeal" run each-member -t "$topology" -o "$work/$1"
    [ "$(sql n1 -c 'SELECT pg_is_in_recovery()')" = f ] || fail "n1 is not the primary again"
    find "$cluster/archive" -type f -printf '%f\n' >"$work/files"
    grep -vE 'partial|backup' "$work/files" | grep -oE '^[0-9A-F]{24}' | while read -r name; do position "$name"; done |
        sort -nu >"$work/positions"
    first=$(head -1 "$work/positions") last=$(tail -1 "$work/positions")
    seq "$first" "$last" | diff - "$work/positions" || fail "the archive lacks segments: $(cat "$work/out")"
    for name in "$cluster"/n1/data/pg_wal/*.history; do
        grep -q "^${name##*/}" "$work/files" || fail "the archive lacks ${name##*/}"
    done
}

each_member fails 'false'
said 'n3: its archive_command fails or hangs on [0-9A-F]{24}, unlike that of n1'
! grep -q 'n2: its archive_command' "$work/out" || fail "n2 can archive"

each_member drops 'test -f %p'
said 'with n3 as the primary, [0-9A-F]{24} counts as archived'
