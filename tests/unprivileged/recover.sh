#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 40 s
# Two signals end a run just after the built-in failover. What the run and `doctor` then advise
# brings the former primary back as a standby, and the verdict stands.
# shellcheck disable=SC2016 # the backquotes are those of the messages
. tests/support/ordinary_user.sh "$1"
ordeal=$1/ordeal topology=
trap 'jobs -p | xargs -r kill -KILL; [ ! -e "$topology" ] || scripts/loopback down "$topology"; rm -rf "$work"' EXIT
topology=$(STARTED_BY=$work scripts/loopback up "$1")
cluster=${topology%/*}

"$ordeal" run primary-kill -t "$topology" -o "$work/run" >"$work/run.out" 2>&1 &
run=$!
until_ok 120 grep -q '"ha.promote"' "$work/run/journal.ndjson"
kill -INT $run
kill -TERM $run
expect 5 wait $run
grep -qF "run \`ordeal recover $work/run\`" "$work/run.out" || fail "$(cat "$work/run.out")"
[ ! -e "$cluster/n1/data/standby.signal" ] || fail "the run has repaired n1 itself"
cp -a "$work/run" "$work/before"

"$ordeal" doctor -t "$topology" 2>&1 | tr -s ' \n' ' ' >"$work/doctor" || true
grep -qF 'run `ordeal recover RUN`' "$work/doctor" || fail "$(cat "$work/doctor")"

expect 0 "$ordeal" recover "$work/run"
says 'n1 +following n. again'
[ -e "$cluster/n1/data/standby.signal" ] || fail "n1 did not become a standby"
diff -r "$work/before" "$work/run" || fail "the finished run was changed"
expect 5 "$ordeal" report "$work/run"
expect 0 "$ordeal" recover "$work/run"
! grep repairing "$work/out" || fail "a healthy cluster was repaired"
