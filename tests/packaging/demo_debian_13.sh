#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 800 s
# limit: 1800 s
# alone: it compiles on all CPUs
# `make demo` passes in a minimal Debian 13 root that has only make and git, with that release's
# PostgreSQL and without a warning from its compiler.
. tests/support/lab.sh "$1" demo-13
. tests/support/bare_host.sh

DEBIAN_RELEASE=trixie host_up
expect 0 in_host apt-get install -y --no-install-recommends make git
clone
expect 0 in_clone demo WERROR=1
sed -n '/^scenario /,/^$/s/^./table: &/p' "$work/out"
grep -q '"17\.[0-9]* (Debian' "$host"/root/clone/runs/demo-*/*-primary-kill/journal.ndjson ||
    fail "the lab did not run Debian's PostgreSQL 17"
