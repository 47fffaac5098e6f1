#!/bin/bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 90 s
# Deploy keeps the lists of the policies in step with the topology, and doctor says what a policy refuses.
# shellcheck disable=SC2317 # cases are called through check
# shellcheck source=tests/support/deploy_hosts.sh
. "$(dirname "$0")/../../../support/deploy_hosts.sh"
"$support/hide-neighbors" "$support"
unset TMPDIR
policy=/var/lib/ordeal/policy.yaml

sed 's/name: db2,/& application-name: walreceiver,/' topology.yaml >base.yaml
with() { { cat base.yaml && printf '%s\n' "$@"; } >topology.yaml; } # LINE...
save() { on "$1" cat $policy >before; }
put() { on "$1" sh -c "rm -f $policy; cat >$policy" && save "$1"; } # NUMBER; the policy on stdin
is_kept() { on "$1" cat $policy | diff before - >out; }
has() { on "$1" grep -qF -- "$2" $policy; }
answers() { ordeal deploy <<<"$1" >out 2>&1 && cp out said; }
only_adds() { diff before <(on "$1" cat $policy) >out; ! grep '^[<>]' out | grep -qvE '^> *(- log: |# Added by )'; }

# The cluster is not blamed, and its rules are not checked.
is_not_checked() { # ERROR_ID...
    ordeal doctor --json >out && return 1
    python3 -c 'import json, sys
d = json.load(open("out"))
errors = {f["id"] for f in d["findings"] if f["severity"] == "error"}
assert errors == set(sys.argv[1:]), errors
assert {"unhealthy", "postgres-down", "fsync"} <= {f["id"] for f in d["not_checked"]}' "$@"
}

cat >scenario.yaml <<END
schema: ordeal/scenario-1
title: Short
workload: { kind: ledger, clients: 2, rate: 50/s }
baseline: { for: 2s }
method: [{ fault: process.freeze, target: db1, with: { process: checkpointer }, for: 1s }]
recovery: { settle: 0s }
checks: { durability: {} }
END
sql 1 "CREATE ROLE shop LOGIN PASSWORD 'secret'"
hba 'host all shop 192.0.2.0/24 scram-sha-256'
for name in shop second; do on 3 sh -c "umask 077; echo secret >/srv/$name.password"; done
login() { echo "load: { programs: [{ name: shop, user: shop, database: postgres, password-file: /srv/$1.password }] }"; }

# ---- an application's login ----
with "$(login shop)"
check 'the first deploy' gives 0 'app: ready' deploy --yes
check 'lists the password file' has 3 '- password-file: "/srv/shop.password"'
check 'only on the client' not has 1 shop.password
check 'doctor' gives 0 '' doctor
check 'a run' gives 0 '' run scenario.yaml -o first

with "$(login second)"
save 3
check 'doctor names another password file' gives 4 'not-listed*second.password*ordeal deploy' doctor
check 'deploy shows it and asks' gives 4 'app:*- password-file: "/srv/second.password"*nothing was changed' deploy
check 'no adds nothing' not answers no
check 'to the policy' is_kept 3
check '--yes adds it' gives 0 'app: ready' deploy --yes
check 'and records that' has 3 'with `ordeal deploy --yes`: the next 1.'
check 'only root reads the policy' test "$(on 3 stat -c %a $policy)" = 600
check 'doctor again' gives 0 '' doctor
check 'nothing is left to do' gives 0 'The hosts are up to date' deploy

# ---- other keys that refuse every run ----
save 3
cp before app.yaml
with 'load: { programs: [{ name: own, command: [/bin/true] }] }'
check 'doctor names a command that is not allowed' gives 4 'not-permitted*load own*load-commands' doctor
check 'as a run does' gives 4 'load-commands' run scenario.yaml -o command
check 'deploy does not allow it' gives 0 '' deploy --yes
check 'in any key' is_kept 3
with 'load: { wal-rate: 1MB/s }'
check 'doctor accepts a generated load' gives 0 '' doctor
{ cat app.yaml && echo 'faults: [process.*]'; } | put 3
check 'unless its fault is not allowed' gives 4 'not-permitted*load.wal-rate*postgres.write-load' doctor
put 3 <app.yaml

