#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 600 s
# limit: 1800 s
# alone: it compiles on all CPUs
# The README's commands work in a minimal root of Debian unstable, with its libraries, PostgreSQL
# and pgBackRest. Neither its GCC nor its clang has a warning.
. tests/support/lab.sh "$1" t-newest
. tests/support/bare_host.sh

DEBIAN_RELEASE=sid host_up
expect 0 in_host apt-get install -y --no-install-recommends make git clang-22
git clone --quiet . "$host/root/clone" # lint needs the history
git diff --binary HEAD | git -C "$host/root/clone" apply --allow-empty --index

case_demo() {
    expect 0 in_clone demo WERROR=1
    expect 0 in_clone -s -j"$(nproc)" CC=clang-22 BUILD=build-clang WERROR=1
    expect 0 in_host /root/clone/build-clang/ordeal lab up --name "$lab"
    expect 0 in_host /root/clone/build-clang/ordeal run primary-kill
    expect 0 in_host /root/clone/build-clang/ordeal lab down
    in_host dpkg-query -W -f 'table: ${Package} ${Version}\n' gcc clang-22 libc6 postgresql pgbackrest
}

case_check() {
    cp /etc/ssl/certs/ca-certificates.crt "$host/etc/host-certificates.crt" # for a proxy of PyPI
    expect 0 in_host env PIP_CERT=/etc/host-certificates.crt make -C /root/clone check WERROR=1
    grep -E '^[0-9]+ passed, 0 failed' "$work/out" | sed 's/^/table: /'
}

run_cases demo + check -- "${@:2}"
