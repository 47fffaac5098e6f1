#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: fast
# Where no lab can start, `make demo` and `make check` do without one, as an ordinary user. `.ci/run`
# and `make check-full` stop there, before they install or build.
. tests/support/lab.sh "$(realpath "$1")" unused

# A tree without sources, in a directory that only root can enter. Its tests print who ran them.
tree=$work/tree
mkdir -p "$tree"/{agents,docs,faults,lib,orchestrator,scenarios,topologies,.github,tests/{unit,lab,unprivileged}}
cp --parents Makefile LICENSE .ci/run packaging/*.mk tests/*.mk tests/*/*.mk tests/run tests/support/{environment.sh,end-leftovers} \
    scripts/{check-host,as-user,install-packages} "$tree"
install -D -t "$tree/build/tests/support/tools" "$1/tests/support/tools/reaper"
add_script() { # PATH TIER COMMAND
    printf '%s\n' '#!/bin/sh' "# tier: $2" "$3" | install /dev/stdin "$tree/tests/$1"
}
# shellcheck disable=SC2016 # expanded by the scripts
{
    add_script unit/one.sh unit 'echo "table: unit as $(id -un)"'
    add_script unprivileged/one.sh fast 'echo "table: loopback as $(id -un)"'
    add_script lab/one.sh fast 'echo "table: lab as $(id -un)"'
    add_script ../scripts/demo full 'echo "demo on $2 as $(id -un)"; mkdir -p runs && touch "runs/$2"'
}
chmod -R a+rwX "$tree"
cd "$tree"
unset MAKEFLAGS SAN COVERAGE
make=(env DEPS=no make MAKE=true)

without_lab() { # PATTERN COMMAND...: that takes something away from its arguments
    local command
    for command in .ci/run 'make check-full'; do
        # shellcheck disable=SC2086
        expect "$([ "$command" = .ci/run ] && echo 4 || echo 2)" "${@:2}" env DEPS=no $command
        says "^  .*$1"
        says 'Nothing was installed or built'
        says "$(sed -n 's/^ *options://p' "$OLDPWD"/.github/workflows/*.yml)"
    done
    expect 0 "${@:2}" "${make[@]}" check
    says '^unit as nobody'
    says '^loopback as nobody'
    says "^skip 1 of .*, and lint: a lab needs .*$1"
    says '^2 passed, 0 failed, 2 skipped'
    expect 0 "${@:2}" "${make[@]}" demo
    says '^demo on loopback as nobody'
    rm runs/loopback
    rmdir runs
} </dev/null
# shellcheck disable=SC2016 # expanded in the namespace
after() { unshare --mount sh -ec "$1"'; exec "$@"' sh "${@:2}"; }

docker=-all,+chown,+dac_override,+fowner,+fsetid,+kill,+setgid,+setuid,+setpcap,+net_bind_service,+net_raw
docker+=,+sys_chroot,+mknod,+audit_write,+setfcap
without_lab 'create namespaces' setpriv --bounding-set $docker --inh-caps -all
without_lab 'loop devices' after 'mount -t tmpfs none /dev; mknod -m 666 /dev/null c 1 3; ln -s /proc/self/fd /dev'
without_lab 'cgroup controller memory' after 'umount --lazy /sys/fs/cgroup'
chmod a+x "$work"
without_lab root setpriv --reuid nobody

expect 0 "${make[@]}" demo </dev/null
says '^demo on lab as root'
expect 0 env TIER=fast tests/run build
says '^3 passed, 0 failed, 0 skipped'
