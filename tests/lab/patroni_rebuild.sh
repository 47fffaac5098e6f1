#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 70 s
# Under Patroni, a disk fault needs a layout that can be rebuilt, and an erased member returns.
# In the case spread, Ordeal waits for the rebuild through a spread checkpoint.
. tests/support/lab.sh "$1" "t-rebuild-$$"
. tests/support/patroni.sh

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

run_cases layout fast + spread -- "${@:2}"
