#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 20 s
# limit: 1800 s
# In a root that has nothing but glibc 2.34 and the tarball, so neither a compiler nor a shell, all
# programs load, and the agent and its guardian start and answer the orchestrator.
. tests/support/lab.sh "$1" unused
command -v micromamba >/dev/null || skip "micromamba is not installed"
[ "$(uname -m)" = x86_64 ] || skip "the old libraries are for x86-64"
root=$work/root
holder=
trap 'status=$?; last_words $status; [ -z "$holder" ] || kill -KILL "$holder"; wait 2>/dev/null; rm -rf "$work"; exit $status' EXIT

expect 0 env -u MAKEFLAGS make -s oldest-tools
expect 0 tests/support/prebuild "$1" dist
mkdir -p "$root"/{opt,proc,dev,state}
cp -a /var/cache/ordeal/oldest-tools/x86_64-conda-linux-gnu/sysroot/lib64 "$root"
tar -xf "$1"/dist/*.tar.gz -C "$root/opt" --strip-components 1
expect 0 chroot "$root" /lib64/libc.so.6
says 'version 2\.34'

for program in "$root"/opt/lib/ordeal/{ordeal*,lib/nft}; do
    expect 0 chroot "$root" /lib64/ld-linux-x86-64.so.2 --library-path /opt/lib/ordeal/lib --list "${program#"$root"}"
    ! grep 'not found' "$work/out" "$work/err" || fail "$program needs more than glibc and the tarball"
done

# The root gets its own network, and its processes end with the holder.
# shellcheck disable=SC2016 # expanded in the namespace
unshare --net --mount --pid --fork --kill-child sh -ec 'ip link set lo up; mount -t proc proc "$0/proc"
    mount --rbind /dev "$0/dev"; touch "$0/ready"; exec sleep infinity' "$root" &
holder=$!
until_ok 10 test -e "$root/ready"
in_root() { nsenter --target "$(pgrep -P "$holder")" --net --mount --pid chroot "$root" "$@"; }

printf 'schema: ordeal/policy-1\ntarget: yes\n' >"$root/state/policy.yaml"
cat >"$root/topology.yaml" <<'END'
schema: ordeal/topology-1
name: oldest
control: { ca: pki/ca.crt, certificate: pki/orchestrator.crt, key: pki/orchestrator.key }
database: { version: 15, data: /none, superuser: { user: a }, workload: { user: b } }
nodes:
  - { name: n1, address: 127.0.0.1, roles: [database] }
END
expect 0 in_root /opt/bin/ordeal pki init /pki -t /topology.yaml
expect 0 in_root /opt/sbin/ordeald --supervise --node n1 --listen 127.0.0.1:7432 --state /state \
    --ca /pki/ca.crt --certificate /pki/n1.crt --key /pki/n1.key
expect 0 in_root /opt/bin/ordeal status -t /topology.yaml
says 'n1 +database +agent answers'
expect 0 in_root /opt/sbin/ordeald --stop --state /state
