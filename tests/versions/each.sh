#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 270 s
# limit: 3600 s
# A failover and a restore on each version of PostgreSQL.
# The soak has MultiXact contention on the oldest, on the newest, and on 17, which renamed the caches.
set -euo pipefail
. tests/support/assertions.sh
build=$1
[ "$(id -u)" -eq 0 ] || skip "a lab needs root"

check_versions() { # CASE [VARIABLE=VALUE...]
    env -u MAKEFLAGS CASES="$1" make -s check-versions BUILD="$build" "${@:2}" | sed 's/^ok  /table:/; s/^skip /not run: /'
}
case_failover() { check_versions failover; }
case_multixact() { check_versions multixact VERSIONS='13 17 18'; }

run_cases failover + multixact -- "${@:2}"
