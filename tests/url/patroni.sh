#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 100 s
# alone: it compares measured times
# Patroni behind HAProxy, as an ordinary user with an ordinary role; then actions beside agents.
. tests/support/lab.sh "$1" "t-url-$$"
. tests/support/patroni.sh
. tests/support/unprivileged.sh

lab_up -t topologies/lab-patroni.yaml
user=(nsenter --net="$(sed -n 's/^ *network-namespace: //p' "$topology")" "${user[@]}")
url=postgres://ordeal_load:$(on c1 cat /var/lib/ordeal/secrets/load.pass)@10.77.0.12:5000/ordeal
[ "$(sql n1 "SELECT rolsuper FROM pg_roles WHERE rolname = 'ordeal_load'")" = f ] || fail "a superuser"
workload_sql "$(leader)" 'CREATE TABLE public.independent(); GRANT INSERT ON public.independent TO ordeal_load;
    GRANT CREATE ON DATABASE ordeal TO ordeal_load'

# The user's action only makes a request, as a cloud's CLI does.
request=(failover --action 'failover=touch requested')
on_request() { # COMMAND...
    rm -f "$work/requested"
    { until_ok 60 test -e "$work/requested" && "$@"; } >"$work/provider" 2>&1 &
}
power() { "$ordeal" lab power --name "$lab" "$@"; }
has_standbys() { [ "$(patronictl list -f tsv | grep -cP "\t$1\tstreaming")" = 2 ]; } # ROLE

on_request patronictl switchover --force
beside_client "$url" switchover "${request[@]}"
until_ok 60 has_standbys 'Quorum Standby'

lost=$(leader)
on_request power off "$lost"
beside_client "$url" node-loss "${request[@]}"
expect 0 power on "$lost"
until_ok 90 has_standbys 'Quorum Standby'

sed '/^ha:/,/^[a-z]/{/^ /d}; s/^ha:.*/ha: { manager: observe }/' "$topology" >"$labs/$lab/observe.yaml"
run=$work/observe
expect 0 "$ordeal" run switchover -t "$labs/$lab/observe.yaml" -o "$run" --watch-for 0s --action \
    "switchover=$ordeal lab exec --name $lab n1 -- $venv/bin/patronictl -c /var/lib/ordeal/patroni/patroni.yml \
        switchover --force --leader \$ORDEAL_PRIMARY"
holds "f['happened']"
grep -q 'Successfully switched over' "$run/actions/switchover.log" || fail "the action's output is lost"
