#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 80 s
# A run that ends in the middle of a failover brings the cluster back: asked to by a signal, it does so itself; killed, its
# work is done by `ordeal recover RUN`. Without the run's directory, `ordeal recover` lets standbys follow again that the
# runbook had switched off, or says that it cannot.
#
# test_ha_resume has the other moments of a failover.
. tests/support/phases.sh "$1" "t-failover-$$"

scenario=$work/failover.yaml
sed -e 's/^title: .*/title: The primary is killed/' -e '/^method:/,/^recovery:/d' "$work/short.yaml" >"$scenario"
cat >>"$scenario" <<'END'
method:
  - name: kill
    fault: process.kill
    target: { role: primary, process: everything }
    expect: { failover: yes }
recovery: { settle: 0s }
END

back() { # every member streams, nothing of the run is left
    until_ok 20 healthy
    until_ok 20 nothing_left
}

killed() { # PHASE
    end_run "$1" KILL
    [ "$code" -eq 137 ] || { cat "$run.out" "$run.err"; fail "$1 KILL: exit $code"; }
    expect 3 "$ordeal" recover "$run"
    says 'the orchestrator died'
    back
    report_says 3 '^ABORTED'
    nothing_lost "$run"
    add_row "$1" KILL 137 "$(seconds_since "$ended")"
}

asked() { # PHASE SIGNAL
    end_run "$@"
    [ "$code" -eq 3 ] || { cat "$run.out" "$run.err"; fail "$*: exit $code"; }
    back
    report_says 3 '^ABORTED'
    nothing_lost "$run"
    add_row "$1" "$2" 3 "$(seconds_since "$ended")"
}

# The second signal comes when the former primary is still down.
hurried() {
    local old pid
    old=$(primary) run=$work/hurried
    "$ordeal" run "$scenario" -t "$topology" -o "$run" >"$run.out" 2>"$run.err" &
    pid=$!
    until_ok 60 grep -q '"ha.promote"' "$run/journal.ndjson"
    kill -INT "$pid" && kill -TERM "$pid"
    expect 5 wait "$pid"
    grep -q "run \`ordeal recover $run\`" "$run.err" || fail "$(cat "$run.err")"
    cp "$run/journal.ndjson" "$work/journal"
    expect 0 "$ordeal" recover "$run"
    says "$old +following n. again"
    back
    [ "$(primary)" != "$old" ] || fail "$old is the primary again"
    cmp "$run/journal.ndjson" "$work/journal" || fail "the finished run was changed"
    report_says 5 '^NOT RECOVERED'
}

# The standbys are switched off, the primary is dead, and the operator starts it by hand.
switched_off() {
    local old
    old=$(primary)
    end_run elect KILL
    until_ok 20 no_fault
    expect 5 "$ordeal" recover -t "$topology"
    says 'has no upstream server, and there is no single primary'
    says 'replication disabled \(primary_conninfo is empty\): left by Ordeal'
    start_postgres "$old"
    expect 5 "$ordeal" recover -t "$topology" # the workload's table is the evidence of that run
    says "follows $old again; its replication had been disabled"
    says 'this deletes the data that the run wrote; `ordeal recover RUN`'
    ! grep -q 'replication disabled (' "$work/out" || fail "$(cat "$work/out")"
    until_ok 20 healthy
    expect 3 "$ordeal" recover "$run"
    back
    add_row elect KILL 137 "$(seconds_since "$ended")"
}

killed promote
asked fence INT
hurried
switched_off
for row in "${table[@]}"; do echo "table: $row"; done
