#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: fast
# takes: 40 s
# alone: its servers have no cgroups, so the memory pressure of other tests would count as theirs
# An ordinary user's cluster refuses the faults that need root, undoes a freeze after the agent and
# `ordeal` are killed, fails over, restores its archive, and leaves nothing behind.
. tests/support/ordinary_user.sh "$1"
ordeal=$1/ordeal topology=
trap 'jobs -p | xargs -r kill -KILL; [ ! -e "$topology" ] || scripts/loopback down "$topology"; rm -rf "$work" "${stray-}"' EXIT
topology=$(STARTED_BY=$work scripts/loopback up "$1")
cluster=${topology%/*}

needs_root() { # FAULT OPTION...
    expect 4 "$ordeal" inject "$@" --target n3 --for 1s -t "$topology"
    says "$1: it needs root"
}
needs_root network.partition --with peers=n2
needs_root disk.fill
needs_root memory.limit --with memory=64MiB
needs_root memory.pressure --with usage=50%
needs_root process.freeze --with process=everything --with method=cgroup

expect 0 "$ordeal" plan primary-kill -t "$topology"
! grep -F '{node}' "$work/out" || fail "the plan has a placeholder"
expect 4 "$ordeal" deploy -t "$topology"
says 'do not support \{node\}'

# What else the user does on this host during a run is not a leftover.
"$ordeal" run archive-and-primary-kill -t "$topology" -o "$work/run" >"$work/out" 2>&1 &
run=$!
until_ok 120 grep -q '"step.start"' "$work/run/journal.ndjson"
stray=$(mktemp /tmp/ordeal-stray.XXXXXX)
sleep 600 &
kill -STOP $!
wait $run || { cat "$work/out"; fail "the run did not pass"; }
nothing_lost "$work/run"
reported "$work/run" 'restored [1-9][0-9]* of'
[ -e "$cluster/n1/data/standby.signal" ] || fail "n1 did not become a standby"

postmaster=$(head -n 1 "$cluster/n3/data/postmaster.pid")
states() { ps -o state= --pid "$postmaster" --ppid "$postmaster" | sort -u | tr -d 'Z\n'; }
frozen() { [ "$(states)" = T ]; }
thawed() { [[ $(states) =~ ^[RSD]+$ ]]; }
read -r supervisor <"$cluster/n3/agent/supervisor.pid"
agent=$(pgrep -x ordeald -P "$(pgrep -P "$supervisor")")
"$ordeal" inject process.freeze --target n3 --with process=everything --for 5m -t "$topology" &
until_ok 20 frozen
kill -STOP $! "$agent" # neither may react to the death of the other
kill -KILL "$agent"
kill -KILL $!
wait $! || true
until_ok 20 thawed

expect 0 scripts/loopback down "$topology"
until_ok 5 nothing_left "$cluster"
