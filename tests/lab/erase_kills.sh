#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 1600 s
# limit: 3600 s
# The orchestrator or the agent is killed at each step of volume-erased, on volumes without room for two copies. `ordeal recover RUN`
# then leaves a healthy cluster, and in the end the application has come to no harm (tests/support/bystander.sh).
#
# usage: [STEPS='POINT...'] tests/lab/erase_kills.sh BUILD [orchestrator | agent]...
. tests/support/kill_points.sh "$1" "t-erase-kills-$$"
. tests/support/bystander.sh
steps='before-inject inside-inject after-inject before-saving-wal after-saving-wal while-deleting before-unblocking
    before-installing-data inside-undo while-returning'
points=$(tr -s ' \n' '|' <<<"$steps")

volume_erased() { exec "$ordeal" run "$work/erased.yaml" -t "$topology" -o "$1"; }
at_point() { :; }

case_killed() { # VICTIM
    local step run node
    for step in ${STEPS-$steps}; do
        run=$work/$1-$step
        # After a crash, PostgreSQL may ignore archive_timeout until its next checkpoint.
        sql "$(primary)" 'SELECT pg_switch_wal()' >/dev/null
        until_ok 30 has_backlog
        killed_at "$1" "$step" volume_erased "$run"
        until_ok 90 is_idle
        "$ordeal" recover "$run" -t "$topology" >"$work/recover.out" 2>&1 || true
        for node in $members; do until_ok 30 has_files "$node" || cat "$work/recover.out"; done
        expect 0 "$ordeal" recover -t "$topology"
        until_ok 10 all_have "$(primary)" 2
        echo "table: $1 killed at $hit: exit code $code"
    done
}

bystander_begin "$(with_small_volumes topologies/lab-archive.yaml)"
sed 's|300/s|50/s|; s/for: 3s/for: 1s/' scenarios/volume-erased.yaml >"$work/erased.yaml"
victims=("${@:2}")
run_cases killed:orchestrator killed:agent -- "${victims[@]/#/killed:}"
bystander_end
