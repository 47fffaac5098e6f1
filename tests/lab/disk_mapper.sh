#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# limit: 1800 s
# disk.delay, disk.error and other disk faults through the lab's device-mapper layer. Without device-mapper, doctor
# says how to add a layer, and the scenario disk-write-errors is skipped; `make vm` has it.
. tests/support/lab.sh "$1" "t-mapper-$$"
. tests/support/faults/examples.sh

layers() { cat /sys/block/dm-*/dm/name 2>/dev/null | grep -c '^ordeal-lab-' || true; }

without_layer() {
    "$ordeal" doctor -v -t "$topology" 2>"$work/err" | tr -s '\n ' ' ' >"$work/out" || true
    says 'disk.delay, disk.error on n1[^:]*: volume data [^ ]* has no device-mapper layer'
    says 'Use disk.shutdown for errors, disk.freeze for a stall'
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
    # A whole run, with its workload and probes, is more than the emulated machine can serve.
    sql n1 'CREATE TABLE kept AS SELECT generate_series(1, 100) AS n'
    "$ordeal" inject disk.error -t "$topology" --target n1 --for 5s >"$work/error" 2>&1 &
    until_ok 20 grep -q 'disk.error: active' "$work/error"
    ! sql n1 'INSERT INTO kept VALUES (0)' >"$work/out" 2>"$work/err" || fail "a commit was acknowledged"
    sed 's/^/summary: /' "$work/err"
    wait $! || fail "disk.error: $(cat "$work/error")"
    start_postgres n1
    [ "$(sql n1 'SELECT count(*) FROM kept WHERE n > 0')" = 100 ] || fail "committed rows are lost"
    "$ordeal" inject disk.freeze -t "$topology" --target n3 --with reads=yes --for 60s >"$work/freeze" 2>&1 &
    until_ok 20 grep -q 'disk.freeze: active.*reads block' "$work/freeze"
    expect 0 "$ordeal" lab down --name "$lab" # it must resume the layer, and thaw the volume through it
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
