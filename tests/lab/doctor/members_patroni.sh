#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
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

has_one_synchronous() { [ "$(sql "$(primary)" "SELECT string_agg(sync_state, ' ' ORDER BY 1) FROM pg_stat_replication WHERE sync_state <> 'async'")" = sync ]; }

# Patroni switches over only to the synchronous standby.
case_synchronous_mode() {
    patronictl edit-config --force -q -s synchronous_mode=true
    until_ok 60 has_one_synchronous
    finds_nothing
    each_member 0 synchronous
    echo "table: $(grep -o '"text": *"[^"]*' <(grep '"member.turn"' "$work/synchronous/journal.ndjson") | cut -d'"' -f4 | paste -sd'|')"
}

sed 's/^database:/archive: { tool: wal-g }\n&/' topologies/lab-patroni.yaml >"$work/lab.yaml"
lab_up -t "$work/lab.yaml"
add_application
run_cases healthy:180 application-login other-prefix replication-login synchronous-mode -- "${@:2}"
