#!/bin/bash
# SPDX-License-Identifier: MIT
# tier: fast
# Scripts as root through a real sshd and sudo: arguments, bytes, exit codes and daemons.
# shellcheck disable=SC2016,SC2317 # scripts are expanded remotely; cases are called through check
# shellcheck source=tests/support/sshd.sh
. "$(dirname "$0")/../../../support/sshd.sh"
server 127.0.0.1:22 -h $work/host_ed25519
host=deploy@127.0.0.1
head -c 3000000 /dev/urandom >data

returns_input() { "$remote_run" -n 2 -f data $host cat 2>out | cmp - <(cat data data); }

passes_arguments() {
    local words=('' "it's" $'two\nlines\n' '\n\\ \0101' '$(id) `id` "*"' $'\xff\xc3\xa4' -n)
    "$remote_run" $host 'printf "<%s>" "$@"' "${words[@]}" 2>out | cmp - <(printf '<%s>' "${words[@]}")
}

check "the environment" exits_with 0 '0 / C 0022 /usr/local/sbin:' \
    "$remote_run" $host 'echo "$(id -u) $PWD $LC_ALL $(umask) $PATH"'
check "arguments" passes_arguments
check_both "bytes" returns_input
check "unread input" exits_with 0 $'one\none' "$remote_run" -n 2 -f data $host 'echo one'
check "a failure" exits_with 3 $'first\nlast\n*failed: first; last' \
    "$remote_run" $host 'echo first >&2; echo last >&2; (exit 3); exit 0'
check "a daemon" exits_with 0 $'started\nstarted' \
    "$remote_run" -n 2 -t 5000 $host 'setsid sleep 60 </dev/null >/dev/null 2>&1 & echo started'
check "an unknown host key" refuses "is unknown: ssh-ed25519 $(fingerprint host_ed25519)" -k /dev/null $host
finish
