#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 270 s
# limit: 3600 s
# A failover and a restore on each version of PostgreSQL.
#
# EXTENT=full: MultiXact contention on each, and the profile smoke on the oldest and the newest.
set -euo pipefail
[ "$(id -u)" -eq 0 ] || { echo "a lab needs root" && exit 77; }
[ "${EXTENT-}" = full ] || export CASES=failover
env -u MAKEFLAGS make -s check-versions BUILD="$1" | sed 's/^ok  /table:/; s/^skip /not run: /'
