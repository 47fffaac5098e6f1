#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 80 s
# A failover with its integrity checks and a restore pass on a cluster whose settings differ from the defaults in
# everything that reaches Ordeal's sessions.
. tests/support/lab.sh "$1" "t-settings-$$"

lab_up -t topologies/lab-archive.yaml
sql n1 "CREATE TABLE large AS SELECT g AS id, md5(g::text) AS text FROM generate_series(1, 400000) g;
    CREATE INDEX ON large (text)"
for node in n1 n2 n3; do
    while read -r setting; do sql $node "ALTER SYSTEM SET $setting"; done <<'END'
default_transaction_isolation = serializable
statement_timeout = '200ms'
lock_timeout = '100ms'
idle_in_transaction_session_timeout = '500ms'
DateStyle = 'German, DMY'
IntervalStyle = iso_8601
TimeZone = 'Asia/Kathmandu'
search_path = nothing
standard_conforming_strings = off
bytea_output = escape
extra_float_digits = -15
client_min_messages = debug1
quote_all_identifiers = on
transform_null_equals = on
END
    sql $node "SELECT pg_reload_conf()" >/dev/null
done

for scenario in primary-kill archive-and-primary-kill; do
    expect 0 "$ordeal" run $scenario -t "$labs/$lab/topology.yaml" -o "$work/$scenario"
done
grep -qE '^  integrity +pass' "$work/primary-kill/report.txt" || fail "integrity was not checked"
grep -qE '^  restore +pass' "$work/archive-and-primary-kill/report.txt" || fail "nothing was restored"
