#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 1800 s
# limit: 5400 s
# The orchestrator, or the agent that is at work, is killed at each step of keeping, restoring and discarding. At every step of
# every run, some member has an intact copy, and the commands that `ordeal recover` prints bring all members back.
# The WAL and the tablespace of the table orders are on a second volume. The archiver is pgBackRest.
#
# usage: tests/lab/last_copy_kills.sh BUILD [CASE...]
programs=$(mktemp -d /var/tmp/ordeal-kills.XXXXXX) # its own, for the sockets of the kill points
cp "$1"/variants/kill/ordeal* "$programs"
chmod 755 "$programs"
. tests/support/lab.sh "$programs" "t-kills-$$"
. tests/support/archive.sh
. tests/support/kept_copy.sh
trap 'status=$?; last_words $status; "$ordeal" lab down --name "$lab" >/dev/null 2>&1; rm -rf "$work" "$programs"; exit $status' EXIT
points='before-mark|copy-.*|before-(removing|installing)-data|without-file-system'

# Both tables have all their rows in a data directory that can start, or in a complete copy.
has_intact_copy() { # NODE
    # shellcheck disable=SC2016
    on "$1" sh -c 'for directory in "$0.ordeal-kept" "$0"; do
        [ "$directory" != "$0" ] || [ ! -e "$0.ordeal-restoring" ] || continue
        cd "$directory" && [ -s PG_VERSION ] && [ -s global/pg_control ] && ls pg_wal/0* >/dev/null &&
            [ "$(cat "$@" | grep -aoP "([0-9a-f]{32})\1{3}" | sort | uniq -d | wc -l)" -ge 30000 ] && exit
    done; exit 1' "$data" "${table_files[@]}" 2>/dev/null
}

require_intact_copy() { # WHEN
    local node
    for node in $members; do ! has_intact_copy "$node" || return 0; done
    fail "no intact copy $1"
}

kill_agent() { # PID of a job or of a fault's process
    local agent
    agent=$(ps -o ppid= -p "$1")
    kill -KILL "$1" $((agent))
}

# Runs the command, and kills the victim at the step with that number. `hit` names the step, or is empty if there were fewer.
killed_at() { # VICTIM NUMBER COMMAND...
    local node point pid count=0 runner
    hit=
    coproc holder { exec tests/support/hold_points.py "$programs" "$points" $members; }
    local from=${holder[0]} to=${holder[1]} helper=$!
    read -r _ <&"$from"
    "${@:3}" >"$work/killed.out" 2>&1 &
    runner=$!
    while kill -0 "$runner" 2>/dev/null; do
        read -r -t 0.2 node point pid <&"$from" || continue
        require_intact_copy "at $point on $node"
        if [ $((++count)) = "$2" ]; then
            hit="$point on $node"
            if [ "$1" = agent ]; then kill_agent "$pid"; else kill -KILL "$runner"; fi
        fi
        echo >&"$to"
    done 2>/dev/null # the shell reports the kill
    exec {to}>&-
    wait "$helper"
    code=0
    wait "$runner" 2>/dev/null || code=$?
    [ -n "$hit" ] || [ "$code" = 0 ] || { cat "$work/killed.out"; fail "exit code $code without a kill"; }
    require_intact_copy "after $hit"
}

is_idle() { "$ordeal" recover --if-idle -t "$topology" >"$work/out" 2>&1 || [ $? != 4 ]; }

# `recover RUN`, and then whatever it advises. Of an interrupted discard, it names the rest as a leftover.
recover_as_told() { # RUN
    until_ok 90 is_idle
    "$ordeal" recover "$1" -t "$topology" >"$work/out" 2>"$work/err" || true
    how=recover
    if unwrapped "$work/out" | grep -e --start-from >/dev/null; then
        how=start-from
        follow_printed_advice
    fi
    all_have_data
    "$ordeal" recover --accept -t "$topology" >"$work/out" 2>&1 || { cat "$work/out"; fail "not clean after $hit"; }
}

