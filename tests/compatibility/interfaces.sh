#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# alone: it compiles on all CPUs
# What users could write against each release still works; see interfaces.py.
. tests/support/lab.sh "$1" unused
. tests/support/releases.sh

for commit in a5febb8 6f6187e4; do
    build_release "$commit"
    /usr/bin/python3 tests/compatibility/interfaces.py "$work/$commit" "$ordeal" | sed "s/^/table: $commit: /"
done
