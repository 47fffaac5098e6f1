#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# The example of each fault's page, run as it stands there: it bites, and is gone afterwards. Under load, since nobody
# notices a tight processor or a torn page on an idle server.
#
# Those that hold for less than 5 s; EXTENT=full: all.
# May run beside others.
. tests/support/lab.sh "$1" "t-examples-$$"

well() { "$ordeal" status -t "$topology" | grep -q 'the cluster is healthy'; }
revived() { # NODE: what an HA manager does after a fault; a server that runs is not started again
    well || { start_postgres "$1" && false; }
}

run_example() { # FAULT
    local example
    read -ra example < <(sed -n '/^## Example/,/^## Needs/s/^ordeal //p' "docs/faults/$1.md")
    [ "${example[1]-}" = "$1" ] || fail "docs/faults/$1.md has no example"
    if [ "$1" = disk.remove ]; then # no node of a lab has an NVMe
        expect 4 "$ordeal" "${example[@]}" -t "$topology"
        return
    fi
    if [[ $1 == archive.* ]]; then # tests/lab/archive.sh and archive_s3.sh run them, where there is an archive
        expect 4 "$ordeal" "${example[@]}" -t "$topology"
        says 'archive_mode is off|has no archive'
        return
    fi
    if [[ $1 == patroni.* ]]; then # this lab has no Patroni; tests/unit/faults/patroni/test_fault_patroni.c has one
        expect 4 "$ordeal" "${example[@]}" -t "$topology"
        says 'n1 is not a database node managed by Patroni'
        return
    fi
    if [[ $1 == memory.* ]] && grep -q __asan_init "$ordeal"; then
        echo "$1 is not run: with the address sanitizer every process is too large for it"
        return
    fi
    in_full || [[ ! "${example[*]}" =~ --for\ ([5-9]|[0-9]{2,})s ]] || return 0
    expect 0 "$ordeal" "${example[@]}" -t "$topology"
    says "^(n[13]|c1): $1: active"
}

lab_up
topology=$labs/$lab/topology.yaml
on n1 pgbench -U ordeal_admin -i -q postgres >"$work/load" 2>&1
loading=
load() { # faults that end sessions end it, too
    [ -n "$loading" ] && kill -0 "$loading" 2>/dev/null && return
    on n1 pgbench -U ordeal_admin -n -c 4 -R 150 -T 900 postgres >"$work/load" 2>&1 </dev/null &
    loading=$!
}
# A server that this test starts again has no control group of its own: those that end it come last. Nobody rebuilds an
# erased one.
ends=(disk.shutdown node.crash node.power-loss node.reboot node.torn-write node.erase)
mapfile -t faults < <("$ordeal" faults | sed 's/ .*//' | grep -vxF "$(printf '%s\n' "${ends[@]}")")
for fault in "${faults[@]}" "${ends[@]}"; do
    load
    run_example "$fault"
    [ "$fault" = node.erase ] || until_ok 30 revived n3
done
