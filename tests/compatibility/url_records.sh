#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 180 s
# A run through a connection string of each release from 1.0 on still passes. Today's program keeps the
# schema of such a run while it lives, and drops it once it is dead.
tree=$PWD
. tests/support/url.sh "$1"
cd "$tree" || exit
. tests/support/releases.sh
for commit in "${releases_from_1_0[@]}"; do build_release "$commit"; done
ordeal=$work/bin/ordeal
cd "$work" || exit

new_server 1
old=1
for commit in "${releases_from_1_0[@]}"; do
    released=$release_cache/$commit/build/ordeal
    new=$((old + 1))
    new_standby $new $old
    as_user point $old
    HEALTHY_RUNS='' expect 0 as_user "$released" run failover --url "$url" --yes -o recorded \
        --action "failover=stop $old fast && pg_ctl -D data$new -sw promote && point $new"
    evaluates_as_recorded "$work/recorded" durability failover-time

    "${user[@]}" "$released" watch "$url" --yes -o killed >killed.log 2>&1 &
    watcher=$!
    until_ok 30 grep -qs '"phase":"method"' killed/journal.ndjson
    as_user ordeal watch "$url" --yes --for 1ms >beside.log 2>&1 || true # it may refuse
    [ "$(schemas $new)" = 1 ] || fail "the schema of a living run was dropped: $(<beside.log)"
    kill -KILL "$watcher"
    wait "$watcher" 2>/dev/null || true
    until_ok 20 eval '! pgrep -a ordeal'
    expect 0 as_user ordeal watch "$url" --yes --for 1ms
    says 'dropped schema ordeal_run_'
    [ "$(schemas $new)" = 0 ] || fail "the schema of a dead run stays"
    rm -r recorded killed
    old=$new
done
