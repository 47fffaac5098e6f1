#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: fast
# ordeald --supervise and --stop, on the loopback device of a network namespace.
[ "$(id -u)" -ne 0 ] || [ "${2-}" = inside ] || exec unshare --net "$0" "$1" inside
. tests/support/lab.sh "$1" unused
ordeald=$1/ordeald
state=$work/state
trap 'status=$?; last_words $status; "$ordeald" --stop --state "$state" || true; rm -rf "$work"; exit $status' EXIT

ip link set lo up
"$ordeal" pki init "$work/pki" >/dev/null
"$ordeal" pki issue "$work/pki" n1 --role agent >/dev/null

# shellcheck disable=SC2120 # expect passes them
supervise() { # OPTION...: these override the usual ones
    "$ordeald" --supervise --node n1 --listen 127.0.0.1:7432 --ca "$work/pki/ca.crt" \
        --certificate "$work/pki/n1.crt" --key "$work/pki/n1.key" --state "$state" "$@"
}
supervisor() { tr -d ' ' <"$state/supervisor.pid"; }
guardian() { pgrep -P "$(supervisor)"; }
listens() { [ -n "$(ss -Hltn 'sport = 7432')" ]; }
nothing_runs() { ! pgrep -f -- "--state $state" >/dev/null; }
has_new_guardian() { [ "$(guardian)" != "$1" ] && [ "$(grep -c 'listening on' "$state/ordeald.log")" -eq 2 ]; }
is_rotated() { [ "$(stat -c %s "$state/ordeald.log")" -lt 10000 ]; }

# A failed start gives the agent's or the guardian's own reason, and leaves no process.
expect 64 "$ordeald" --supervise --node n1
expect 64 "$ordeald" --stop
expect 70 supervise --key "$work/missing.key"
says 'could not start the agent: .*missing\.key'
until_ok 5 nothing_runs
rm "$state/journal"
mkdir "$state/journal"
expect 70 supervise
says 'could not start the agent: could not open .*/journal: Is a directory'
rmdir "$state/journal"

# The command substitution would wait for a descriptor that the supervisor kept.
said=$(supervise 2>&1 7>&1) || fail "it did not start: $said"
listens || fail "it returned before the agent listened"
[ "$(ps -o sid= -p "$(supervisor)")" -eq "$(supervisor)" ] || fail "it has no session of its own"
expect 70 supervise
says "already running .*process $(supervisor)"
stop=$(sed -n 's/.*Stop it with: //p' "$work/err")

killed=$(guardian)
kill -KILL "$killed"
until_ok 10 has_new_guardian "$killed"

{ head -c 3000000 /dev/zero; echo newest; } >>"$state/ordeald.log"
until_ok 5 is_rotated
[ "$(stat -c %s "$state/ordeald.log.1")" -eq 1048576 ] || fail "the old log is not bounded"
grep -aq newest "$state/ordeald.log.1" || fail "the newest lines were dropped"

PATH=${ordeald%/*}:$PATH expect 0 sh -c "$stop"
nothing_runs || fail "--stop returned before the processes had ended"
expect 0 "$ordeald" --stop --state "$state"

# A killed supervisor takes the agent with it in an orderly way. Its pid may then be reused.
expect 0 supervise
: >"$state/ordeald.log"
kill -KILL "$(supervisor)"
until_ok 10 nothing_runs
grep -q 'undoing all open faults' "$state/ordeald.log" || fail "the guardian could not undo its faults"
sleep 60 &
echo $! >"$state/supervisor.pid"
expect 0 "$ordeald" --stop --state "$state"
kill $! || fail "--stop ended another process"
expect 0 supervise
