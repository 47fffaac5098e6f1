#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 180 s
# Under Patroni, a disk fault needs a layout that can be rebuilt, and an erased member returns.
# In the case spread, Ordeal waits for the rebuild through a spread checkpoint.
. tests/support/lab.sh "$1" "t-rebuild-$$"
. tests/support/patroni.sh
. tests/support/other_files.sh

sed 's/^    log_checkpoints.*/&\n    checkpoint_timeout: 150s/' topologies/lab-patroni.yaml >"$work/lab.yaml"
lab_up -t "$work/lab.yaml"

cat >"$work/erase.yaml" <<END
schema: ordeal/scenario-1
title: Erase a standby
workload: { clients: 2, rate: 50/s }
baseline: { for: 3s }
method: [{ fault: node.erase, target: n3 }]
recovery: { timeout: recovery-limit, settle: 1s }
checks: { durability: {}, recovery: { max: recovery-limit } }
END

case_layout() {
    on n2 install -m 600 /dev/null "$pg_data/unreadable"
    run_expecting 4 layout disk-vanished
    says 'unreadable cannot be read'
    expect 4 "$ordeal" inject disk.shutdown --target n1 --for 1s -t "$topology"
    says 'unreadable cannot be read'
    on n2 rm "$pg_data/unreadable"
}

case_fast() { run_expecting 0 fast "$work/erase.yaml"; }

case_primary() {
    plant_files n1 n2 n3
    run_expecting 0 primary volume-erased
    files_are_back n1 n2 n3
    expect 0 "$ordeal" inject node.erase --target n1 -t "$topology"
    files_are_back n1
}

# The guardian alone waits for the rebuild. Needs the files of the case before.
case_killed() {
    "$ordeal" run "$work/erase.yaml" -t "$topology" -o "$work/killed" >"$work/killed.out" 2>&1 &
    until_ok 60 grep -q '"fault.injected"' "$work/killed/journal.ndjson"
    kill -KILL $!
    until_ok 90 has_files n3
    expect 3 "$ordeal" recover "$work/killed"
}

# Patroni's default.
case_spread() {
    on n3 sed -i 's/"fast"/"spread"/' /var/lib/ordeal/patroni/patroni.yml
    patronictl reload --force "$(patronictl list -f tsv | awk 'NR == 2 { print $1 }')" n3 >/dev/null
    sql n1 CHECKPOINT
    sql n1 'CREATE TABLE dirty (n int); INSERT INTO dirty SELECT generate_series(1, 400000)'
    run_expecting 0 spread "$work/erase.yaml"
    says 'all members recovered in .* no promise.recovery is stated'
    says 'writing the checkpoint for a base backup'
}

run_cases layout fast primary killed + spread -- "${@:2}"
