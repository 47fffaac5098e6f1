#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 150 s
# A profile takes one base backup, and ends by checking the archive over all of its runs: a gap that a member can fill is a
# warning, and any other fails the profile or the certificate, and names its run.
. tests/support/ordinary_user.sh "$1"
ordeal=$1/ordeal topology=
trap 'jobs -p | xargs -r kill -KILL; [ ! -e "$topology" ] || scripts/loopback down "$topology"; rm -rf "$work"' EXIT
topology=$(scripts/loopback up "$1")
cluster=${topology%/*}

scenario() { # NAME STEP [CHECKS]
    printf '%s\n' 'schema: ordeal/scenario-1' "title: $1" 'workload: { kind: ledger, clients: 2, rate: 50/s }' \
        'baseline: { for: 1s }' "method: [$2]" 'recovery: { settle: 0s }' "checks: { durability: {}, ${3-} }" >"$work/$1.yaml"
}
profile() { printf 'schema: ordeal/profile-1\ntitle: Test\nscenarios: [%s]\n' "$1" >"$work/profile.yaml"; }
sql() { PGPASSWORD=$(<"$cluster/password") psql -XAtq -v ON_ERROR_STOP=1 -d "$primary" "$@"; }
primary="host=$cluster/n1,$cluster/n2,$cluster/n3 port=25432 user=admin dbname=postgres target_session_attrs=read-write"
archived() { find "$cluster/archive" -type f -name "$1[-.]*" ! -name '*.tmp*' ! -name '*.backup*' | grep .; }
backups() { find "$cluster/archive" -name backup.manifest -o -name '*_backup_stop_sentinel.json' | wc -l; }
complete_segment() { sql -c "SELECT pg_logical_emit_message(true, '', '')" -c 'SELECT pg_walfile_name(pg_switch_wal() - 1)' | tail -n 1; }

# Takes a segment of that run out of the archive, and out of the pg_wal of those members.
lose_segment() { # RUN NODE...
    local node
    until_ok 120 grep -q '"step.start"' "$1/journal.ndjson"
    segment=$(complete_segment)
    until_ok 60 archived "$(complete_segment)"
    rm "$(archived "$segment")"
    for node in "${@:2}"; do
        head -c 4096 /dev/zero | dd of="$cluster/$node/data/pg_wal/$segment" bs=4096 seek=0 conv=notrunc status=none
    done
}

in_background() { # ARGUMENT...
    "$ordeal" "$@" -t "$topology" >"$work/out" 2>"$work/err" &
    job=$!
}

ends_with() { # CODE
    local code=0
    wait "$job" || code=$?
    [ $code = "$1" ] || { cat "$work/err" "$work/out"; fail "exit $code, not $1"; }
}

scenario quick '{ pause: 100ms }'
scenario long '{ pause: 8s }'
scenario checked '{ pause: 100ms }' 'archive: {}, restore: { examine: no }'
scenario kill '{ fault: process.kill, target: { role: primary, process: everything }, expect: { failover: yes } }'
certify=(certify --profile "$work/profile.yaml" --without 'swap,oom,multixact,connection-storm,node-kill,failover')

case_healthy() {
    local before
    before=$(backups)
    profile 'checked, kill, quick, checked'
    expect 0 "$ordeal" run "$work/profile.yaml" -t "$topology" -o "$work/healthy"
    said 'checked will take one base backup'
    said 'the archive has no WAL gap from 00000001.* to 00000002'
    ! grep -E 'not checked for WAL gaps|a WAL gap in' "$work/out" || fail "a healthy archive got a warning"
    [ "$(backups)" = $((before + 1)) ] || fail "$(($(backups) - before)) base backups were taken"
}

case_resumed() {
    local before
    before=$(backups)
    profile 'checked, long, checked'
    in_background "${certify[@]}" -o "$work/resumed"
    lose_segment "$work/resumed/runs/02-long" n1 n2
    kill -TERM "$job"
    ends_with 3
    [ ! -e "$cluster/pgbackrest.conf" ] || echo archive-async=y >>"$cluster/pgbackrest.conf"
    expect 0 "$ordeal" "${certify[@]}" -t "$topology" -o "$work/resumed"
    said "a WAL gap in the archive \($segment\) arose in 02-long.*Ordeal filled it from pg_wal of n3"
    archived "$segment" >/dev/null || fail "$segment is not in the archive"
    [ "$(backups)" = $((before + 1)) ] || fail "$(($(backups) - before)) base backups were taken"
    expect 0 "$ordeal" "${certify[@]}" -t "$topology" -o "$work/resumed"
    expect 0 "$ordeal" verify "$work/resumed" --ca "$cluster/pki/ca.crt"
    said "warning a WAL gap in the archive \($segment\)"
}

case_lost() {
    profile 'quick, long, quick'
    in_background "${certify[@]}" -o "$work/lost"
    lose_segment "$work/lost/runs/02-long" n1 n2 n3
    ends_with 1
    said "a WAL gap in the archive \($segment\) arose in 02-long; no member could fill it"
    ! archived "$segment" || fail "a damaged segment was archived"
    expect 1 "$ordeal" verify "$work/lost" --ca "$cluster/pki/ca.crt"
    expect 1 "$ordeal" report "$work/lost"
    said 'arose in 02-long'

    profile quick
    expect 1 "$ordeal" run "$work/profile.yaml" -t "$topology" -o "$work/earlier"
    expect 1 "$ordeal" report "$work/earlier"
    said 'arose before the first run; no member could fill it'
    profile checked
    expect 0 "$ordeal" run "$work/profile.yaml" -t "$topology" -o "$work/bypassed"
    said 'only the base backups after it can be restored'
}

run_cases healthy resumed lost -- "${@:2}"
