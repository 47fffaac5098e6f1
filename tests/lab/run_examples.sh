#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 300 s
# The example of each fault takes effect and is undone.
# The server is under load, because a CPU limit or a torn page has no effect on an idle one.
# A variant of tests/contract/test_contract and the kill table, which inject and undo each fault.
#
# usage: tests/lab/run_examples.sh BUILD [--list]   --list: print the commands in order, without a lab
. tests/support/faults/examples.sh

examples=$(tests/support/faults/list_examples "$1/ordeal" command) || exit
if [ "${2-}" = --list ]; then
    while read -r fault _ _ _ needs command; do
        if reason=$(unmet_need "$needs"); then echo "not run: $fault: $reason"; else echo "ordeal $command"; fi
    done <<<"$examples"
    exit
fi
. tests/support/lab.sh "$1" "t-examples-$$"

well() { "$ordeal" status -t "$topology" | grep -q 'the cluster is healthy'; }
revived() { # NODE: what an HA manager does after a fault; a server that runs is not started again
    well || { start_postgres "$1" && false; }
}

run_example() { # FAULT TARGET DURATION_MS NEEDS ARGUMENT...
    local fault=$1 target=$2 duration_ms=$3 needs=$4 reason
    shift 4
    if reason=$(unmet_need "$needs"); then # it must be refused, with the reason
        expect 4 "$ordeal" "$@" -t "$topology"
        [[ $needs != *,archive,* ]] || says 'archive_mode is off|has no archive'
        [[ $needs != *,patroni,* ]] || says "$target is not a database node managed by Patroni"
        echo "not run: $fault: $reason"
    elif [[ $needs == *,memory-cgroup,* ]] && grep -q __asan_init "$ordeal"; then
        echo "not run: $fault: the sanitizer's memory does not fit"
    else
        if [[ $needs == *,cpu-load,* ]]; then # pgbench's share of a CPU depends on the host
            sql "$target" "SET statement_timeout = $((duration_ms + 2000)); DO 'BEGIN LOOP END LOOP; END'" \
                >/dev/null 2>&1 </dev/null &
        fi
        if [[ $needs == *,changed-pages,* ]]; then
            for _ in $(seq 30); do
                workload_sql n1 "SET synchronous_commit = local; UPDATE ordeal.journal SET row = row WHERE row = 1" || break
                sleep 0.2
            done >/dev/null 2>&1 </dev/null &
        fi
        expect 0 "$ordeal" "$@" -t "$topology"
        says "^$target: $fault: active"
    fi
}

# shellcheck disable=SC2119
lab_up
topology=$labs/$lab/topology.yaml
on n1 pgbench -U ordeal_admin -i -q postgres >"$work/load" 2>&1
create_workload_table n1
loading=
load() { # faults that end sessions end it, too
    [ -n "$loading" ] && kill -0 "$loading" 2>/dev/null && return
    on n1 pgbench -U ordeal_admin -n -c 4 -R 150 -T 900 postgres >"$work/load" 2>&1 </dev/null &
    loading=$!
}
# The order matters: a server that this test restarts has no cgroup of its own.
while read -ru 3 fault target destroys duration_ms needs command; do
    load
    # shellcheck disable=SC2086
    run_example "$fault" "$target" "$duration_ms" "$needs" $command
    [ "$destroys" = data ] || until_ok 30 revived n3
done 3<<<"$examples"
