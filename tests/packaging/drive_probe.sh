#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: fast
# takes: 10 s
# The drive probe suspends only a Patroni that has a watchdog, and never leaves it suspended. A FIFO stands for the
# drive that hangs; tests/lab/certificate/storage.sh has the real one, and the real Patroni.
set -euo pipefail
. tests/support/assertions.sh
[ "$(id -u)" -eq 0 ] || skip "a lab needs root"
[ $$ -eq 1 ] || exec unshare --pid --fork --kill-child --mount-proc "$0" "$@"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$work"/{data/main,wal/pg_wal/archive_status}
touch "$work"/{data/main/PG_VERSION,watchdog}
echo 'import time; time.sleep(300)' >"$work/patroni"
file=$work/wal/ordeal-drive-probe

is_suspended() { [[ $(ps -o state= -p "$patroni") == T ]]; }
is_running() { ! is_suspended; }
has_noticed() { grep -q "$1" "$work/log"; }
hang() { mkfifo "$work/fifo" && mv "$work/fifo" "$file"; }

answer() {
    mv "$file" "$work/fifo"
    timeout 5 cat "$work/fifo" >/dev/null
    rm "$work/fifo"
}

expect 2 packaging/drive-probe 10s "$work/data"
expect 2 packaging/drive-probe 10 "$work/none"
expect 2 packaging/drive-probe 10 "$work/data/main"
expect 2 packaging/drive-probe 10 "$work/wal/pg_wal"

python3 "$work/patroni" &
patroni=$!
packaging/drive-probe 2 "$work/data" "$work/wal" >"$work/log" 2>&1 &
probe=$!
until_ok 10 test -s "$file"
hang
until_ok 10 has_noticed 'no Patroni has a watchdog open'
is_running || fail "a Patroni without a watchdog is suspended"

kill "$patroni"
python3 "$work/patroni" 3>"$work/watchdog" &
patroni=$!
until_ok 10 is_suspended
answer
until_ok 10 is_running

hang
until_ok 10 is_suspended
kill "$probe"
until_ok 10 is_running
