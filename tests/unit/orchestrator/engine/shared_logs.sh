#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 90 s
# An application's values reach a run only if the node's policy says so, in each log format.
real_output=$(cat tests/support/postgres/programs.log)
. tests/support/loopback_cluster.sh "$@"

value=alice.private
echo "$real_output" >programs.log
cat >application.sql <<SQL
LOAD 'auto_explain';
SET auto_explain.log_min_duration = 0;
SET log_statement = 'all';
SET log_min_duration_statement = 0;
CREATE TEMP TABLE people (mail text PRIMARY KEY, age int CHECK (age > 0));
INSERT INTO people VALUES ('$value', 1), ('$value', 2);
INSERT INTO people VALUES ('"a", \\
PANIC:  $value
cp: $value', 0);
PREPARE find (text) AS SELECT FROM people WHERE mail = \$1;
EXECUTE find ('$value');
SET log_error_verbosity = verbose;
SELECT '$value'::int;
DO 'BEGIN RAISE ''could not find $value'' USING HINT = ''$value''; END';
DO 'BEGIN EXECUTE ''SELECT "$value"''; END';
COPY people FROM STDIN (FORMAT csv);
a,$value
\\.
COPY (SELECT WHERE false) TO PROGRAM 'cat $work/programs.log >&2; echo mail: $value >&2';
PREPARE known AS SELECT '$value';
COPY (SELECT WHERE false) TO PROGRAM 'prlimit --pid \$PPID --data=200000000';
SELECT length(repeat('x', 500000000));
COPY (SELECT '$value') TO PROGRAM 'kill -KILL \$PPID';
SQL
cat >scenario.yaml <<YAML
schema: ordeal/scenario-1
title: An application's backend crashes
workload: { kind: ledger, clients: 1, rate: 20/s }
baseline: { for: 1s }
method: [{ name: wait, pause: 3s }]
recovery: { settle: 1s }
checks: { durability: {} }
YAML

log_to() { # FORMAT
    sql "ALTER SYSTEM SET log_destination = $1" 'ALTER SYSTEM SET logging_collector = on'
    on_node db1 "${as_postgres[@]}" "$bin/pg_ctl" -sw -D "$work/node/data" stop
    start_server db1 127.0.0.11
}

policy() { printf 'schema: ordeal/policy-1\ntarget: yes\nlogs: %s\n' "$1" >state-db1/policy.yaml; }

crash() { # TEXT
    rm -rf run
    sql 'CREATE TABLE awaits_standby ()' 'DROP TABLE awaits_standby'
    {
        until grep -qs '"event":"step' run/journal.ndjson; do sleep 0.05; done
        "$bin/psql" -qX -h db1.test -U postgres -f application.sql >application.out 2>&1 || true
    } &
    ordeal_gives 0 "$1" run scenario.yaml -t topology.yaml -o run
    wait $!
}

absent() { if grep -rF "$value" run out; then exit 1; fi; }
html_has() { grep -qF "$1" run/report.html || { cat run/logs/db1-postgresql.log; fail "not in the report: $1"; }; }

"$bin/psql" -qX -h db2.test -U postgres -c 'ALTER SYSTEM SET wal_retrieve_retry_interval = 100' \
    -c 'SELECT pg_reload_conf()' >/dev/null
formats=(stderr csvlog)
[ "$(cat volume/db1/data/PG_VERSION)" -lt 15 ] || formats+=(jsonlog)
for format in "${formats[@]}"; do
    log_to "$format"
    crash PASS
    absent
    html_has 'was terminated by signal 9'
    html_has 'Failed process was running: [omitted]'
    html_has 'automatic recovery in progress'
    html_has 'duplicate key value violates unique constraint'
    html_has 'Failed on request of size'
    if [ "$format" = stderr ]; then # the other formats have only the server's messages
        for line in 'Grand total: ' 'Failed to configure multi-storage' 'has a stanza-create been performed' \
            'pg_rewind: error: ' 'error while loading shared libraries' 'OperationalError: '; do
            html_has "$line"
        done
    fi
    [ -z "$(find run/logs -type f -perm /007)" ]
done

policy everything
crash "the logs of db1 may hold applications' statements and values"
html_has "$value"
grep -rq "CachedPlanSource: .*$value" volume/db1/data/log

policy nothing
crash 'db1 withheld its logs'
absent
[ -z "$(find run/logs -name 'db1-*')" ]
[ -s run/logs/db2-postgresql.log ]
