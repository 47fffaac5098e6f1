#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 35 s
# The phases of outages of real servers. This script acts as their HA manager.
# The soak has redo in single-user mode, and before a promotion.
verify=$(<tests/support/time_spent.py)
. tests/support/loopback_cluster.sh "$@"

ask() { "$bin/psql" -qXAt -h "$1.test" -U postgres -c "$2"; }
spent() { python3 -c "$verify" run "$@" || { cat out; exit 1; }; }
await_kill() { until grep -qs '"fault.inject".*process.kill' run/journal.ndjson; do sleep 0.1; done; sleep 1; }

# Small records are slow to replay for their size.
fill='INSERT INTO filler SELECT FROM generate_series(1, 2000000)'
write_wal() {
    sql 'TRUNCATE filler' CHECKPOINT "$fill"
    : >volume/db1/log
}

run_killing() { # PROCESS MANAGER RECOVERY-TIMEOUT [COMMAND]
    cat >scenario.yaml <<YAML
schema: ordeal/scenario-1
title: Kill
workload: { kind: ledger, clients: 2, rate: 20/s }
baseline: { for: 2s }
method:
  - { action: prepare, expect: { failover: any } }
  - { fault: process.kill, target: { role: primary, process: $1 }, expect: { failover: any } }
recovery: { timeout: $3, settle: 1s }
checks: { failover-time: { max: 200ms } }
YAML
    rm -rf run
    "$2" &
    "$programs/ordeal" run scenario.yaml -t topology.yaml -o run --watch-for 0s --action "prepare=${4:-true}" >out 2>&1 || true
    output_has 'time spent'
}

recover_single() {
    await_kill
    on_node db1 "${as_postgres[@]}" "$bin/postgres" --single -D "$work/node/data" template1 \
        </dev/null >>volume/db1/log 2>&1
    start_server db1 127.0.0.11
}

promote() {
    await_kill
    ask db2 'SELECT pg_promote()'
}

case_crash() {
    seq 1000000 1050000 | "${as_postgres[@]}" env -C volume/db1/data/base/1 xargs touch
    write_wal
    run_killing backend true 2m
    spent file_sync
    spent redo volume/db1/log
    output_has 'largest phase: redo'
    # The redo was far below max_wal_size, which therefore did not govern it.
    if grep max_wal_size out; then exit 1; fi
}

case_single_user() {
    write_wal
    run_killing everything recover_single 2m
    spent redo volume/db1/log
    spent manager
}

# The former primary stays down, so this run ends at its timeout.
case_promotion() {
    run_killing everything promote 20s "$bin/psql -X -h db2.test -U postgres -c 'SELECT pg_wal_replay_pause()' &&
        $bin/psql -X -h db1.test -U postgres -c '$fill'"
    spent redo
}

sql 'CREATE TABLE filler () WITH (autovacuum_enabled = off)' 'ALTER SYSTEM SET log_checkpoints = off' \
    'ALTER SYSTEM SET update_process_title = off' 'SELECT pg_reload_conf()'
ask db2 "ALTER SYSTEM SET wal_retrieve_retry_interval = '100ms'"
ask db2 'SELECT pg_reload_conf()'
run_cases crash + single-user promotion -- "${@:2}"
