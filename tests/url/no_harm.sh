#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 50 s
# What protects a server that has no policy: the question, the refusals, the undo, and the schemas.
# The soak has actions that fail or do nothing, and the limit on connections in a long stall.
. tests/support/url_cases.sh "$1" protections + actions stall -- "${@:2}"

all_gone() { ! pgrep -a 'ordeal|sleep' && [ -z "$(ls tmp)" ]; }

case_protections() {
    expect 4 as_user ordeal run baseline --url "$url" <<<n
    says "app@db.test:5432/app: PostgreSQL $pg_version.*97 free connections"
    says '^writes +[0-9]+ a second'
    says '^connections +at most [1-4][0-9]$'
    expect 4 as_user ordeal watch "$url" </dev/null
    says 'Use --yes'
    expect 4 as_user ordeal certify --url "$url"
    says 'needs agents'
    for wrong in "Host=db.test;Password=$password" "app:$password@db.test/app"; do
        expect 4 as_user ordeal watch "$wrong"
        ! grep "$password" out err || fail "a malformed string is shown"
    done
    expect 4 as_user ordeal watch "$url" --password-command "echo $password; false"
    ! grep "$password" out err || fail "the output of the password command is shown"
    url_run 4 kill primary-kill --url "$url"
    says 'process.kill needs agents'
    url_run 4 no-command failover --url "$url"
    says "\-\-action 'failover=COMMAND'"
    url_run 4 quorum baseline --url "$url" --durability quorum
    says 'synchronous_standby_names'
    admin 2 'ALTER ROLE app CONNECTION LIMIT 12'
    url_run 4 few baseline --url "$url"
    says 'needs 10 connections, but may use only [56] of'
    admin 2 'ALTER ROLE app CONNECTION LIMIT -1' 'REVOKE CREATE ON DATABASE app FROM app' \
        'ALTER SYSTEM SET wal_level = logical'
    as_user sh -c 'stop 2 fast && start 2'
    admin 2 'CREATE PUBLICATION everything FOR ALL TABLES' "SELECT FROM pg_create_logical_replication_slot('cdc', 'pgoutput')"
    url_run 4 published baseline --url "$url"
    says 'publication everything is FOR ALL TABLES'
    says 'GRANT CREATE ON DATABASE "app" TO "app"'
    admin 2 'DROP PUBLICATION everything' 'GRANT CREATE ON DATABASE app TO app'
    [ "$(schemas 2)" = 0 ] || fail "a refused run has created a schema"

    # A killed orchestrator leaves nothing but its schema.
    "${user[@]}" ordeal run two.yaml --url "$url" --yes -o killed --action first=true --undo 'first=mv second undone' \
        --action 'failover=echo done it; sleep 600' --undo 'failover=sleep 0.5; touch second' >killed.out 2>&1 &
    orchestrator=$!
    until_ok 60 grep -qs 'done it' killed/actions/failover.log
    ! pgrep -af "$password" || fail "the password is in an argument list"
    kill -9 "$orchestrator"
    wait "$orchestrator" 2>/dev/null || true
    until_ok 10 test -e undone
    until_ok 20 all_gone
    [ "$(schemas 2)" = 1 ] || fail "the killed run has no schema"

    # Only the host that knows the run to be dead removes it.
    expect 0 as_user XDG_STATE_HOME="$work/another-host" ordeal watch "$url" --yes --for 1ms
    says 'no record of.*DROP SCHEMA ordeal_run_[0-9a-f]+ CASCADE'
    [ "$(schemas 2)" = 1 ] || fail "another host has dropped the schema"
    expect 0 as_user ordeal watch "$url" --yes --for 1ms
    says 'dropped schema ordeal_run_'
    [ "$(schemas 2)" = 0 ] || fail "the schema of a dead run stays"
}

case_actions() {
    url_run 2 nothing two.yaml --url "$url" --wait-for-failover 1s --action first=true --action failover=true
    says '^INCONCLUSIVE .*no other server accepted writes after action failover'
    url_run 2 failing failover --url "$url" --action 'failover=echo no permission >&2; exit 7'
    says '^INCONCLUSIVE +action failover failed: it exited with code 7'
    says 'no permission'
    grep -q 'no permission' "$run/actions/failover.log" || fail "the action's output is lost"
    url_run 5 no-undo failover --url "$url" --action 'failover=stop 2; start 2' --undo failover=false
    says '^NOT RECOVERED +the undo of action failover failed'
    says 'response +no standby was promoted'
    sed 's/, { name.*}//' two.yaml >one.yaml
    url_run 1 unnamed one.yaml --url "$url" --max-outage 1s --action 'first=stop 2; sleep 3; start 2'
    says '^FAIL +failover-time'
    url_run 2 strict baseline --url "$url" --strict
    says '^INCONCLUSIVE .*not evaluated'
}

# For 45 s every commit waits for a standby that does not exist, and its backend stays.
case_stall() {
    cat >stall.yaml <<'END'
schema: ordeal/scenario-1
title: Stall
workload: { clients: 64 }
method: [{ action: stall }]
END
    cat >bin/stall <<'END'
#!/bin/sh -e
admin 2 "ALTER SYSTEM SET synchronous_standby_names = 'absent'" 'SELECT pg_reload_conf()'
for _ in $(seq 200); do
    admin 2 "SELECT count(*) FROM pg_stat_activity WHERE usename = 'app'"
    sleep 0.2
done >counts
admin 2 'ALTER SYSTEM RESET synchronous_standby_names' 'SELECT pg_reload_conf()'
END
    chmod a+rx bin/stall
    url_run 0 stall stall.yaml --url "$url" --action stall=stall
    says 'lowered workload.clients from 64'
    holds "f['outage_ms'] > 40000"
    most=$(sort -n counts | tail -n 1)
    [ "$most" -le 48 ] || fail "$most of 97 free connections were used"
    echo "table: at most $most of 97 free connections in a stall;$(report_of "$run" | grep '^  outage')"
}

new_server 2
as_user point 2
printf '%s\n' 'schema: ordeal/scenario-1' 'title: Two actions' 'baseline: { for: 1s }' 'checks: { durability: {} }' \
    'method: [{ action: first }, { name: failover, action: failover }]' >two.yaml
"$case"
