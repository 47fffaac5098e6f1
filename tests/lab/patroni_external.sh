#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 160 s
# limit: 2400 s
# A failover and a switchover pass on a Patroni cluster that the lab's code did not build.
. tests/support/lab.sh "$1" unused
root=$(mktemp -d -p /var/tmp)
cluster=$PWD/tests/support/external/patroni.sh
trap 'status=$?; "$cluster" "$root" down; rm -rf "$work" "$root"; exit $status' EXIT

ordeal=$(realpath "$ordeal")
here() { nsenter -t "$(cat "$root/switch/pid")" -n -m -- "$ordeal" "$@"; } # where the names resolve

dirname "$ordeal" >"$root/programs"
"$ordeal" pki init "$root/pki" >/dev/null
for node in Db_1.east Db_2.west Db_3.north App.1 p1; do
    "$ordeal" pki issue "$root/pki" "$node" --role agent >/dev/null
done
"$ordeal" pki issue "$root/pki" control --role orchestrator >/dev/null
"$cluster" "$root" up >"$work/out" 2>&1 || { tail -n 20 "$work/out" "$root"/*/*.log; fail "no cluster"; }
"$cluster" "$root" topology >"$root/topology.yaml"

expect 0 here run "$PWD/scenarios/primary-kill.yaml" -t "$root/topology.yaml" -o "$work/run"
sed 's/^/table: /' "$work/out"
junit_agrees "$work/run" 0
grep -rq --include=journal.ndjson '"event":"ha.settings".*"ttl":30,.*"synchronous_mode":"on"' "$work/run" ||
    fail "Patroni's default timings were not read"

# a changing request needs the password of the REST API, which must not reach the run directory
expect 0 here run "$PWD/scenarios/switchover.yaml" -t "$root/topology.yaml" -o "$work/switchover"
! grep -rlE '(api|super|shop|copy)-secret' "$work/run" "$work/switchover" || fail "a password was recorded"
