#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 260 s
# Which of the shipped rules fire for a primary and a standby on loopback, in a real Prometheus.
# Each version of postgres_exporter watches both servers, under a cluster label of its own.
#
# usage: tests/unit/orchestrator/prometheus/shipped_rules.sh BUILD [CASE...]
# environment: RULES (default: docs/alert-rules.yaml)
set -euo pipefail
. tests/support/assertions.sh
. tests/support/postgres.sh
for program in prometheus promtool prometheus-postgres-exporter; do
    command -v $program >/dev/null || skip "$program is not installed: make exporters"
done
rules=$(realpath "${RULES-docs/alert-rules.yaml}")
declare -A exporters=([debian]=prometheus-postgres-exporter [newest]=/var/cache/ordeal/bin/postgres_exporter) port=()
[ -x "${exporters[newest]}" ] || {
    echo "not run: with the newest postgres_exporter: it is not installed: make exporters"
    unset 'exporters[newest]'
}

work=$(mktemp -d)
owner=()
[ $EUID -ne 0 ] || { owner=(runuser -u nobody --) && chown nobody "$work"; }
pg() { "${owner[@]}" env -C "$work" "$pg_bin/$1" "${@:2}" >/dev/null; }
server() { pg pg_ctl -D "$1" -l "$1.log" -o "-p ${port[$1]}" -m fast "$2"; } # NAME ACTION
finish() {
    local job name
    for job in $(jobs -p); do kill -KILL "$job" || true; done
    for name in standby primary; do pg pg_ctl -D $name -m immediate stop || true; done
    wait
    rm -rf "$work"
}
trap 'finish 2>/dev/null' EXIT
trap 'exit 1' INT TERM

free_port() { python3 -c 'import socket; print(socket.create_server(("127.0.0.1", 0)).getsockname()[1])'; }
port=([primary]=$(free_port) [standby]=$(free_port) [prometheus]=$(free_port))
export PGHOST=127.0.0.1 PGPORT=${port[primary]} PGUSER=postgres PGDATABASE=postgres
sql() { printf '%s;\n' "$@" | "$pg_bin/psql" -XAtq -v ON_ERROR_STOP=1; }
is_true() { [ "$(sql "SELECT $1")" = t ]; }
configure() { sql "ALTER SYSTEM SET $1" 'SELECT pg_reload_conf()' 'SELECT pg_sleep(0.5)' >/dev/null; }
complete_segment() { sql "SELECT pg_logical_emit_message(true, '', '')" 'SELECT pg_switch_wal()' >/dev/null; }

