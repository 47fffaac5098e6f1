#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 100 s
# A login that can create a schema can run Ordeal, beside a backup; what stops it is named.
# The soak has event triggers, an assumed role and a missing setting.
. tests/support/url_cases.sh "$1" dump refusals hardened + event-trigger rejected-writes \
    assumed-role missing-setting -- "${@:2}"

dump() { "$pg_bin/pg_dump" -h "$work/socket1" -U backup app; }

case_dump() {
    admin 1 'CREATE ROLE backup LOGIN' 'CREATE TABLE big AS SELECT generate_series(1, 100000)' \
        'GRANT SELECT ON big TO backup'
    short_scenario "$stress_step"
    url_run 0 stress short.yaml --url "$url" &
    until_ok 60 grep -qs fault.injected stress/journal.ndjson
    [ "$(dump | grep -c '^CREATE SCHEMA ordeal')" = 2 ] || fail "pg_dump fails during a stress"
    wait $!

    start_watch run "$url"
    dump | { until [ -e go ]; do sleep 0.2; done && cat >dump.sql; } &
    holder() { admin 1 "SELECT pid FROM pg_stat_activity WHERE usename = 'backup' AND query ~ '^COPY'" | grep .; }
    until_ok 20 holder
    interrupt 5
    says "^NOT RECOVERED .*process $(holder) \(user backup, application \"pg_dump\"\) holds AccessShareLock"
    touch go
    wait $!
    grep -q 'dump complete' dump.sql || fail "the dump was harmed"
}

refused() { # URL ERROR: which psql gets, too
    expect 4 as_user ordeal watch "$1" --yes --for 1ms
    says "$2"
    psql -X "$1" -c BEGIN -c 'CREATE SCHEMA mine' >out 2>err || true
    says "$2"
}

case_refusals() {
    new_pgbouncer host=127.0.0.1 'pool_mode = statement'
    refused "$pooler" 'transaction blocks not allowed in statement pooling mode'
    refused "${pooler}x" 'no such database: appx'
    refused "$pooler?options=-cjit%3Doff" 'unsupported startup parameter'
    admin 1 'ALTER ROLE app CONNECTION LIMIT 0'
    refused "$url" 'too many connections for role "app"'
    admin 1 'ALTER ROLE app CONNECTION LIMIT -1' 'ALTER ROLE app SET default_transaction_read_only = on'
    refused "$url" 'default_transaction_read_only is on|in a read-only transaction'
    [ "$(schemas 1)" = 0 ] || fail "a schema stays"
}

case_event_trigger() {
    admin 1 "CREATE FUNCTION forbid() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN RAISE ''ask the DBA''; END'"
    forbid() { # COMMAND EXIT_CODE
        admin 1 "CREATE EVENT TRIGGER guard ON ddl_command_start WHEN tag IN ('$1') EXECUTE FUNCTION forbid()"
        expect "$2" as_user ordeal watch "$url" --yes --for 1ms
        unwrapped out | grep -q 'ask the DBA' || fail "the summary has no cause: $(cat err out)"
        admin 1 'DROP EVENT TRIGGER guard'
    }
    forbid 'CREATE TABLE' 3
    forbid GRANT 3
    forbid 'DROP SCHEMA' 5
}

case_rejected_writes() {
    admin 1 "CREATE FUNCTION secure() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN EXECUTE (SELECT
        format(''ALTER TABLE %s ADD CONSTRAINT house_rule CHECK (false)'', object_identity)
        FROM pg_event_trigger_ddl_commands() LIMIT 1); END'" \
        "CREATE EVENT TRIGGER secure ON ddl_command_end WHEN tag IN ('CREATE TABLE') EXECUTE FUNCTION secure()"
    expect 3 as_user ordeal watch "$url" --yes --for 1ms
    says 'violates check constraint "house_rule"'
}

passes() { # NAME URL [OTHER SPELLING]
    psql -Xq "$2" -c 'CREATE SCHEMA mine; DROP SCHEMA mine'
    url_run 0 "$1" short.yaml --url "${3-$2}"
    nothing_lost "$run"
    [ "$(schemas 1)" = 0 ] || fail "a schema stays"
}

case_assumed_role() {
    admin 1 'CREATE ROLE owner' 'ALTER ROLE app NOINHERIT' 'GRANT owner TO app' 'ALTER ROLE app SET role = owner' \
        'REVOKE CREATE, TEMP ON DATABASE app FROM app, public' 'GRANT CREATE ON DATABASE app TO owner' \
        'REVOKE ALL ON LANGUAGE plpgsql FROM public' 'DROP SCHEMA public' "ALTER ROLE app SET search_path = ''"
    new_pgbouncer host=127.0.0.1 'pool_mode = transaction'
    passes pooled "$pooler" "$pooler?pgbouncer=true&schema=public"
    short_scenario "$stress_step"
    passes stress "$url" "jdbc:postgresql://db.test/app?user=app&password=$password&tcpKeepAlive=true"
}

case_hardened() {
    admin 1 'REVOKE ALL ON ALL TABLES IN SCHEMA pg_catalog, information_schema FROM public' \
        'REVOKE ALL ON FUNCTION pg_terminate_backend, inet_server_addr, inet_server_port, inet_client_port, version,
            pg_advisory_xact_lock_shared(int, int), pg_stat_get_activity, pg_control_system, pg_current_wal_lsn,
            pg_database_size(oid), pg_sleep FROM public'
    passes run "$url" "postgresql+psycopg:${url#*:}"
    says 'may not use .*pg_settings, pg_shdescription, pg_stat_activity'
    short_scenario "$stress_step"
    url_run 4 stress short.yaml --url "$url"
    says 'permission denied for view'
    [ "$(schemas 1)" = 0 ] || fail "a schema stays"
}

# A stand-in for a server that lacks the setting.
case_missing_setting() {
    admin 1 'SET allow_system_table_mods = on' "CREATE OR REPLACE VIEW pg_catalog.pg_settings AS
        SELECT * FROM pg_show_all_settings() WHERE name <> 'max_slot_wal_keep_size'"
    passes run "$url"
}

new_server 1
as_user point 1
short_scenario '{ pause: 1s }'
"$case"
