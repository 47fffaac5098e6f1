#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: fast
# takes: 300 s
# Every shipped scenario is ready in `ordeal run --dry-run`, and the dry runs change nothing. Two
# labs stand in for those that scenarios/README.md names. One combines the labs with the built-in
# failover, and the other those with Patroni or with consumers.
. tests/support/lab.sh "$1" "t-dry-$$"
. tests/support/patroni.sh
trap 'status=$?; last_words $status; [ -z "${prometheus-}" ] || kill -KILL "$prometheus"
    "$ordeal" lab down --name "$lab" >/dev/null 2>&1; rm -rf "$work"; exit $status' EXIT
ordeal=$(realpath "$ordeal")
mkdir "$work"/{scenarios,empty}
cp scenarios/*.yaml "$work/scenarios"

# Writes the names of all scenarios into three files, by the lab that the manual names for each.
PYTHONPATH=tests/support python3 -B - "$work" <<'END'
import sys
from pathlib import Path
from outcomes import answer, members

GROUPS = {"archive": "archive", "patroni": "patroni", "consumers": "patroni"}
for name in sorted(file.stem for file in Path("scenarios").glob("*.yaml")):
    if not members(name):
        family = answer(["lab", name])[0].split()[0].split("-")[0]
        with open(f"{sys.argv[1]}/{GROUPS.get(family, 'plain')}.names", "a") as names:
            print(name, file=names)
END

# What a run would change: transaction IDs, tables, settings, slots, faults, spools and backups.
state() { # PRIMARY
    local node
    workload_sql "$1" "SELECT txid_snapshot_xmax(txid_current_snapshot()),
        (SELECT count(*) FROM pg_namespace), (SELECT count(*) FROM pg_class)"
    for node in n1 n2 n3; do
        sql $node "SELECT pg_postmaster_start_time(), pg_conf_load_time(), pg_is_in_recovery(),
            (SELECT count(*) FROM pg_replication_slots)"
    done
    for node in n1 n2 n3 c1; do on $node find /var/lib/ordeal/agent -type f -exec cksum {} + | sort; done
    ! grep -q '^archive:' "$topology" ||
        on a1 find /mnt /var/lib/ordeal -name backup.manifest -o -name '*_backup_stop_sentinel.json' |
        sort | grep . || fail "the lab's own base backup was not found" >&2
}

is_unchanged() { # PRIMARY
    state "$1" >"$work/after"
    diff "$work/before" "$work/after" || fail "the dry runs have changed the cluster"
}

# The scenarios are optional, so that each one that this lab cannot run is reported with its reason.
# The working directory is also TMPDIR, so that it has every file that the dry run leaves.
dry_run() { # TOPOLOGY SCENARIO...
    local names
    printf -v names '%s, ' "${@:2}"
    printf 'schema: ordeal/profile-1\ntitle: All\nscenarios: &all [%s]\noptional: *all\n' "${names%, }" \
        >"$work/scenarios/all.yaml"
    expect 0 env -C "$work/empty" TMPDIR="$work/empty" "$ordeal" run --dry-run "$work/scenarios/all.yaml" \
        -t "$1" --action "failover=touch $work/empty/acted" --action "upgrade=touch $work/empty/acted"
    [ -z "$(ls -A "$work/empty")" ] || fail "the dry run has left files: $(ls -A "$work/empty")"
    [ "$(wc -l <"$work/out")" -eq $(($# - 1)) ] || fail "not one line for each scenario: $(cat "$work/out")"
}

# Without an S3 server, a scenario that needs one is tried again without that need.
drop_need_for_s3() { # SCENARIO REASON
    local file=$work/scenarios/$1.yaml
    [ "${storage-}" = files ] || return
    case $2 in
    *'cannot inject archive.store: the topology has no archive in an S3 bucket'*)
        sed -i 's/^    fault: archive\.store$/&\n    optional: yes/' "$file" ;;
    'only S3 object storage can be throttled'*) sed -i '/^  restore:/s/rate: [^,]*, //' "$file" ;;
    *) return 1 ;;
    esac
    echo "not run: $1 on S3: versitygw is not installed"
}

all_are_ready() { # GROUP TOPOLOGY
    local names outcome name reason again=()
    while mapfile -tn 100 names && [ ${#names[@]} -gt 0 ]; do # the most that a profile may have
        dry_run "$2" "${names[@]}" </dev/null
        while read -r outcome name reason; do
            [ "$outcome" != ready ] || continue
            drop_need_for_s3 "${name%:}" "$reason" || fail "$name $reason"
            again+=("${name%:}")
        done <"$work/out"
    done <"$work/$1.names"
    [ ${#again[@]} -gt 0 ] || return 0
    dry_run "$2" "${again[@]}"
    ! grep -v '^ready ' "$work/out" || fail "these scenarios lack more than S3"
}

start_prometheus() {
    local address
    address=127.0.0.1:$(python3 -c 'import socket; print(socket.create_server(("127.0.0.1", 0)).getsockname()[1])')
    echo "rule_files: ['$PWD/docs/alert-rules.yaml']" >"$work/prometheus.yml"
    prometheus --config.file "$work/prometheus.yml" --storage.tsdb.path "$work/tsdb" \
        --web.listen-address "$address" &>"$work/prometheus.log" &
    prometheus=$!
    disown
    until_ok 60 curl -fsS --noproxy '*' "http://$address/-/ready"
    echo "prometheus: { url: 'http://$address' }" >>"$topology"
}

lab_from() { # SHIPPED-LAB SED-SCRIPT [LINE...]; without autovacuum, which takes transaction IDs
    sed -e 's/^    shared_buffers:/    autovacuum: "off"\n&/' -e "$2" "topologies/lab-$1.yaml" >"$work/lab.yaml"
    printf '%s\n' "${@:3}" >>"$work/lab.yaml"
    lab_up -t "$work/lab.yaml"
}

case_manual() {
    local storage=files
    ! PATH=$PATH:/var/cache/ordeal/bin command -v versitygw >/dev/null || storage=s3
    # Three members are enough, and each one adds to the time of every preflight.
    lab_from node 's/^database:$/&\n  member-space: 49%\n  pooler: { port: 6432 }/; /^    archive_/d
        /name: n2,/,+1d; s/name: n4,/name: n2,/' \
        '  - { name: a1, zone: d, roles: [archive], volumes: { system: 3GiB } }' \
        "archive: { tool: auto, storage: $storage }"
    # A preflight examines the archive if the topology has one, which takes most of its time.
    grep -v '^archive:\|name: a1,' "$topology" >"$work/plain.yaml"
    echo 'load: { wal-rate: 1MiB/s }' >>"$topology"
    start_prometheus
    state n1 >"$work/before"
    all_are_ready archive "$topology"
    all_are_ready plain "$work/plain.yaml"
    is_unchanged n1
}

# With Patroni's permanent slots, the consumers do not need PostgreSQL 18.
case_patroni() {
    local primary
    lab_from patroni-watchdog '/^promise:/s/ }$/, slots: patroni, allow-phantoms: yes, staleness: 55s }/' \
        'read-endpoint: { check: "/replica?lag=256kB" }'
    primary=$(leader)
    state "$primary" >"$work/before"
    all_are_ready patroni "$topology"
    is_unchanged "$primary"
}

after_case() { expect 0 "$ordeal" lab down --name "$lab"; }

run_cases manual patroni -- "${@:2}"
