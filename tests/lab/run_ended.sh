#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 60 s
# A run that is asked to end in one of six phases undoes everything, leaves nothing behind and never passes: SIGINT,
# SIGTERM, two of them.
# A variant of run_interrupt.sh, in further phases.
. tests/support/phases.sh "$1" "t-ended-$$"

asked() { # PHASE SIGNAL...: it ends itself
    local wanted=3 clean
    end_run "$@"
    [ "$1" != report ] || wanted=0 # all is undone, and what was judged stands
    if [ $# -eq 3 ] && grep -q '"event":"recovery.timeout"' "$run/journal.ndjson"; then
        wanted=5 # who leaves at once may leave before a standby streams again: then it says so
        reason_is "$run" 'the cluster did not recover'
    fi
    [ "$code" -eq "$wanted" ] || { cat "$run.out" "$run.err"; fail "$1 $2: exit $code, not $wanted"; }
    tail -n 1 "$run/journal.ndjson" | grep -q '"event":"run.end"' || fail "$run: no end in the journal"
    until_ok 20 no_fault
    until_ok 20 healthy
    until_ok 20 nothing_left
    clean=$(seconds_since "$ended")
    report_says "$code" .
    add_row "$1" "${*:2}" "$code" "$clean"
}

asked preflight INT
asked baseline TERM
asked hold INT TERM
asked recovery INT
asked checks TERM
asked report TERM
finish