# ---- a policy as 1.4 wrote it: it has another comment, and the same record ----
on 2 sh -c "sed -i '2c# \`ordeal deploy\` never changes this file. Edit it to restrict faults.' $policy
    sha256sum <$policy >/var/lib/ordeal/deployed/policy.sha256"
with 'logs: { postgresql: /srv/log }'
check 'doctor does not blame a cluster that it may not see' is_not_checked not-listed not-permitted
check '--yes extends each policy' gives 0 'db1: ready*db2: ready*app: ready' deploy --yes
check 'and corrects the comment' not has 2 'never changes'

# ---- a new member ----
power='power: { "off": [/bin/echo, "{node}"], "on": [/bin/echo, "{node}"] }'
sed -i 's/roles: \[client\]/roles: [client, power]/' base.yaml
with "$power"
sed -i '/name: db2/d; s/, db2//' topology.yaml
check 'a topology without db2' gives 0 'app: ready' deploy --yes
with "$power"
check 'db2 joins' gives 0 '- power-node: "db2"*db1: ready*db2: ready*app: ready' deploy --yes
check 'doctor with db2' gives 0 '' doctor

# ---- a policy that an administrator has edited ----
save 1
cp before db1.yaml
{ sed 's/^  - /- /; s/^allow:/& # reviewed/' db1.yaml && printf 'longest: 10m # at most'; } | put 1
with 'logs: { postgresql: /srv/a.log }'
check '--yes does not extend it' gives 0 'db1: deployed, but not ready*only without --yes*/srv/a.log' deploy --yes
check 'or change it' is_kept 1
check 'one such member hides the cluster' is_not_checked not-listed not-permitted
check 'the prompt extends it' answers yes
check 'and says whose it is' said 'which an administrator wrote or edited'
check 'with the entry' has 1 '- log: "/srv/a.log"'
check 'and nothing else' only_adds 1
with 'logs: { postgresql: /srv/b.log }'
save 1
check 'it still counts as edited' gives 0 'db1: deployed, but not ready' deploy --yes
check 'and is kept' is_kept 1

printf 'schema: ordeal/policy-1\ntarget: yes\nallow: [] # to do\nlogs: nothing\n' | put 1
check 'an empty list is filled' answers yes
check 'completely' said '^db1: ready'
check 'between the other keys' has 1 'logs: nothing'

is_left() { answers yes && said "$2" && said ': deployed, but not ready' && is_kept "$1"; } # NUMBER PATTERN
printf 'schema: ordeal/policy-1\ntarget: yes\nallow: [{ log: /a }]\n' | put 1
check 'a list on one line is left' is_left 1 'cannot add to it'
put 1 <db1.yaml
on 1 sh -c "mv $policy /opt/managed.yaml; ln -s /opt/managed.yaml $policy"
check 'a link is left' is_left 1 'cannot add to it'
{ cat db1.yaml && echo 'production: yes'; } | put 1
check 'a production node is left' is_left 1 'only with --production'
{ cat db1.yaml && echo 'unknown: key'; } | put 1
check 'an invalid policy is left' is_left 1 'policy is invalid'
check 'and is no broken cluster' is_not_checked not-permitted

# ---- consent that is withdrawn ----
sed 's/^target: yes/target: no/' db1.yaml | put 1
check 'a member gets nothing' is_left 1 'target: yes'
printf 'schema: ordeal/policy-1\ntarget: no\n' | put 1
check 'nor without a list' is_left 1 'target: yes'
check 'and is not called broken' is_not_checked not-permitted
sed 's/^target: yes/target: no/' app.yaml | put 3
check 'a client gets nothing' is_left 3 'not a target, so deploy adds nothing'

withdraws_at_the_prompt() {
    : >out
    # shellcheck disable=SC2094 # it waits for the question
    { until grep -q 'Deploy?' out || ! [ -e asking ]; do sleep 0.05; done
        sed 's/^target: yes/target: no/' db1.yaml | put 1
        echo yes; } | { ordeal deploy >out 2>&1; rm asking; }
    grep -q 'changed since deploy made its plan' out && is_kept 1
}
{ cat db1.yaml && echo '# edited'; } | put 1
touch asking
check 'a change during the question is not overwritten' withdraws_at_the_prompt

check 'undeploy' gives 0 '' undeploy --yes
check 'removes a policy that only deploy has written' on 2 test ! -e $policy
check 'and keeps an edited one' is_kept 1
finish
