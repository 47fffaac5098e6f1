#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 1800 s
# limit: 5400 s
# The orchestrator, the agent that is at work, or its node is killed at each step of erasing, keeping, restoring and discarding. At
# every step of every run, some member has an intact copy, and the commands that `ordeal recover` prints bring all members and all
# of their other files back.
# The WAL and the tablespace of the table orders are on a second volume. The archiver is pgBackRest.
#
# usage: [STEPS='POINT...'] tests/lab/last_copy_kills.sh BUILD [CASE...]
. tests/support/kill_points.sh "$1" "t-kills-$$"
. tests/support/archive.sh
. tests/support/kept_copy.sh
. tests/support/other_files.sh
erase_steps='before-inject inside-inject after-inject before-removing-data before-installing-data inside-undo while-deleting
    while-returning'
points='before-mark|copy-.*|before-(removing|installing)-data|(before|inside|after)-inject|inside-undo|while-.*'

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

at_point() { [[ $2 == while-* && $3 -gt 1 ]] || require_intact_copy "at $2 on $1"; }

# `recover RUN`, and then whatever it advises.
recover_as_told() { # RUN
    require_intact_copy "after $hit"
    until_ok 90 is_idle
    "$ordeal" recover "$1" -t "$topology" >"$work/out" 2>"$work/err" || true
    how=recover
    if unwrapped "$work/out" | grep -e --start-from >/dev/null; then
        how=start-from
        follow_printed_advice
    fi
    all_have_data
    for node in $members; do until_ok 30 has_files "$node"; done
    expect 0 "$ordeal" recover -t "$topology"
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

volume_erased() { exec "$ordeal" run "$work/erased.yaml" -t "$topology" -o "$1"; }

case_volume_erased() { # VICTIM
    local step run
    for step in ${STEPS-$erase_steps}; do
        run=$work/erased-$1-$step
        killed_at "$1" "$step" volume_erased "$run"
        recover_as_told "$run"
        echo "table: volume-erased, $1 killed at $hit: exit code $code, then $how"
    done
}

case_disaster() { # VICTIM
    local step run
    for step in ${STEPS-before-mark $erase_steps copy-filled copy-complete before-removing-data:2 before-installing-data:2}; do
        run=$work/disaster-$1-$step
        discard_copy
        killed_at "$1" "$step" disaster "$run"
        recover_as_told "$run"
        require_old_data "$run"
        echo "table: disaster, $1 killed at $hit: exit code $code, then $how"
    done
}

start_from() { exec "$ordeal" recover --start-from "$(holders)" --risk-all-data -t "$topology"; }

has_archived_all() { [ "$(sql "$(primary)" "SELECT count(*) FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready'")" = 0 ]; }

case_start_from() { # VICTIM
    local step
    ensure_copy
    for step in before-mark before-mark:2 before-removing-data before-installing-data; do
        killed_at "$1" "$step" start_from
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
    killed_at "$1" copy-invalid discard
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
until_ok 10 all_have n1 2
for node in n2 n3; do sql "$node" CHECKPOINT; done
mapfile -t table_files < <(sql n1 "SELECT pg_relation_filepath(t) FROM unnest('{orders,customers}'::regclass[]) t")
sed 's|300/s|50/s|; s/for: 3s/for: 1s/; s/settle: 3s/settle: 1s/' scenarios/volume-erased.yaml >"$work/erased.yaml"
# shellcheck disable=SC2086
plant_files $members
run_cases {volume-erased,disaster}:{orchestrator,agent,node} {start-from,discard}:{orchestrator,agent} -- "${@:2}"
