#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# limit: 1800 s
# disk.delay and the scenario disk-write-errors on the default lab, and other disk faults through the lab's device-mapper
# layer. Without device-mapper, doctor says how to add a layer and the scenario is skipped; `make vm` has it.
. tests/support/lab.sh "$1" "t-mapper-$$"
. tests/support/faults/examples.sh

layers() { cat /sys/block/dm-*/dm/name 2>/dev/null | grep -c '^ordeal-lab-' || true; }

without_layer() {
    "$ordeal" doctor -t "$topology" 2>"$work/err" | tr -s '\n ' ' ' >"$work/out" || true
    says 'disk.delay, disk.error on n1, n2, n3: volume data [^ ]* has no device-mapper layer'
    says 'Use disk.limit, or add a layer'
    expect 4 "$ordeal" inject disk.error -t "$topology" --target n3 --for 1s
    says 'dmsetup create'
    printf 'schema: ordeal/profile-1\ntitle: Errors\nscenarios: [disk-write-errors]\noptional: [disk-write-errors]\n' >"$work/profile.yaml"
    expect 2 "$ordeal" run "$work/profile.yaml" -t "$topology" -o "$work/run"
    says 'disk-write-errors +skipped'
}

with_layer() {
    [ "$(layers)" -eq $((before + 3)) ] || fail "$(layers) layers, and $before before the lab"
    expect 0 "$ordeal" inject disk.delay -t "$topology" --target n1 --with delay=20ms --for 1s
    says 'n1: disk.delay: active.*writes take [0-9]{2,}\.'
    sed 's,rate: 300/s,rate: 20/s,; s,clients: 8,clients: 2,' scenarios/disk-write-errors.yaml >"$work/scenario.yaml"
    echo 'probes: { interval: 250ms, direct-interval: 500ms, connections: 2 }' >>"$work/scenario.yaml"
    expect 0 "$ordeal" run "$work/scenario.yaml" -t "$topology" -o "$work/run"
    sed 's/^/summary: /' "$work/out"
    on n1 grep -rqE 'PANIC: .*Input/output error' /var/lib/ordeal/postgresql || fail "n1 did not PANIC"
    "$ordeal" inject disk.freeze -t "$topology" --target n3 --for 60s >"$work/freeze" 2>&1 &
    until_ok 20 grep -q 'disk.freeze: active' "$work/freeze"
    expect 0 "$ordeal" lab down --name "$lab" # it must thaw the volume through its layer
    kill $! 2>/dev/null || true
    [ "$(layers)" -eq "$before" ] || fail "layers are left: $(layers)"
}

before=$(layers)
# shellcheck disable=SC2119
lab_up
topology=$labs/$lab/topology.yaml
if reason=$(unmet_need ,device-mapper,); then
    without_layer
    echo "not run: $reason"
else
    with_layer
fi
