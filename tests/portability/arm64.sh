#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 40 s
# limit: 1800 s
# Everything cross-compiles for arm64 without a warning and installs. Under qemu-user, the unit
# tests of byte formats pass, and recorded runs get the same result as on this host.
. tests/portability/common "$1"
libraries=/var/cache/ordeal/debian-arm64-libraries
emulated() { qemu-aarch64 -L "$libraries" "$@"; }

build_for arm64
for program in "$work"/usr/lib/ordeal/ordeal*; do
    readelf -h "$program" | grep -q AArch64 || fail "$program is not for arm64"
done
emulated "$work/usr/sbin/ordeald" --version
for test in "${format_tests[@]}"; do emulated "build-arm64/$test"; done
same_results emulated "$work/usr/bin/ordeal"
