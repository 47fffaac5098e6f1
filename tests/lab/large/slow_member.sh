#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 1700 s
# alone: it keeps the host busy
# limit: 5400 s
# A member that returns slowly fails only a limit that the user has stated.
#
# usage: tests/lab/large/slow_member.sh BUILD [CASE...]
. tests/support/lab.sh "$1" "t-slow-member-$$"
. tests/support/large.sh
. tests/support/certificate.sh

# With a twentieth of a CPU, n3 needs over a minute to sync these files when it starts.
slow_lab() {
    sed '/^archive:/d; s/^database:/storage: disk\n&/; /name: n3/s/cpu: 200%/cpu: 5%/' topologies/lab-archive.yaml >"$work/lab.yaml"
    lab_up -t "$work/lab.yaml"
    on n3 setpriv --reuid postgres env -C "$pg_data/base/1" sh -c 'seq 1000000 1100000 | xargs touch'
    sed 's/role: standby/node: n3/; s,300/s,20/s,; s/, writes: auto//' scenarios/standby-loss.yaml >"$work/loss.yaml"
}

case_limits() {
    slow_lab
    run_expecting 0 unstated "$work/loss.yaml"
    says 'warning +recovery: n3 needed [0-9]{2,} s of crash recovery, .* recovery_init_sync_method'
    says 'no promise.recovery is stated'
    sed -i 's/^promise: {/& recovery: 30s,/' "$topology"
    run_expecting 1 stated "$work/loss.yaml"
    says '^FAIL +recovery: .* over the limit of 30s; n3 needed'
}

# Its startup process stops as soon as it exists.
case_no_progress() {
    slow_lab
    (until_ok 100 grep -qs '"phase":"recovery"' "$work/stuck/journal.ndjson" &&
        until_ok 60 on n3 sh -c 'pkill -STOP -P "$(head -n 1 "$0/postmaster.pid")" -f startup' "$pg_data") &
    expect 5 "$ordeal" run "$work/loss.yaml" -t "$topology" -o "$work/stuck"
    says 'did not recover: n3'
}

# Patroni's defaults, 1.7 GiB, 10,000 tables, an application at 400 commits/s, and a busy loop.
case_certified() {
    sed -e 's/^promise:.*/promise: { durability: quorum, failover: 5m }\nstorage: disk\narchive: { tool: auto }/' \
        -e 's/data: 2GiB/data: 8GiB/; /name: c1/s/system: 1GiB/system: 8GiB/' \
        -e 's/max_slot_wal_keep_size: .*/max_slot_wal_keep_size: 4GB/; s/wal_keep_size: 640MB.*/wal_keep_size: 2GB/' \
        -e '/max_wal_size/d; /min_wal_size/d' topologies/lab-patroni.yaml >"$work/lab.yaml"
    lab_up -t "$work/lab.yaml"
    . tests/support/patroni.sh
    patronictl edit-config --force -q -s ttl=30 -s loop_wait=10 -s retry_timeout=10 >/dev/null
    add_data ordeal 12
    add_tables postgres 1 10000
    workload_sql "$(primary)" 'GRANT ALL ON ALL TABLES IN SCHEMA public TO PUBLIC'
    checkpoint_everywhere
    echo 'load: { programs: [{ name: shop, pgbench: { scripts: [{ builtin: simple-update }], clients: 8, rate: 400/s } }] }' >>"$topology"
    timeout 5000 sh -c 'while :; do :; done' &
    local busy=$! status=0
    "$ordeal" certify -t "$topology" -o "$certificate" >"$work/out" 2>"$work/err" || status=$?
    kill "$busy"
    cat "$work/out"
    grep -rh 'state promise.recovery' "$certificate/certificate.json" || true
    [ "$status" -eq 0 ] || fail "exit $status: $(tail "$work/err")"
}

after_case() { expect 0 "$ordeal" lab down --name "$lab"; }

run_cases limits no-progress certified -- "${@:2}"
