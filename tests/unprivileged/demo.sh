#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 150 s
# alone: its servers have no cgroups, so the memory pressure of other tests would count as theirs
# The demo passes as an ordinary user. It leaves no process and no cluster, also after Ctrl-C while
# the cluster starts or while a fault is active.
. tests/support/ordinary_user.sh "$1"
trap '[ -z "$(jobs -rp)" ] || kill -INT -- "-$demo"; wait; rm -rf "$work"' EXIT
ln -s "$PWD"/{tests,scenarios,scripts} "$work"
build=$(realpath "$1")

find_cluster() {
    local pid
    for pid in $(pgrep -g "$demo"); do
        cluster=$(readlink "/proc/$pid/cwd" | grep -o '^.*/loopback\.[[:alnum:]]*') && return
    done
    return 1
}

start_demo() { # in its own process group, as a terminal does
    rm -rf "$work/runs"
    STARTED_BY=$work setsid env --default-signal=INT -C "$work" scripts/demo "$build" loopback >"$work/out" 2>"$work/err" &
    demo=$!
    until_ok 20 find_cluster
}

ends_with() { # CODE
    local code=0
    wait "$demo" || code=$?
    [ $code -eq "$1" ] || { cat "$work/err" "$work/out"; fail "exit $code, not $1"; }
    until_ok 5 nothing_left "$cluster"
}

start_demo
until_ok 60 test -e "$cluster/n2/data/postmaster.pid"
kill -INT -- "-$demo"
ends_with 130

start_demo
until_ok 120 grep -rq --include=journal.ndjson '"fault.injected"' "$work/runs"
kill -INT -- "-$demo"
ends_with 3

start_demo
ends_with 0
says "root's full privileges would add"
says 'primary n1, standbys n2 and n3'
says 'ANY 1 \(n2, n3\)'
if command -v wal-g; then says 'archiver +WAL-G'; else says 'archiver +pgBackRest; for WAL-G'; fi
[ -s "$work/$(sed -n 's/^full report: //p' "$work/out")" ] || fail "there is no report"
sed -n '/^scenario /,/^$/s/^./table: &/p' "$work/out"
