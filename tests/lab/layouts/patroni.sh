#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 140 s
# Under Patroni, failovers pass on a cluster with a delayed standby, a cascading standby and a backup tool's
# permanent slot, and leave all three as they were.
. tests/support/lab.sh "$1" "t-layouts-patroni-$$"
. tests/support/patroni.sh

is() { [ "$(sql "$1" "$2")" = "$3" ]; } # NODE QUERY VALUE
configure() { # NODE STATEMENT: in Python, on the member's configuration c
    on "$1" /usr/bin/python3 -c 'import json, sys, yaml
c = yaml.safe_load(open(sys.argv[1]))
exec(sys.argv[2])
json.dump(c, open(sys.argv[1], "w"))' /var/lib/ordeal/patroni/patroni.yml "$2"
    patronictl reload "$lab" "$1" --force >/dev/null
}
born="SELECT modification FROM pg_stat_file('PG_VERSION')"
senders="SELECT string_agg(application_name, ' ') FROM pg_stat_replication WHERE state = 'streaming'"

{
    sed '/^nodes:/q' topologies/lab-patroni.yaml
    for node in n1:a n2:b n3:c n4:d n5:e; do
        echo "  - { name: ${node%:*}, zone: ${node#*:}, roles: [database], volumes: { system: 384MiB, data: 1GiB } }"
    done
    grep -E 'name: (c1|lb|e1|p1)' topologies/lab-patroni.yaml
} >"$work/lab.yaml"
lab_up -t "$work/lab.yaml"

configure n4 'c["tags"] = {"nofailover": True, "nosync": True}
c["postgresql"]["recovery_conf"] = {"recovery_min_apply_delay": "1h"}'
configure n5 'c["tags"] = {"nofailover": True, "replicatefrom": "n3"}'
patronictl edit-config --force -s slots.barman.type=physical >/dev/null
until_ok 60 is n4 "SHOW recovery_min_apply_delay" 1h
until_ok 60 is n3 "$senders" n5
until_ok 60 is n1 "SELECT current_setting('synchronous_standby_names') ~ 'n[45]'" f
until_ok 60 "$ordeal" status -t "$topology"
n4_born=$(sql n4 "$born")
members_agree "$ordeal" doctor -t "$topology"
run_expecting 0 each-member each-member
reported "$run" 'n1, n2, n3 worked as the primary'

for scenario in primary-kill switchover; do
    run_expecting 0 $scenario $scenario
    is n4 "$born" "$n4_born" || fail "after $scenario, n4 has another data directory"
    is n4 "SELECT count(*) FROM pg_namespace WHERE nspname = 'ordeal'" 0 || fail "n4 is no longer delayed"
    is n3 "$senders AND application_name = 'n5'" n5 || fail "after $scenario, n5 does not stream from n3"
done
[ "$(leader)" != n1 ] || fail "n1 is still the leader"
