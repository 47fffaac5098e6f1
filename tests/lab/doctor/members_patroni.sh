#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 420 s
# limit: 1800 s
# The cases of members.sh that depend on the HA manager, under Patroni; and members that Patroni does not promote.
#
# usage: tests/lab/doctor/members_patroni.sh BUILD [CASE...]
. tests/support/lab.sh "$1" "t-members-patroni-$$"
. tests/support/certificate.sh
. tests/support/wal_g.sh
. tests/support/patroni.sh
. tests/support/members.sh

case_replication_login() { # F2
    local node
    node=$(a_standby)
    put_rule "$node" 'host replication all 10.77.0.0/24 reject'
    finds "error member-replication $node: n., n. cannot log in to it for replication .*pg_hba.conf"
    drop_rules "$node"
}

is_synchronous() { [ "$(sql "$(primary)" "SELECT sync_state FROM pg_stat_replication WHERE application_name = '$1'")" = sync ]; }

# Patroni switches over only to the synchronous standby, which n3 never is.
case_synchronous_mode() {
    on n3 /usr/bin/python3 -c 'import json, sys, yaml
c = yaml.safe_load(open(sys.argv[1]))
json.dump({**c, "tags": {"nosync": True}}, open(sys.argv[1], "w"))' /var/lib/ordeal/patroni/patroni.yml
    patronictl reload "$lab" n3 --force >/dev/null
    patronictl edit-config --force -q -s synchronous_mode=true >/dev/null
    until_ok 60 is_synchronous n2
    finds_nothing
    each_member 0 synchronous
    reported "$work/synchronous" 'n1, n2 worked as the primary'
    reported "$work/synchronous" 'n3 was never the primary: Patroni answered'
}

sed 's/^database:/archive: { tool: wal-g }\n&/' topologies/lab-patroni.yaml >"$work/lab.yaml"
lab_up -t "$work/lab.yaml"
add_application
run_cases healthy:180 application-login other-prefix replication-login synchronous-mode -- "${@:2}"
