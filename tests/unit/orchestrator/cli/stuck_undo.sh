#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: fast
# takes: 40 s
# A fault that a node cannot do is refused, and an undo that keeps failing can be given up. The
# client node loses its cgroup hierarchies, in its own mount namespace.
. tests/support/loopback_cluster.sh "$@"
client_job=$!
cluster=(-t topology.yaml)
cause='no cgroup hierarchy is mounted'
hint='Mount cgroup2 on /sys/fs/cgroup'
# shellcheck disable=SC2016 # the backquotes are those of the message
give_up='`ordeal recover --accept -t topology.yaml`'

cat >storm.yaml <<YAML
schema: ordeal/scenario-1
title: Storm
workload: { kind: ledger, clients: 1, rate: 20/s }
baseline: { for: 1s }
method:
  - { fault: postgres.connect-storm, target: { role: client }, with: { rate: 5/s, clients: 2 }, for: 60s }
recovery: { timeout: 3s, settle: 0s }
checks: { durability: {} }
YAML

is_up() { "$programs/ordeal" status "${cluster[@]}" >out 2>&1 && grep -q 'is healthy' out && ! grep -q 'not answer' out; }
explains() { for text in "$cause" "$hint" "$give_up"; do output_has "$text"; done; }
has_helper() { grep -q . "$(head -n 1 groups)/cgroup.procs"; }
until_ok 60 is_up
guardian=$(pgrep -P "$client_job")

# The undo of a stress needs the login that its injection has lacked.
sed 's/user: postgres/user: nobody/' topology.yaml >no-login.yaml
ordeal_gives 4 'could not log in to a primary' inject postgres.locks --target app --for 10s -t no-login.yaml \
    --production # without the login, Ordeal cannot read the comment
ordeal_gives 0 'no fault is active' status "${cluster[@]}"

# Nor could a power driver that does not exist switch a node on again.
{ sed 's/\[client\]/[client, power]/' topology.yaml; echo 'power: { "off": [/no/driver, "{node}"], "on": [/no/driver, "{node}"] }'; } >no-driver.yaml
ordeal_gives 4 '/no/driver is not an executable file' inject node.crash --target db2 --for 1s -t no-driver.yaml

"$programs/ordeal" run storm.yaml "${cluster[@]}" -o stuck >out 2>&1 &
run=$!
until_ok 60 grep -qs '"fault.injected"' stuck/journal.ndjson
find /sys/fs/cgroup -type d -name "ordeal-$(tail -n 1 state-app/journal | cut -d ' ' -f 4)" >groups
nsenter -m -t "$guardian" umount -l /sys/fs/cgroup
kill -TERM $run
status=0
wait $run || status=$?
[ $status -eq 5 ] || { cat out; fail "the run: exit $status, expected 5"; }
explains
has_helper || fail "the helper process has ended without an undo"

ordeal_gives 5 '0 undone, 1 failed' recover "${cluster[@]}"
explains
ordeal_gives 0 'active: postgres.connect-storm' status "${cluster[@]}"
explains
ordeal_gives 4 'has not been undone' run storm.yaml "${cluster[@]}" -o refused
explains
ordeal_gives 5 'NOT undone yet' halt "${cluster[@]}"
explains
ordeal_gives 0 released resume "${cluster[@]}"

ordeal_gives 0 'gave up the undo of postgres.connect-storm' recover --accept "${cluster[@]}"
output_has "may be left: its clients in the fault's cgroup"
ordeal_gives 0 'no fault is active' status "${cluster[@]}"
tail -n 1 state-app/journal | grep -q ' closed .* given-up$' || fail "the journal does not say so"

# The next guardian finds a record that an injection without cgroups has left open.
xargs kill -KILL <"$(head -n 1 groups)/cgroup.procs" || true # a child can die with its parent first
until_ok 10 eval '! has_helper'
xargs rmdir <groups
kill -TERM "$guardian"
wait "$client_job"
sed -i '$d' state-app/journal
unshare --mount bash -c "umount -l /sys/fs/cgroup; $(declare -f on_node start_agent); programs=$programs work=$work; start_agent $client app"
until_ok 60 is_up
output_has 'no fault is active'
tail -n 1 state-app/journal | grep -q ' closed .* absent$' || fail "the record was not closed"

ordeal_gives 4 "$cause" run storm.yaml "${cluster[@]}" -o unsupported
output_has "$hint"
! grep -q '"fault.inject"' unsupported/journal.ndjson || fail "the fault was sent"
"$programs/ordeal" doctor -v "${cluster[@]}" >out 2>&1 || true
tr -s ' \n' ' ' <out | grep -q "postgres.connect-storm[^:]* on app: $cause" || { cat out; fail "doctor lists the fault as working"; }
