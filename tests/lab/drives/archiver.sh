#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 1400 s
# limit: 3000 s
# alone: it measures rates, and its bursts must write 16 MiB of WAL a second
# An archiver that is too slow, blocked, or whose failures are hidden, against a healthy one.
#
# usage: tests/lab/drives/archiver.sh BUILD [CASE...]
. tests/support/lab.sh "$1" "t-archiver-$$"
. tests/support/drives.sh
. tests/support/wal_g.sh

# The upload overlaps with the pause, so that its own time does not change the rate. With a backlog,
# WAL-G's first call uploads up to 32 segments.
slow_lab() { # SECONDS for each segment
    archive_lab ''
    state_load 4MB/s
    set_everywhere archive_command "sleep $1 & $own && wait"
}
too_slow='the archiver of n. stores [1-3]\.[0-9] MiB/s .*stated load writes 4\.0 MiB/s, so the WAL'

case_healthy() {
    archive_lab ''
    run 4 archive-rate
    says 'no load is stated'
    state_load 4MB/s
    run 0 archive-rate
    reported "$work/run" 'the archiver of n1 stores [0-9.]+ MiB/s \(2[0-9] segments'
    echo "table: archive-rate: $(archiver_rate) MiB/s, in $(figure "$work/run/result.json" 'j["duration_ms"]') ms"
    run 0 wal-burst
    run 0 archive-outage
    run 0 memory-to-swap
    reported "$work/run" '^  archiver +pass'
}

case_certify() {
    slow_lab 5
    grep -q '^  - archive-rate$' scenarios/standard.yaml || fail "standard does not measure the archiver"
    profile archive-rate
    certify 1 --profile "$work/profile.yaml"
    says "^FAIL +archive-rate: archiver: the archiver of n1 stores (2\.[89]|3\.[0-3]) MiB/s"
    states 'c["wal_times"]["catch_up"]["seconds"] is None'
}

case_failover() {
    slow_lab 8
    run 1 archive-and-primary-kill
    says "^FAIL.*$too_slow"
}

case_burst() {
    slow_lab 8
    run 1 wal-burst
    says "^FAIL.*$too_slow"
    sed -i '/^load:/d' "$topology"
    run 0 wal-burst
    reported "$work/run" 'the archiver of n1 stores (1\.[6-9]|2\.[01]) MiB/s'
}

# The archive gets a cut copy of the segment that is being written.
plant_cut_segment() {
    sql n1 "SELECT pg_logical_emit_message(true, 'test', ''), pg_switch_wal(),
        pg_logical_emit_message(true, 'test', '')" >/dev/null
    cut=$(sql n1 'SELECT pg_walfile_name(pg_current_wal_lsn())')
    on n1 sh -c "mkdir -pm 777 /tmp/cut && head -c 262144 '$(sql n1 'SHOW data_directory')/pg_wal/$cut' >/tmp/cut/$cut"
    on n1 setpriv --reuid postgres --regid postgres --init-groups "$walg" --config "$config" wal-push "/tmp/cut/$cut" 2>/dev/null
}

case_blocked() {
    archive_lab 's/^  settings:/&\n    archive_timeout: 0/'
    on n1 sh -c "echo 'WALG_PREVENT_WAL_OVERWRITE: true' >>$config"
    (until_ok 100 grep -qs '"phase":"baseline"' "$work/run/journal.ndjson" && plant_cut_segment && echo "$cut" >"$work/cut") &
    run 1 archive-outage
    wait $!
    local blocked
    blocked="the archiver of n1 is blocked by $(<"$work/cut"), .*already archived, contents differ"
    says "^FAIL.*$blocked"
    doctor 0
    says "the archiver fails on $(<"$work/cut")"
    run 3 archive-and-primary-kill
    says "$blocked"
}

case_hidden() {
    archive_lab ''
    set_everywhere archive_command "$own >>/tmp/wal-g.log 2>&1"
    doctor 0
    set_everywhere archive_command "$own 2>&1 | tee -a /tmp/wal-g.log"
    doctor 4
    says '^error .archive-status. on n1, n2, n3: '
    profile baseline
    certify 1 --profile "$work/profile.yaml"
    says 'archive_command reports success when the archiver fails'
}

run_cases hidden blocked healthy certify failover burst -- "${@:2}"
