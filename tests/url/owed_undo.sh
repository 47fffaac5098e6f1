#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 40 s
# The undo of an action stays owed when its keeper is killed or it fails, until it is run or accepted.
. tests/support/url.sh "$1"

new_server 2
as_user point 2
printf '%s\n' 'schema: ordeal/scenario-1' 'title: Two actions' 'baseline: { for: 1s }' 'checks: { durability: {} }' \
    'recovery: { settle: 0s }' 'method: [{ action: first }, { action: second }]' >two.yaml
recover() { expect "$1" as_user ordeal recover "${@:2}"; } # CODE ARGUMENT...
names_both() { says 'undo of action first' && says 'undo of action second'; }
names_none() { ! grep 'undo of action' out err || fail "a settled undo is named"; }

# shellcheck disable=SC2016 # for the action's shell
"${user[@]}" ordeal run two.yaml --url "$url" --yes -o killed --action 'first=echo $PPID >first' \
    --action 'second=echo $PPID >second; exec sleep 600' --undo "first=: $password" --undo second=true >killed.out 2>&1 &
orchestrator=$!
until_ok 60 test -s second
expect 5 as_user ordeal report killed
names_both
recover 5 --url "$url" --accept
says 'is alive'

kill -STOP "$orchestrator"
kill -KILL "$(cat first)" "$(cat second)" "$orchestrator"
wait "$orchestrator" 2>/dev/null || true
expect 0 as_user ordeal watch "$url" --yes --for 1ms
names_both
recover 5 --url "$url"
names_both
expect 5 as_user XDG_STATE_HOME="$work/another-host" ordeal recover killed
names_both
recover 0 --url "${url}_other" --accept
! grep -r "$password" .local killed || fail "a record has the password"

recover 64 killed --undo first
says 'takes NAME=COMMAND'
recover 64 killed --url "$url"
recover 5 killed --undo second=false --accept
says 'action second .* is still owed'
for _ in 1 2; do recover 0 killed --undo 'first=echo 1 >>order' --undo 'second=echo 2 >>order'; done
[ "$(xargs <order)" = '2 1' ] || fail "the undos ran as: $(xargs <order)"
expect 5 as_user ordeal report killed
names_none

url_run 5 failed two.yaml --url "$url" --action first=true --undo first=false --action second=true --undo second=true
recover 5 failed
[ "$(grep -c 'is still owed' out)" = 1 ] || fail "not only the failed undo is owed"
recover 0 --url "$url" --accept
recover 0 failed
expect 0 as_user ordeal watch "$url" --yes --for 1ms
names_none

echo '{' >.local/state/ordeal/damaged.owed
recover 5 --url "$url" --accept
says 'damaged.owed'
