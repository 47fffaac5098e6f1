#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 300 s
# --set with Patroni's settings, on a lab with a long ttl. Each comparison takes over ten minutes.
. tests/support/lab.sh "$1" "t-compare-patroni-$$"
. tests/support/patroni.sh

sed 's/ttl: 20/ttl: 45/; s/failover: 45s/failover: 75s/' topologies/lab-patroni.yaml >"$work/slow.yaml"
sed 's|clients: 8, rate: 300/s|clients: 2, rate: 50/s|' scenarios/power-loss-primary.yaml >"$work/power-loss.yaml"
lab_up -t "$work/slow.yaml"
patronictl show-config >"$work/before"
faster=ttl=20

is_as_before() { patronictl show-config | cmp -s - "$work/before"; }
compare() { "$ordeal" compare-servers "$lab" "$lab" --with "$work/power-loss.yaml" "$@"; }

refuses() { # CODE SETTINGS MESSAGE: although the first --set is sound
    expect "$1" compare --set loop_wait=2 --set "$2" -o "$work/never"
    says "$3"
    [ ! -e "$work/never" ] || fail "a run has begun before $2 was refused"
}

case_refused() { # F38
    refuses 64 ttl=10 'ttl: Patroni does not use a value below 20'
    refuses 64 'work_mem=64kB; ttl=40' 'as postgresql.parameters.work_mem'
    refuses 4 retry_timeout=30 'Patroni would override loop_wait 5 and retry_timeout 30 with ttl 45'
    refuses 4 loop_wiat=2 'no setting loop_wiat'
    refuses 4 work_mem=much 'invalid value for parameter "work_mem"'
}

case_run() {
    local node
    run=$work/run
    expect 0 "$ordeal" run power-loss-primary -t "$topology" -o "$run" --set "$faster"
    holds "f['predicted']['max_ms'] < 30000 and f['time_ms'] < 30000"
    journal_has '"event":"settings.end".*"held":true'
    ! grep -q '\.\.\.$' "$run/summary.txt" || fail "the summary cuts a line off" # F43
    is_as_before || fail "Patroni's configuration has changed"
    for node in n1 n2 n3; do # F41
        [ -s "$run/logs/$node-postgresql.log" ] || fail "no log of $node"
        [ "$(grep -c 'read-only transaction' "$run/logs/$node-postgresql.log")" -lt 10 ] ||
            fail "the probes fill the log of $node"
    done
}

case_killed() {
    "$ordeal" run power-loss-primary -t "$topology" -o "$work/killed" --set "$faster" >"$work/killed.out" 2>&1 &
    until_ok 60 grep -qs '"event":"settings"' "$work/killed/journal.ndjson"
    ! is_as_before || fail "the settings were not changed"
    kill -KILL $!
    until_ok 60 is_as_before
    expect 3 "$ordeal" recover "$work/killed"
}

case_overridden() { # F40
    patronictl edit-config --force -q -s ttl=10 -s loop_wait=2 -s retry_timeout=3
    until_ok 30 eval '"$ordeal" doctor -t "$topology" >"$work/out"; grep -q "Patroni uses ttl 20 instead of 10$" "$work/out"'
    patronictl edit-config --force -q --replace - <"$work/before"
    until_ok 30 eval '"$ordeal" doctor -t "$topology" >"$work/out"; ! grep -q manager-overrides "$work/out"'
}

finding() { # SETTINGS
    compare --set "$1" --rounds 4 --measure failover -o "$(mktemp -u -p "$work")" >"$work/out" 2>"$work/err" || true
    sed 's/^/table: /' "$work/out"
    says '^4 of 4 rounds count'
    is_as_before || fail "Patroni's configuration has changed"
}

case_better() {
    finding "$faster"
    says '^failover .* better: '
}

case_same() {
    finding maximum_lag_on_failover=2097152
    says '^failover .* (no significant difference|to tell) '
}

run_cases refused run killed overridden + better same -- "${@:2}"
