#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: unit
# takes: 12 s
# tests/run fails a test that leaves a daemon behind, and kills the daemon with its children. It accepts
# a process that is about to end, and keeps the status of a test that leaves nothing.
set -euo pipefail
. tests/support/assertions.sh
work=$(mktemp -d)
export group=/sys/fs/cgroup/freezer/ordeal-test-$$
trap 'rm -rf "$work"; [ ! -d "$group" ] || rmdir "$group"' EXIT

cp --parents tests/run tests/support/{environment.sh,end-leftovers} "$work"
install -D -t "$work/build/tests/support/tools" "$1/tests/support/tools/reaper"
cd "$work"
add_test() { printf '#!/bin/bash\n# tier: unit\n%s\n' "$2" | install -D /dev/stdin "tests/unit/$1.sh"; } # NAME COMMAND

# As a server does, the daemon has a session of its own, and nothing of the test's environment. Where this
# user may use the freezer of cgroup v1, it is frozen too, as after a test of a freeze that has failed.
# shellcheck disable=SC2016 # expanded by the test
add_test daemon 'mkfifo started
    env -i setsid -f sh -c "sleep 600 & echo \$\$ \$! >started; wait"
    cat started >pids
    mkdir "$group" || exit 0
    for pid in $(<pids); do echo "$pid" >"$group/cgroup.procs"; done
    echo FROZEN >"$group/freezer.state"'
add_test ending 'sleep 1 &'
add_test skipped 'echo reason; exit 77'
add_test late $'# limit: 3 s\nsetsid -w sh -c "sleep 5; touch ended"' # SIGTERM does not reach that session
add_test killed 'kill -KILL $$'
expect 1 env -u CI -u TIER TEST_JOBS=5 tests/run build
read -r daemon child <pids
says "^FAIL: the test left process $daemon running: sh -c sleep 600"
says '^FAIL tests/unit/daemon.sh '
[[ ! -e /proc/$daemon && ! -e /proc/$child ]] || fail "the daemon or its child still runs"
says '^ok   tests/unit/ending.sh '
says '^skip tests/unit/skipped.sh: reason'
says '^FAIL tests/unit/killed.sh \(status 137'
says '^FAIL tests/unit/late.sh \(status 124, time limit'
[ -e ended ] || fail "tests/run has ended before a test that was out of time"
says '^1 passed, 3 failed, 1 skipped'
