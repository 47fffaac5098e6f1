#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 45 s
# The archiver marks Ordeal's backups, so that the cluster's own is restored. The scenarios of the profile
# full that need Patroni, a DCS or a WAL volume change no exit code.
# The case of pgBackRest uses `run --strict` instead of `certify`.
. tests/support/lab.sh "$1" "t-own-$$"
. tests/support/certificate.sh

added='restore-cluster-backup, patroni-kill, dcs-member-loss, primary-dcs-cut, disk-vanished-wal'
profile "$added"
echo "where-possible: [$added]" >>"$work/profile.yaml"
sed 's/restore: .*/archive: {}/' scenarios/restore-cluster-backup.yaml >"$work/back-up.yaml"

case_own() { # TOOL
    local tool=$1 program own
    program=$(command -v "$tool") || program=$PWD/tests/doubles/$tool
    sed "s#tool: auto#tool: $tool, program: $program#" topologies/lab-archive.yaml >"$work/lab.yaml"
    lab_up -t "$work/lab.yaml"
    expect 0 "$ordeal" plan full -t "$topology"
    says 'cannot .*volume.*wal'
    own=$(grep -oP 'own newest base backup, \K[^,]+' "$work/out")
    expect 0 "$ordeal" run "$work/back-up.yaml" -t "$topology" -o "$work/ours"
    rm -r "$work/ours" # only the mark is left to tell
    if [ "$tool" = pgbackrest ]; then
        expect 0 "$ordeal" run "$work/profile.yaml" --strict -t "$topology" -o "$work/runs"
        grep -rq "\"cluster_backup\":\"$own\"" "$work/runs" || fail "$own was not restored"
    else
        certify 2 --profile "$work/profile.yaml" --without swap,oom,multixact,connection-storm,node-kill
        states 'c["reason"] == "not tested: archive, the promise durability, the promise failover" and p["cluster-backup"]["verdict"] == "pass"'
        states '[one["verdict"] for one in c["scenarios"]] == ["pass"] + 4 * ["unsupported"]'
        states "s['restore-cluster-backup']['note'] == 'the base backup $own was restored'"
    fi
    expect 0 "$ordeal" lab down --name "$lab"
}

run_cases own:wal-g + own:pgbackrest -- "${@:2}"
