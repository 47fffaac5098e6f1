#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 50 s
# The installed orchestrator tests a remote cluster as the user nobody, without a home directory,
# unable to lock memory or raise its priority, and with nothing writable but its working directory.
# It is a variant of the ordinary user's failover in tarball.sh.
. tests/support/lab.sh "$1" unused
root=$(mktemp -d -p /var/tmp)
cluster=$PWD/tests/support/external/cluster.sh
site=$work/site
trap 'status=$?; last_words $status; "$cluster" "$root" down; rm -rf "$work" "$root"; exit $status' EXIT

as_user() { # ARGUMENT... of ordeal
    # shellcheck disable=SC2016
    nsenter --target "$(cat "$root/switch/pid")" --net unshare --mount sh -ec '
        mount --bind "$1" "$1"; cd "$1"; shift
        for shared in /tmp /var/tmp /dev/shm /run /var/lib; do
            mount --rbind $shared $shared; mount -o remount,bind,ro $shared
        done
        exec prlimit --memlock=0 --nice=0 --rtprio=0 \
            setpriv --reuid nobody --regid nogroup --clear-groups --no-new-privs --reset-env "$@"' \
        sh "$site" "$work/usr/bin/ordeal" "$@"
}

chmod 755 "$work"
expect 0 env -u MAKEFLAGS make install BUILD="$1" DESTDIR="$work" PREFIX=/usr
realpath "$1" >"$root/programs"
"$ordeal" pki init "$root/pki" >/dev/null
for node in n1 n2 n3 c1 c2 p1; do "$ordeal" pki issue "$root/pki" "$node" --role agent >/dev/null; done
"$ordeal" pki issue "$root/pki" control --role orchestrator >/dev/null
install -m 600 <(echo load) "$root/load.pass"
expect 0 timeout 120 "$cluster" "$root" up

mkdir "$site"
cp -p "$root"/pki/{ca.crt,control.crt,control.key} "$site"
cat >"$site/topology.yaml" <<YAML
schema: ordeal/topology-1
name: plain
kind: external
promise: { durability: quorum, failover: 30s }
ha: { manager: manual, fence: control, management-network: yes }
control: { ca: ca.crt, certificate: control.crt, key: control.key }
database:
  version: $pg_version
  data: $pg_data
  service: { start: [${cluster%/*}/service, start], stop: [${cluster%/*}/service, stop] }
  superuser: { user: admin, password-file: /var/lib/postgresql/admin.pass }
  workload: { user: load, password-file: $root/load.pass, database: app }
  replication: { user: replicator, password-file: /var/lib/postgresql/replicator.pass }
endpoint: { hosts: [n1, n2, n3], routing: manager }
nodes:
  - { name: n1, address: 10.91.0.1, zone: a, roles: [database] }
  - { name: n2, address: 10.91.0.2, zone: b, roles: [database] }
  - { name: n3, address: 10.91.0.3, zone: c, roles: [database] }
  - { name: c1, address: 10.91.0.11, zone: a, roles: [client] }
YAML
chown -R nobody "$site"

expect 0 as_user run primary-kill -t topology.yaml
grep -iE 'permission denied|not permitted|read-only file' "$work/err" "$work/out" && fail "it lacks a privilege"
run=$(echo "$site"/runs/*-primary-kill)
[ "$(stat -c %U "$run/result.json")" = nobody ] || fail "it did not run as nobody"
expect 0 as_user report "$run"
for command in status halt resume recover; do expect 0 as_user "$command" -t topology.yaml; done
expect 0 as_user pki init pki
expect 4 as_user lab up
says 'needs root'