labels() { # QUERY: prints CLUSTER:ALERT for each series
    sleep 0.5
    curl -fsS --noproxy '*' -G "http://127.0.0.1:${port[prometheus]}/api/v1/query" --data-urlencode "query=$1" |
        python3 -c 'import json, sys
for series in json.load(sys.stdin)["data"]["result"]: print("{cluster}:{alertname}".format_map({"alertname": ""} | series["metric"]))' | sort
}
finds() { # QUERY [ALERT]: exactly one series for each exporter, or none without ALERT
    local found wanted=
    [ $# -eq 1 ] || wanted=$(printf "%s:$2\n" "${!exporters[@]}" | sort)
    found=$(labels "$1") && echo "found: ${found//$'\n'/ }" && [ "$found" = "$wanted" ]
}
# Only this alert, or none, fires: for longer than any other would need to begin.
fires() { # [ALERT]
    until_ok 60 finds 'ALERTS{alertstate="firing"}' "$@"
    local end=$((SECONDS + 14))
    while [ $SECONDS -lt $end ]; do expect 0 finds 'ALERTS{alertstate="firing"}' "$@"; done
}
after_case() { until_ok 60 finds ALERTS; }

case_idle() {
    complete_segment
    until_ok 30 is_true 'archived_count > 0 FROM pg_stat_archiver'
    fires
}

case_other_clients() {
    local clients=()
    sql 'CREATE PUBLICATION everything' 'CREATE DATABASE copy' "SELECT pg_create_logical_replication_slot('feed', 'pgoutput')" >/dev/null
    PGDATABASE=copy sql "CREATE SUBSCRIPTION copy CONNECTION 'host=$PGHOST port=$PGPORT user=postgres dbname=postgres'
        PUBLICATION everything WITH (create_slot = false, slot_name = feed)"
    "$pg_bin/pg_recvlogical" -d postgres -S changes --create-slot --start -f /dev/null &
    clients+=($!)
    "$pg_bin/pg_receivewal" -D "$(mktemp -d -p "$work")" &
    clients+=($!)
    until_ok 30 is_true "count(*) = 4 FROM pg_stat_replication WHERE state = 'streaming'"
    fires
    # The standby still answers, so only the senders show that it is lost.
    PGPORT=${port[standby]} configure "primary_conninfo = ''"
    fires PostgresStandbyGone
    PGPORT=${port[standby]} configure "primary_conninfo = 'host=$PGHOST port=${port[primary]} user=postgres'"
    after_case
    kill -INT "${clients[@]}" # their slots stay, inactive
    PGDATABASE=copy sql 'ALTER SUBSCRIPTION copy DISABLE'
}

case_stopped() { # SERVER ALERT
    server "$1" stop
    fires "$2"
    server "$1" start
}

# The counters are zero, as on a standby that was just promoted.
case_archiver() { # KIND
    local -A commands=([fails]=false [missing]='/nonexistent/archive %p' [hangs]="while [ -e $work/hang ]; do sleep 0.2; done")
    touch "$work/hang"
    configure "archive_command = '${commands[$1]}'"
    sql "SELECT pg_stat_reset_shared('archiver')" >/dev/null
    complete_segment
    fires PostgresArchiverFails
    rm "$work/hang"
    configure "archive_command = 'true'"
    complete_segment
}

# Files of the time with archiving are still waiting, and more WAL follows.
case_archive_off() {
    configure "archive_command = ''"
    complete_segment
    configure 'archive_mode = off'
    server primary restart
    complete_segment
    after_case
    fires
    sql 'ALTER SYSTEM RESET ALL'
    server primary restart
}

case_slots() {
    # The rule needs the connection that each exporter keeps, which a restart of the server has ended.
    until_ok 30 is_true "count(DISTINCT application_name) = ${#exporters[@]} FROM pg_stat_activity
        WHERE usename = 'exporter' AND backend_start < now() - interval '2 s'"
    for _ in {1..45}; do # more than there are slots, since an exporter holds one for moments
        "$pg_bin/psql" -XU app -c 'SELECT pg_sleep(600)' &>/dev/null &
        sleep 0.1
    done
    PGUSER=app expect 2 sql 'SELECT 1'
    fires PostgresConnectionSlots
    sql "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'app'" >/dev/null
}

# Made-up series, with the shipped durations: without a free slot, postgres_exporter 0.20 has only pg_up.
case_only_pg_up() {
    cat >"$work/series.yml" <<END
rule_files: ['$rules']
tests:
  - interval: 1m
    input_series:
      - { series: 'pg_up{cluster="c", instance="a"}', values: 1x120 }
      - { series: 'pg_settings_transaction_read_only{cluster="c", instance="a"}', values: 0 0 stale }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS)
        eval_time: 2h
        exp_samples: [{ labels: '{alertname="PostgresConnectionSlots"}', value: 1 }]
END
    expect 0 promtool test rules "$work/series.yml"
}

pg initdb -N -A trust -U postgres -D primary
printf '%s\n' "listen_addresses = '$PGHOST'" "unix_socket_directories = ''" 'fsync = off' 'max_connections = 30' \
    'wal_level = logical' 'wal_keep_size = 256MB' 'archive_mode = on' "archive_command = 'true'" >>"$work/primary/postgresql.conf"
server primary start
sql 'CREATE ROLE exporter LOGIN IN ROLE pg_monitor' 'CREATE ROLE app LOGIN'
pg pg_basebackup -D standby -R -N -c fast
server standby start

targets=
for cluster in "${!exporters[@]}"; do
    for name in primary standby; do
        address=127.0.0.1:$(free_port)
        DATA_SOURCE_NAME="host=$PGHOST port=${port[$name]} user=exporter dbname=postgres sslmode=disable application_name=$cluster" \
            "${exporters[$cluster]}" --extend.query-path=docs/alert-queries.yaml "--web.listen-address=$address" &>"$work/$cluster-$name.log" &
        targets+="{ labels: { cluster: $cluster }, targets: ['$address'] }, "
    done
done
sed 's/for: 1m/for: 6s/; s/\[2m\]/[15s]/g; s/\[1m\]/[6s]/; s/_seconds > 60/_seconds > 3/' "$rules" >"$work/rules.yml"
cat >"$work/prometheus.yml" <<END
global: { scrape_interval: 2s, evaluation_interval: 1s }
rule_files: [rules.yml]
scrape_configs: [{ job_name: postgres, static_configs: [$targets] }]
END
prometheus --config.file "$work/prometheus.yml" --storage.tsdb.path "$work/tsdb" \
    --web.listen-address "127.0.0.1:${port[prometheus]}" &>"$work/prometheus.log" &
until_ok 60 finds 'sum by (cluster) (pg_up) == 2' ''
run_cases idle other-clients stopped:standby:PostgresStandbyGone stopped:primary:PostgresNoPrimary \
    archiver:fails archiver:missing archiver:hangs archive-off slots only-pg-up -- "${@:2}"
