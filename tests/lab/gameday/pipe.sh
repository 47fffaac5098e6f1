#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 90 s
# Game days from a pipe. A skip, a stop, the end of input, too long a wait and the death of ordeal
# never pass, and leave no fault.
. tests/support/lab.sh "$1" "t-gamepipe-$$"
topology=$labs/$lab/topology.yaml
here=tests/lab/gameday

play() { # CODE NAME SCENARIO [OPTION...]
    expect "$1" "$ordeal" gameday "$3" -t "$topology" -o "$work/$2" "${@:4}"
}
journaled() { grep -q "$2" "$work/$1/journal.ndjson"; }
no_fault() { "$ordeal" status -t "$topology" >"$work/status" || true; grep -q n1 "$work/status" && ! grep -q process.freeze "$work/status"; }

lab_up
play 64 profile smoke </dev/null
says 'a game day plays one scenario'

play 3 ended "$here/long-fault.yaml" </dev/null
says 'ABORTED +stopped at the end of input before step freeze'
! journaled ended '"step.start"' || fail "the end of input started a step"

# The step is optional, and its skip still counts.
play 2 skipped "$here/two-steps.yaml" <<<$'skip\ngo\nnote paged'
says 'step freeze was skipped: the operator said skip'
says 'time to detect: 0\.[0-9] s; time to recover: [0-9.]+ s; first note: paged'

# Steps that overlap start only when both are decided, and then as they are timed.
cat >"$work/overlap.yaml" <<'END'
schema: ordeal/scenario-1
title: Overlap
baseline: { for: 1s }
method:
  - { name: freeze, fault: process.freeze, target: { role: standby, process: walreceiver }, for: 3s }
  - { name: kill, fault: process.kill, target: { role: primary, process: backend }, at: freeze + 1s }
checks: { durability: {} }
END
mkfifo "$work/keys"
exec {keys}<>"$work/keys"
echo go >&$keys
play 3 undecided "$work/overlap.yaml" --max-wait 2s <&$keys
says 'Start step kill\?'
says 'waited for the operator for more than 2s'
! journaled undecided '"step.start"' || fail "a step started before its group was decided"
play 0 overlap "$work/overlap.yaml" <<<$'go\ngo'
[ "$(grep -o '"event":"fault\.\(injected\|undone\)"' "$work/overlap/journal.ndjson" | cut -d. -f2 | tr -d '"\n')" = \
    injectedinjectedundone ] || fail "the faults did not overlap"

# The target goes down during the wait: the step is shown again, and a go finds no steady state.
"$ordeal" gameday "$here/long-fault.yaml" -t "$topology" -o "$work/moved" <&$keys >"$work/moved.out" 2>&1 &
player=$!
until_ok 60 grep -q 'Start step' "$work/moved.out"
target=$(sed -n 's/.*now: //p' "$work/moved.out")
# shellcheck disable=SC2016 # the node's shell expands it
on "$target" sh -c 'kill -INT "$(head -n 1 "$1/postmaster.pid")"' sh "$(sed -n 's/^  data: //p' "$topology")"
until_ok 30 grep -q "now: n[^${target#n}]" "$work/moved.out"
echo go >&$keys
expect 3 wait $player
grep -q 'no fault was injected' "$work/moved.out" || fail "a fault hit an unhealthy cluster"

interrupt() { # NAME: starts a game day, and returns during its fault
    echo go >&$keys
    "$ordeal" gameday "$here/long-fault.yaml" -t "$topology" -o "$work/$1" <&$keys >"$work/$1.out" 2>&1 &
    player=$!
    until_ok 60 journaled "$1" '"fault.injected"'
    ! no_fault || fail "the fault is not active"
}

interrupt stopped
echo stop >&$keys
expect 3 wait $player
no_fault || fail "the stop left the fault"

interrupt killed
kill -KILL $player
until_ok 20 no_fault
expect 3 "$ordeal" recover "$work/killed"
! grep -q 'http-equiv="refresh"' "$work/killed/report.html" || fail "the page still refreshes"
