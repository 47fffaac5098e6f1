#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 600 s
# limit: 2400 s
# alone: it compares the archiver's rate in one run with that in a later one
# The three times of `doctor` and the certificate, against what happens on a lab.
#
# usage: tests/lab/drives/wal_times.sh BUILD [CASE...]
. tests/support/lab.sh "$1" "t-wal-times-$$"
. tests/support/drives.sh

# An application that writes 8 MiB of WAL a second on the primary, and does not wait for a standby.
write_wal() { # NODE
    on "$1" setsid -f psql -XU ordeal_admin -d postgres -c "SET synchronous_commit = local" -c "DO \$\$
        DECLARE begun timestamptz := clock_timestamp(); start pg_lsn := pg_current_wal_insert_lsn();
        BEGIN LOOP
            PERFORM pg_logical_emit_message(true, 'test', repeat('x', 1 << 19)); COMMIT;
            PERFORM pg_sleep((pg_current_wal_insert_lsn() - start) / 2 ^ 23 -
                             extract(epoch FROM clock_timestamp() - begun));
        END LOOP; END \$\$" &>/dev/null
}

predicted() { # KEY [MEMBER]: according to doctor
    "$ordeal" doctor -t "$topology" --json >"$work/doctor.json" || true
    figure "$work/doctor.json" "j['wal_times']['$1']${2-['seconds']}"
}

seconds_until() { # LIMIT COMMAND...
    local began=$EPOCHREALTIME
    until_ok "$@" >&2
    awk "BEGIN { printf \"%.1f\", $EPOCHREALTIME - $began }"
}

is_true() { sleep 0.2 && [ "$(sql "$1" "SELECT $2")" = t ]; } # NODE EXPRESSION
is_down() { sleep 0.2 && ! sql "$1" 'SELECT 1'; }

case_volume_full() {
    archive_lab 's/data: 2GiB/data: 768MiB/'
    write_wal n1
    sleep 30
    within 20 "the measured WAL rate" "$(predicted wal_bytes_per_second '')" $((8 << 20))
    state_load 8MiB/s
    sed -i 's/^promise: {/& archive-outage: 1m,/' "$topology"
    doctor 0
    sed -i 's/archive-outage: 1m/archive-outage: 2m/' "$topology"
    doctor 4
    says 'promise.archive-outage is 2m, but the WAL volume is full'
    local time
    time=$(predicted volume_full)
    set_everywhere archive_command false
    within 20 "seconds until the volume is full" "$time" "$(seconds_until 200 is_down n1)"
}

case_promise() {
    archive_lab 's/^promise: {/& archive-outage: 1h,/'
    state_load 4MB/s
    profile baseline
    certify 1 --profile "$work/profile.yaml"
    says '^FAIL +promise.archive-outage is 1h, but the WAL volume is full [0-9.]+ min after'
    rm -r "$certificate"
    sed -i 's/archive-outage: 1h/archive-outage: 5m/' "$topology"
    certify 0 --profile "$work/profile.yaml" --without node-kill,swap,oom,multixact,connection-storm,archive
    local data
    data=$(sql n2 'SHOW data_directory')
    on n2 fallocate -l "$(on n2 df -B1 --output=avail,size "$data" | awk 'NR == 2 { printf "%d", $1 - $2 * 0.15 }')" "$data/../filler"
    doctor 4
    says 'warning \[low-space\] on n2: .* less than 20 %'
    [ "$(predicted volume_full "['node']")" = n2 ] || fail "n2 is not the worst member"
}

case_catch_up() {
    archive_lab ''
    state_load 4MiB/s
    set_everywhere archive_command "sleep 1; $own"
    profile archive-rate
    certify 2 --profile "$work/profile.yaml"
    grep -A 5 '^drives' "$work/out"
    printf 'schema: ordeal/scenario-1\ntitle: The stated load\nmethod: [{ pause: 5m }]\n' >"$work/load.yaml"
    "$ordeal" run "$work/load.yaml" -t "$topology" -o "$work/load" &>/dev/null &
    local outage=90 load=$! seen
    until_ok 100 grep -qs '"phase":"method"' "$work/load/journal.ndjson"
    set_everywhere archive_command false
    sleep $outage
    set_everywhere archive_command "sleep 1; $own"
    seen=$(seconds_until 200 is_true n1 "NOT EXISTS (SELECT FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready')")
    kill "$load"
    wait "$load" || true
    within 20 "seconds to catch up after $outage s" \
        "$(figure "$certificate/certificate.json" "round(j['wal_times']['catch_up']['seconds'] * $outage / 3600, 1)")" "$seen"
    expect 0 /usr/bin/python3 tests/support/browser.py ${PICTURES:+--pictures "$PICTURES"} "$certificate/certificate.html"
}

# With a max_wal_size of 256MB, a checkpoint begins every 16 s.
standby_away() { # SETTING SECONDS COMMAND...: the resolution of that setting, and what stops n3
    state_load 8MiB/s
    write_wal n1
    sleep 20
    [ "$(predicted standby_away "['setting']")" = "$1" ] || fail "$1 does not decide: $(cat "$work/doctor.json")"
    local time needed seen
    time=$(predicted standby_away)
    needed=$(sql n1 'SELECT pg_walfile_name(pg_current_wal_lsn())')
    "${@:3}"
    seen=$(seconds_until 200 is_true n1 "NOT EXISTS (SELECT FROM pg_ls_waldir() WHERE name = '$needed')")
    echo "table: seconds that a standby can be away, by $1: predicted $time, seen $seen"
    awk "BEGIN { exit !($time <= $seen && $seen <= $time + 16 + $2) }" ||
        fail "not a lower bound within one checkpoint cycle"
}

stop_n3() { on n3 sh -c 'kill -INT "$(head -n 1 "$0/postmaster.pid")"' "$(sql n3 'SHOW data_directory')"; }

case_standby_away() {
    archive_lab '/^archive:/d'
    standby_away max_slot_wal_keep_size 2 stop_n3 # one segment
    sleep 5
    start_postgres n3
    doctor 4
    tr -s '\n ' ' ' <"$work/out" | grep -E 'requested WAL segment [0-9A-F]{24} has already been removed. To repair n3' >/dev/null ||
        fail "doctor does not say why n3 cannot stream"
}

case_patroni() {
    . tests/support/patroni.sh
    archive_lab '/wal_keep_size: 640MB/d; s/max_wal_size: .*/max_wal_size: 256MB/' topologies/lab-patroni.yaml
    [ "$(leader)" = n1 ] || fail "n1 is not the leader"
    patronictl edit-config --force -q -s member_slots_ttl=30s -p wal_keep_size=0 >/dev/null
    standby_away member_slots_ttl 10 "$ordeal" lab power off --name "$lab" n3 # a loop_wait on each side
}

# A standby that stays away for too long is rebuilt by the recovery.
case_rebuilt() {
    archive_lab '/^archive:/d; s/keep_size: .*/keep_size: 32MB/; s/max_wal_size: .*/max_wal_size: 64MB/'
    cat >"$work/away.yaml" <<END
schema: ordeal/scenario-1
title: A standby misses more WAL than is kept
method:
  - { name: kill, fault: process.kill, target: { node: n3, process: everything } }
  - { name: burst, fault: postgres.wal, target: { role: client }, for: 15s }
END
    run 0 "$work/away.yaml"
    says 'warning +n3 had to be rebuilt; logs/n3-postgresql.log: requested WAL segment'
}

run_cases volume-full promise catch-up standby-away patroni rebuilt -- "${@:2}"
