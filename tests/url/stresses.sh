#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 80 s
# Storms and SQL stresses with an ordinary role: across a DNS failover, in a stall, with a killed
# orchestrator and behind a pooler. The WAL functions are refused.
. tests/support/url.sh "$1"

new_server 2
admin 2 'REVOKE EXECUTE ON FUNCTION pg_current_wal_lsn, pg_current_wal_insert_lsn, pg_control_checkpoint FROM public'
new_standby 3 2
as_user point 2

scenario() { # FAULT PARAMETERS DURATION
    cat >one.yaml <<END
schema: ordeal/scenario-1
title: One fault
baseline: { for: 1s }
method: [{ fault: postgres.$1, target: { role: client }, with: { $2 }, for: $3 }]
recovery: { settle: 1s }
END
}
sessions() { # N CONDITION
    admin "$1" "SELECT count(*) FROM pg_stat_activity WHERE usename = 'app' AND $2"
}
contends() { [ "$(sessions "$1" "query ~ '^INSERT INTO child'")" -gt 0 ]; } # N
in_background() { # NAME
    "${user[@]}" ordeal run one.yaml --url "$url" --yes -o "$1" >"$1.out" 2>&1 &
    orchestrator=$!
}

scenario multixact 'reach: multixacts' 12s
in_background moved
until_ok 60 contends 2
as_user sh -c 'stop 2 fast && pg_ctl -D data3 -s promote && point 3'
until_ok 10 contends 3
wait "$orchestrator" || fail "$(cat moved.out)"
[ "$(schemas 3)" = 0 ] || fail "a schema stays on the new primary"

# The undo needs neither the orchestrator nor a synchronous standby.
in_background killed
until_ok 60 contends 3
admin 3 "ALTER SYSTEM SET synchronous_standby_names = 'absent'" 'SELECT FROM pg_reload_conf()'
kill -9 "$orchestrator"
wait "$orchestrator" 2>/dev/null || true
all_gone() { ! pgrep -a ordeal && ! contends 3 && [ "$(schemas 3)" = 1 ]; }
until_ok 30 all_gone
admin 3 'ALTER SYSTEM RESET synchronous_standby_names' 'SELECT FROM pg_reload_conf()'

new_pooler 3
before=$(pooled_settings)
url_run 4 pooled-stress one.yaml --url "$pooler"
says 'belongs to a pooler'
scenario connect-storm 'rate: 50/s' 2s
url_run 0 pooled-storm one.yaml --url "$pooler"
grep -q '"slru": {' "$run/samples/endpoint-postgres.ndjson" || fail "no samples through the pooler"
[ "$(pooled_settings)" = "$before" ] || fail "a session of the pooler was changed"
! grep -rl "$password" moved killed || fail "the password was stored"

# The next run drops the schema of the killed one.
expect 0 as_user ordeal watch "$url" --yes --for 1ms
[ "$(schemas 3)" = 0 ] || fail "a schema stays"
