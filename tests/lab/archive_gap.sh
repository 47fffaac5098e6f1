#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 100 s
# A segment vanishes from the archive during a profile. If a member still has it, the profile fills the gap and passes with a
# warning; if none has, it fails and names the run.
. tests/support/lab.sh "$1" "t-gap-$$"
. tests/support/archive.sh

tool=wal-g
command -v $tool >/dev/null || tool=pgbackrest
# The standbys must still have the segment when the profile ends.
sed "s#TOOL#$tool#; s#PROGRAM#$(command -v $tool)#; s/settings: {/& wal_keep_size: 512MB,/" "$work/lab.yaml" >"$work/now.yaml"
lab_up -t "$work/now.yaml"
scenario 'pause: 10s'
sed -i 's/^checks:.*/checks: { durability: {} }/; s/settle: 8s/settle: 0s/' "$work/scenario.yaml"
printf 'schema: ordeal/profile-1\ntitle: Gap\nscenarios: [scenario, scenario]\n' >"$work/profile.yaml"

archived() { find "$labs/$lab/archive" -type f -name "$1[-.]*" ! -name '*.tmp*' ! -name '*.backup*' | grep .; }
complete_segment() {
    sql n1 "SELECT pg_logical_emit_message(true, '', '')" >/dev/null
    sql n1 'SELECT pg_walfile_name(pg_switch_wal() - 1)'
}

profile_without_segment() { # CODE NAME NODE...: those members lose it, too
    local node job code=0
    "$ordeal" run "$work/profile.yaml" -t "$labs/$lab/topology.yaml" -o "$work/$2" >"$work/out" 2>"$work/err" &
    job=$!
    until_ok 120 grep -q '"step.start"' "$work/$2/01-scenario/journal.ndjson"
    segment=$(complete_segment)
    until_ok 60 archived "$(complete_segment)"
    rm "$(archived "$segment")"
    for node in "${@:3}"; do
        on "$node" rm -f "$(sql "$node" 'SHOW data_directory')/pg_wal/$segment"
    done
    wait $job || code=$?
    [ $code = "$1" ] || { cat "$work/err" "$work/out"; fail "exit $code, not $1"; }
}

profile_without_segment 0 filled n1
said "\($segment\) arose in 01-scenario;.* Ordeal filled it from pg_wal of n[23]"
archived "$segment" >/dev/null || fail "$segment is not in the archive"

profile_without_segment 1 lost n1 n2 n3
expect 1 "$ordeal" report "$work/lost"
said "\($segment\) arose in 01-scenario; no member could fill it"
