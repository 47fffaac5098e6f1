#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 50 s
# `ordeal doctor` on the default lab: healthy, then with real defects.
. tests/support/lab.sh "$1" "t-doctor-$$"
. tests/support/doctor.sh
agent=/var/lib/ordeal/agent

healthy() {
    diagnose 0
    shows 'd["schema"] == "ordeal/doctor-1" and d["ok"] and not ids'
    shows '{f["id"] for f in d["not_checked"]} == {"agent-at-boot"}'
    shows 'all(fault("n2", name) == "works: " for name in ["disk.fill", "node.isolate", "node.crash"])'
    shows '"NVMe" in fault("n1", "disk.remove") and "no archive" in fault("n1", "archive.backup")'
    shows '"not a database node" in fault("c1", "cpu.limit") and fault("c1", "postgres.wal") == "works: "'
    expect 0 "$ordeal" doctor -t "$topology"
    fits 15
    [ -z "$(on n1 find $agent -path '*/runs/*')" ] || fail "a spool was left behind"
}

settings() {
    sql n1 "ALTER ROLE ordeal_load SET synchronous_commit = local"
    sql n1 "ALTER DATABASE postgres SET synchronous_commit = remote_write"
    sql n1 "ALTER ROLE ordeal_admin SET synchronous_commit = remote_apply"
    alter_system n2 fsync off
    alter_system n3 synchronous_standby_names ''
    diagnose 4
    shows 'ids == {"own-synchronous-commit", "fsync", "standby-sync-set", "member-difference"}'
    shows 'found("fsync") == ["n2"] and found("standby-sync-set") == ["n3"]'
    shows '"role ordeal_load" in what("own-synchronous-commit") and len(found("own-synchronous-commit")) == 2'
    sql n1 "ALTER ROLE ordeal_load RESET ALL; ALTER ROLE ordeal_admin RESET ALL; ALTER DATABASE postgres RESET ALL"
    alter_system n2 fsync on
    alter_system n3 synchronous_standby_names 'ANY 1 (n1, n2)'
    alter_system n1 max_slot_wal_keep_size -1
    alter_system n2 full_page_writes off
    diagnose 0
    shows 'ids == {"unlimited-slots", "full_page_writes", "member-difference"} and d["ok"]'
}

logins() {
    local secret
    diagnose 4 "$(edited 's#secrets/load.pass#secrets/admin.pass#')"
    shows 'found("login") == ["n1", "n2", "n3"]'
    expect 4 "$ordeal" doctor -v -t "$work/edited.yaml"
    secret=$(on n1 cat /var/lib/ordeal/secrets/admin.pass)
    ! grep -F -- "${secret:?}" "$work/doctor.json" "$work/out" "$work/err" || fail "the password is in the output"
    diagnose 4 "$(edited 's#secrets/admin.pass#secrets/load.pass#')"
    shows '"password authentication failed" in what("postgres-down") and unchecked("fsync") == ["n1", "n2", "n3"]'
}

policy() { on n3 sh -c "printf 'schema: ordeal/policy-1\ntarget: yes\n$1\n' >$agent/policy.yaml"; }

consent() {
    policy 'faults: [process.*]'
    on n2 mount --bind /dev/null "$(command -v nft)"
    diagnose 0
    on n2 umount "$(command -v nft)"
    shows 'fault("n3", "process.kill") == "works: " and "policy" in fault("n3", "disk.fill")'
    shows '"policy" in fault("n3", "node.crash") and fault("n2", "node.crash") == "works: "'
    shows '"nft" in fault("n2", "node.isolate") and fault("n1", "node.isolate") == "works: "'
    shows '{"n1", "n2", "n3", "c1"} <= set(found("no-allow-list"))'
    policy 'allow: []'
    diagnose 4
    shows 'found("not-listed") == ["n3"] and "n3" not in found("no-allow-list")'
    policy 'production: yes'
    diagnose 4
    shows 'found("not-permitted") == ["n3"]'
    diagnose 0 "$topology" --production
    policy ''
    expect 0 "$ordeal" halt -t "$topology"
    diagnose 4
    shows '"emergency stop" in what("not-permitted") and found("unlimited-slots") == ["n1"]'
    expect 0 "$ordeal" resume -t "$topology"
}

certificates() {
    cp -r "$labs/$lab/pki" "$work/pki"
    expect 0 "$ordeal" pki issue "$work/pki" orchestrator --role orchestrator --days 10
    diagnose 0 "$(edited "s#$labs/$lab/pki/#$work/pki/#")"
    shows '"within 10 days" in what("certificate-expiring") and not found("ca-expiring")'
}

unreachable() {
    diagnose 4 "$(edited 's/10.77.0.3,/10.77.0.99,/')"
    shows 'found("unreachable") == ["n3"] and unchecked("fsync") == ["n3"] and found("full_page_writes") == ["n2"]'
    shows 'fault("n3", "disk.fill").startswith("not-checked") and fault("n2", "disk.fill") == "works: "'
}

has_injected() { grep -q '"event":"fault.injected"' "$work/run/journal.ndjson" || { cat "$work/run.out"; false; }; }
has_fault() { grep -q 'active: ' <<<"$("$ordeal" status -t "$topology")"; }

during_a_run() {
    local run status=0
    cat >"$work/freeze.yaml" <<YAML
schema: ordeal/scenario-1
title: freeze
baseline: { for: 1s }
method: [{ fault: process.freeze, target: n3, with: { process: walreceiver }, for: 60s }]
YAML
    expect 0 "$ordeal" validate "$work/freeze.yaml"
    "$ordeal" run "$work/freeze.yaml" -t "$topology" -o "$work/run" >"$work/run.out" 2>&1 &
    run=$!
    until_ok 60 has_injected
    diagnose 4
    shows 'len(found("run-in-progress")) == 5 and found("open-fault") == ["n3"] and len(unchecked("fsync")) == 3'
    has_fault || fail "doctor disturbed the run: $(cat "$work/run.out")"
    kill -TERM "$run"
    wait "$run" || status=$?
    [ "$status" -eq 3 ] || fail "exit $status of the interrupted run: $(cat "$work/run.out")"
}

# A loop device has a volatile cache. This hides the standby's WAL, so it comes last.
no_flushes() {
    on n3 sh -ec 'truncate -s 32M /tmp/wal && mkfs.ext4 -q /tmp/wal
        mount -o loop,nobarrier /tmp/wal "$0/pg_wal"' "$pg_data"
    diagnose 4
    shows 'found("write-cache") == ["n3"] and "pg_wal is mounted with nobarrier" in what("write-cache")'
}

lab_up
healthy
settings
logins
consent
certificates
unreachable
during_a_run
no_flushes