# Once the restore has begun, the data from before is in the copy, or the cluster was started from it.
require_old_data() { # RUN
    if [ "$how" = recover ] && grep -q '"ha.restore"' "$1/journal.ndjson"; then
        has_intact_copy "$(holders)" || fail "no copy remains after $hit"
    fi
}

disaster() { exec "$ordeal" run "$work/scenario.yaml" -t "$topology" -o "$1"; }
has_copy() { for node in $members; do ! on "$node" test -s "$data.ordeal-kept/PG_VERSION" || return 0; done; false; }
ensure_copy() { has_copy || run 0 "copy-$((++copies))"; }

case_disaster() { # room|no-room VICTIM
    local step run
    for ((step = 1; ; step++)); do
        run=$work/$1-$2-$step
        if [ "$1" = no-room ]; then
            expect 0 "$ordeal" recover --discard-copy -t "$topology"
            fill_volumes
        elif [ "$step" = 1 ]; then
            ensure_copy
        elif ! has_copy; then # so that each run has the same steps
            on n1 install -D -o postgres "$data/PG_VERSION" "$data.ordeal-kept/PG_VERSION"
            on n1 chown postgres "$data.ordeal-kept"
        fi
        killed_at "$2" "$step" disaster "$run"
        [ -n "$hit" ] || break
        recover_as_told "$run"
        [ "$1" = no-room ] || require_old_data "$run"
        echo "table: $1, $2 killed at $hit: exit code $code, then $how"
    done
    [ "$step" -gt 10 ] || fail "only $((step - 1)) steps"
    for node in $members; do on "$node" rm -f /var/lib/postgresql/filler; done
}

start_from() { exec "$ordeal" recover --start-from "$(holders)" --risk-all-data -t "$topology"; }

has_archived_all() { [ "$(sql "$(primary)" "SELECT count(*) FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready'")" = 0 ]; }

case_start_from() { # VICTIM
    local step
    ensure_copy
    for step in 1 2 3 4; do
        killed_at "$1" "$step" start_from
        [ -n "$hit" ] || fail "there is no step $step"
        until_ok 90 is_idle
        has_intact_copy "$(holders)" || fail "the copy is damaged after $hit"
        if [ "$(primary)" = "$(holders)" ]; then
            "$ordeal" recover --start-from "$(holders)" -t "$topology" >"$work/out" 2>"$work/err" || true
        else
            (start_from) >"$work/out" 2>"$work/err" || true
        fi
        says 'is the primary, and the other members follow it'
        all_have_data
        sql "$(primary)" 'SELECT pg_switch_wal()' >/dev/null
        until_ok 30 has_archived_all
        echo "table: start from the copy, $1 killed at $hit: repeated"
    done
}

discard() { exec "$ordeal" recover --discard-copy -t "$topology"; }

case_discard() { # VICTIM
    ensure_copy
    killed_at "$1" 1 discard
    [[ $hit == copy-invalid* ]] || fail "the step was $hit"
    until_ok 90 is_idle
    (discard) >/dev/null
    has_copies 0
    all_have_data
}

copies=0
lab_with_tables pgbackrest "$(command -v pgbackrest)" 's#data: 1GiB#&, wal: 1GiB#'
sed -i 's/for: 4s/for: 1s/; s/settle: 3s/settle: 1s/; /^  archive:/d' "$work/scenario.yaml"
for node in $members; do on "$node" install -d -o postgres -m 700 /srv/extra; done
sql n1 "CREATE TABLESPACE extra LOCATION '/srv/extra'"
sql n1 'ALTER TABLE orders SET TABLESPACE extra'
sql n1 CHECKPOINT
mapfile -t table_files < <(sql n1 "SELECT pg_relation_filepath(t) FROM unnest('{orders,customers}'::regclass[]) t")
run_cases disaster:{room,no-room}:{orchestrator,agent} {start-from,discard}:{orchestrator,agent} -- "${@:2}"
