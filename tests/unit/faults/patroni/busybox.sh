#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: fast
# Patroni is found with an Alpine image's programs. Unlike Debian's BusyBox, its grep has no -z.
set -euo pipefail
work=$(mktemp -d)
trap 'jobs -p | xargs -r kill; rm -rf "$work"' EXIT
mkdir "$work/bin"
if busybox=$(command -v busybox); then
    for name in sh awk grep sed; do ln -s "$busybox" "$work/bin/$name"; done
else
    echo "not run: BusyBox is not installed"
fi

mkfifo "$work/started"
start() { # NAME [ARGUMENT]
    echo "import time; open('$work/started', 'w').close(); time.sleep(600)" >"$work/$1"
    python3 "$work/$1" "${@:2}" &
    cat "$work/started"
}

is_found() { # PID
    # shellcheck disable=SC2016 # expanded by that shell
    PATH=$work/bin:$PATH sh -euc '
        grep() { case $1 in -*z*) return 2 ;; esac; command grep "$@"; }
        . lib/os/owner.sh; . faults/patroni/patroni.sh; patroni_processes "$(id -u)"' >"$work/found"
    grep -qx "$1" "$work/found"
}

start patroni /etc/postgres.yml
is_found $! || { echo "Patroni is not found" && exit 1; }
start patroni.py
is_found $! || { echo "patroni.py without an argument is not found" && exit 1; }
start not-patroni patroni
! is_found $! || { echo "another program is taken for Patroni" && exit 1; }
