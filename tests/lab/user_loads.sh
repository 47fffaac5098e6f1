#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 95 s
# The user's pgbench scripts and commands on a real cluster: across a failover, replayed, refused,
# broken, and with the agent or the orchestrator killed.
. tests/support/lab.sh "$1" "t-loads-$$"

scenario() { # NAME METHOD; its loads on stdin
    cat - >"$work/$1.yaml" <(
        cat <<END
schema: ordeal/scenario-1
title: User loads
workload: { clients: 2, rate: 50/s, drain: 1s }
baseline: { for: 2s }
method: $2
recovery: { settle: 0s }
checks: { durability: {}, recovery: {} }
END
    )
}

run() { # EXIT_CODE NAME
    run=$work/$2
    expect "$1" "$ordeal" run "$work/$2.yaml" -t "$topology" -o "$run"
}

holds() { # EXPRESSION: in Python, of the last run's `loads` and `series` by name
    /usr/bin/python3 -c 'import json, sys
result = json.load(open(sys.argv[1]))
loads = {load["name"]: load for load in result["loads"]}
series = {one["name"]: [value for value in one["values"] if value is not None]
          for one in result["time_series"]["series"]}
sys.exit(0 if eval(sys.argv[2]) else f"{loads}")' "$run/result.json" "$1" || fail "not so: $1"
}

allow() { on c1 sh -c 'cat >>/var/lib/ordeal/agent/policy.yaml' <<<"$1"; }
in_database() { on "$1" psql -XAtq -v ON_ERROR_STOP=1 -U ordeal_admin -d ordeal -c "$2"; }
load_runs() { [ -n "$(on c1 ps -u nobody -o pid=)" ]; }
no_load_runs() { ! load_runs; }
unchanged() { grep -q '"event":"run.end".*"changed":false' "$run/journal.ndjson" || fail "changed"; }

start_in_background() { # NAME: until the method has begun
    run=$work/$1
    "$ordeal" run "$work/$1.yaml" -t "$topology" -o "$run" >"$run.out" 2>"$run.err" &
    orchestrator=$!
    until_ok 60 grep -qsF '"event":"step.start"' "$run/journal.ndjson"
    load_runs || fail "no load runs as nobody"
    password_is_private
}

password_is_private() {
    local file
    file=/proc/$(on c1 pgrep -ou nobody)/root/dev/shm/load/.pgpass
    on c1 test -s "$file" || fail "the load has no password file"
    ! on c1 setpriv --reuid nobody --regid nogroup --init-groups test -r "$file" || fail "another process of nobody can read the password"
}

ends_with() { # EXIT_CODE
    local status=0
    wait "$orchestrator" || status=$?
    [ "$status" -eq "$1" ] || { cat "$run.out" "$run.err" && fail "exit $status, not $1"; }
}

lab_up
topology=$labs/$lab/topology.yaml
in_database n1 'CREATE TABLE public.orders (customer int); GRANT ALL ON public.orders TO ordeal_load'
mkdir "$work/sql"
printf '%s\n' '\set id random(1, :customers)' 'INSERT INTO orders VALUES (:id);' >"$work/sql/order.sql"
counter='while psql -XAtqc "SELECT 1" >/dev/null; do echo ordeal: transactions=1; sleep 0.2; done; exit 1'
both="loads:
  - name: shop
    pgbench: { scripts: [sql/order.sql], clients: 3, rate: 60/s, variables: { customers: 100 } }
  - { name: app, command: [/bin/sh, -c, '$counter'] }"

echo "what the policy does not allow refuses the run"
scenario command '[]' <<<"$both"
run 4 command
says 'load app: the policy of this node does not allow the command'
says "add that list to 'load-commands' in /var/lib/ordeal/agent/policy.yaml"
unchanged
scenario shell '[]' <<<"loads: [{ name: shop, pgbench: { scripts: [{ sql: '\\shell true' }] } }]"
run 4 shell
says 'line 1 of script inline: .* does not allow .shell'
unchanged

echo "a broken script ends the run before the first fault"
kill_primary='[{ fault: process.kill, target: { role: primary, process: everything }, expect: { writes: return } }]'
scenario typo "$kill_primary" <<<"loads: [{ name: shop, pgbench: { scripts: [{ sql: SELECT * FROM odrers }] } }]"
run 3 typo
reason_is "$run" 'load shop keeps failing: .*relation "odrers" does not exist'
! grep -q '"event":"fault.inject"' "$run/journal.ndjson" || fail "a fault was injected"
grep -q odrers "$run/logs/c1-load-shop.log" || fail "its output is not in the run directory"

echo "pgbench and a command across a failover"
allow "load-commands: [[/bin/sh, -c, '$counter']]"
scenario failover "$kill_primary" <<<"$both"
expect 0 "$ordeal" plan "$work/failover.yaml" -t "$topology"
says 'load shop on c1: pgbench, 3 clients at 60/s; sql/order.sql'
run 0 failover
says 'load +shop: [0-9]+ transactions \([0-9]+/s\), 0 errors, [1-3] aborted clients?, [0-9]+ restarts?'
sed -n 's/^  load  */table: /p' "$work/out"
rows=$(in_database n1 'SELECT count(*) FROM public.orders')
holds "$rows > 100 and $rows - 3 <= loads['shop']['transactions'] <= $rows + 1" # 3 may be in doubt
holds "30 < loads['shop']['phase_rates']['baseline'] < 90 and loads['shop']['latency_ms'] > 0"
holds "min(series['load.shop.transactions']) == 0 and max(series['load.shop.transactions'][-8:]) > 30"
holds "loads['app']['transactions'] > 5 and loads['app']['errors'] is None and loads['app']['restarts'] > 0"
! grep -q '^  warning .*load ' "$run/report.txt" || { cat "$run/report.txt" && fail "a warning"; }
reported "$run" 'last error: pgbench'
no_load_runs || fail "a load outlived the run"
password=$(on c1 cat "$(sed -nE 's/.*workload: .*password-file: "?([^ ,"]+).*/\1/p' "$topology")")
[ -n "$password" ] && ! grep -rqF -- "$password" "$run" || fail "the password is in the run directory"

echo "a replay needs only the run directory"
mv "$work/sql" "$work/elsewhere"
run=$work/replay
expect 0 "$ordeal" replay "$work/failover" --follow-roles -o "$run"
! grep 'differs.*loads' "$work/err" || fail "the loads differ"
holds "loads['shop']['transactions'] > 100 and loads['app']['transactions'] > 5"
mv "$work/elsewhere" "$work/sql"

echo "the client's agent is killed"
scenario agent '[{ pause: 4s }]' <<<"$both"
start_in_background agent
on c1 kill -9 "$(on c1 ps -eo pid,ppid,args | awk '$4 == "--agent" { print $1; exit }')"
until_ok 10 no_load_runs
ends_with 2
reason_is "$run" 'load shop did not run to the end'

echo "the orchestrator is killed"
scenario orchestrator '[{ pause: 10m }]' <<<"$both"
start_in_background orchestrator
kill -9 "$orchestrator"
ends_with 137
until_ok 60 no_load_runs
expect 3 "$ordeal" recover "$run"
holds "loads['shop']['transactions'] > 0 and 'lost the orchestrator' in loads['shop']['problem']"
grep -q '^progress: ' "$run/logs/c1-load-shop.log" || fail "its output is not in the run directory"
expect 0 "$ordeal" recover -t "$topology"
