#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 45 s
# An orchestrator that is killed in any phase of a run leaves nothing behind: the nodes are clean by themselves, the report
# judges what there is and never passes, and `ordeal recover RUN` ends the run.
#
# At an injection, while a fault holds, and before the checks.
# test_disturbed_runs has the other phases.
. tests/support/phases.sh "$1" "t-killed-$$"

killed() { # PHASE: others end it
    local clean
    end_run "$1" KILL
    [ "$code" -eq 137 ] || { cat "$run.out" "$run.err"; fail "$1 KILL: exit $code"; }
    report_says 5 'the journal has no end'
    until_ok 20 no_fault # by its lease: nobody has asked for anything yet
    clean=$(seconds_since "$ended")
    expect 3 "$ordeal" recover "$run"
    says 'the orchestrator died'
    junit_agrees "$run" 3
    until_ok 20 healthy
    until_ok 20 nothing_left
    report_says 3 'the orchestrator died'
    add_row "$1" KILL 137 "$clean"
}

# Nobody ends this one before the next run, which keeps its table: what it wrote is judged by that, and by no other.
forgotten() { # PHASE
    end_run "$1" KILL
    local died=$run
    report_says 5 'the journal has no end'
    until_ok 20 no_fault
    add_row "$1" KILL 137 "$(seconds_since "$ended")"
    until_ok 20 healthy
    finish
    grep -q 'its table is kept in schema ordeal_' "$work/after/journal.ndjson" || fail "the next run says nothing of it"
    expect 3 "$ordeal" recover "$died"
    nothing_lost "$died"
    grep -q '"event":"present".*"tokens":[1-9]' "$died/journal.ndjson" || fail "its table was not read"
    until_ok 20 nothing_left
}

killed inject
killed collect
forgotten hold
