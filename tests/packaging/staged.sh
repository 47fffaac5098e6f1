#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 20 s
# make install and make uninstall with DESTDIR, and what the installed files do in another directory.
set -euo pipefail
build=$1 source=$PWD
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
stage="$work/a stage" prefix=/opt/chaos
root=$stage$prefix

fail() {
    echo "FAIL: $*"
    exit 1
}
expect() { # CODE TEXT COMMAND...
    local code=0
    "${@:3}" >"$work/out" 2>&1 || code=$?
    [ "$code" -eq "$1" ] && grep -qF -- "$2" "$work/out" || fail "${*:3}: exit $code: $(cat "$work/out")"
}
staged() { env -u MAKEFLAGS make -C "$source" BUILD="$build" DESTDIR="$stage" PREFIX="$prefix" "$@"; }
completes() { # WORD...: prints the completions of the last word
    COMP_WORDS=(ordeal "$@") COMP_CWORD=$#
    _ordeal ordeal "${COMP_WORDS[-1]}" "${COMP_WORDS[-2]}" || true
    echo "<${COMPREPLY[*]}>"
}

umask 077
expect 2 'must be an absolute path' staged install PREFIX=relative
expect 0 installed staged install
[ -z "$(find "$stage" ! -type l \( ! -perm -004 -o -perm /022 \))" ] || fail "the modes depend on the umask"
grep -rlF "$stage" "$stage" && fail "DESTDIR is in a file"
grep -q "^ExecStart=$prefix/lib/ordeal/ordeald" "$root/lib/systemd/system/ordeald.service" || fail "the unit's command"
grep -q "^ExecStart=$prefix/lib/ordeal/drive-probe " "$root/lib/systemd/system/ordeal-drive-probe.service" &&
    [ -x "$root/lib/ordeal/drive-probe" ] || fail "the drive probe"

# It works wherever it is moved to, and beside directories that are called like scenarios and labs.
mv "$stage" "$work/moved"
PATH=$work/moved$prefix/bin:$work/moved$prefix/sbin:$PATH
mkdir -p "$work"/elsewhere/{smoke,node}
cd "$work/elsewhere"
expect 0 "$work/moved$prefix/lib/ordeal/scenarios/smoke.yaml: valid" ordeal validate smoke
for name in node lab-node.yaml topologies/lab-node.yaml; do
    expect 64 'unknown HA manager' ordeal lab up -t "$name" --manager none # it has found the file
done
expect 4 'The shipped labs are archive' ordeal lab up -t nod
expect 0 'ordeald ' ordeald --version
cd "$source"
mv "$work/moved" "$stage"

for option in $("$root/sbin/ordeald" --help | grep -oE -- '--[a-z-]+'); do
    grep -qF -- "${option//-/\\-}" "$root/share/man/man8/ordeald.8" || fail "$option is not in ordeald(8)"
done
grep -q '^.SS ordeal run' "$root/share/man/man1/ordeal.1" || fail "run is not in ordeal(1)"

# shellcheck source=/dev/null
. "$root/share/bash-completion/completions/ordeal"
expect 0 '<lab>' completes la
expect 0 '<down exec power status up>' completes lab ''
expect 0 '<patroni patroni-watchdog>' completes lab up -t patr
expect 0 '<smoke>' completes run smo
expect 0 '<--seed>' completes run smoke --see
expect 0 '<Makefile>' completes run smoke -t Makef

# What is built here must also load on RHEL 9, where `ordeal deploy` may copy it.
if [ -z "${SAN-}" ]; then
    objdump -T "$root"/lib/ordeal/ordeal* | grep -E 'GLIBC_2\.(3[5-9]|[4-9][0-9])' | grep -v '__isoc23_\|fmod$' &&
        fail "these need a glibc newer than 2.34"
fi

touch "$root/share/ordeal/scenarios/own.yaml"
expect 0 'share/ordeal has other files' staged uninstall
[ "$(find "$stage" ! -type d)" = "$root/share/ordeal/scenarios/own.yaml" ] || fail "left: $(find "$stage" ! -type d)"
