#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: fast
# The directory that `ordeal deploy --save-agent` writes is complete, and from Debian 12 it runs with glibc 2.34.
set -euo pipefail
build=$(realpath "$1")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

fail() {
    echo "FAIL: $*"
    exit 1
}

"$build/ordeal" deploy --save-agent agent >out
for program in ordeald ordeal-{guardian,queue,http,s3,redfish}; do
    ldd "agent/$program" >libraries
    grep -F '=>' libraries | grep -v -F "$work/agent/lib/" | grep -v -E 'lib(c|m|dl|rt|resolv|pthread)\.so' &&
        fail "$program needs these libraries of the host"
done
agent/ordeald --version

# --agent takes the libraries from that directory, not from this host.
echo 'of another distribution' >>agent/lib/libpq.so.5
"$build/ordeal" deploy --agent agent --save-agent copy
diff -r agent copy

"$build/ordeal" deploy --save-agent agent 2>error && fail "an existing directory was overwritten"
grep -F 'could not create agent: File exists' error

if [ -n "${SAN-}" ]; then
    exit 0 # the sanitizers' libraries need a newer glibc
elif ! grep -q '^VERSION_CODENAME=bookworm' /etc/os-release; then
    echo "not run: the version of glibc: this host is not Debian 12"
    exit 0
fi
grep -F 'with glibc 2.34 or later' out || fail "$(cat out)"
objdump -T agent/ordeal* agent/lib/* >symbols
! grep -E 'GLIBC_2\.(3[5-9]|[4-9][0-9])' symbols || fail "these symbols need a glibc newer than 2.34"
