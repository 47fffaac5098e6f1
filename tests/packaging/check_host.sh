#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: fast
# `make demo` and `make check` stop on a host that cannot run a lab, before they install or build.
. tests/support/lab.sh "$1" unused

# This tree has no installer and no sources, so any further step would fail with another message.
cp --parents Makefile packaging/*.mk tests/*/*.mk tests/check-host "$work"
chmod -R a+rX "$work"
refused() { # PATTERN COMMAND...: that runs make
    local target
    for target in demo check; do
        expect 2 "${@:2}" env -u MAKEFLAGS make -j2 -C "$work" $target </dev/null
        says "$1"
        says '^  make unit'
        says "$(sed -n 's/^ *options://p' .github/workflows/*.yml)"
        ! grep install-packages "$work/err" || fail "make $target went on"
    done
}
# shellcheck disable=SC2016 # expanded in the namespace
after() { unshare --mount sh -ec "$1"'; exec "$@"' sh "${@:2}"; }

expect 0 tests/check-host demo
refused '^  root;' setpriv --reuid nobody
refused 'create namespaces' setpriv --bounding-set -sys_admin --inh-caps -sys_admin
refused 'loop devices' after 'mount -t tmpfs none /dev'
refused 'cgroup controller memory' after 'umount --lazy /sys/fs/cgroup'
