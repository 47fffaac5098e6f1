#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 50 s
# primary-kill passes on a cluster with a delayed standby, a cascading standby and idle slots of a backup tool,
# and leaves all three as they were.
. tests/support/lab.sh "$1" "t-layouts-$$"

is() { [ "$(sql "$1" "$2")" = "$3" ]; } # NODE QUERY VALUE
holds() { is "$@" || fail "on $1, $2 gives '$(sql "$1" "$2")', not '$3'"; }
set_on() { # NODE SETTING VALUE
    sql "$1" "ALTER SYSTEM SET $2 = '$3'"
    sql "$1" "SELECT pg_reload_conf()" >/dev/null
}
address() { sql "$1" "SHOW primary_conninfo" | sed -E 's/.*host=([^ ]+).*/\1/'; }
slots="SELECT string_agg(slot_name, ' ' ORDER BY slot_name) FROM pg_replication_slots"
senders="SELECT string_agg(application_name, ' ' ORDER BY 1) FROM pg_stat_replication WHERE state = 'streaming'"
born="SELECT modification FROM pg_stat_file('PG_VERSION')"

{
    sed '/^nodes:/q' topologies/lab-quorum.yaml
    for node in n1:a n2:b n3:c n4:d n5:e; do
        echo "  - { name: ${node%:*}, zone: ${node#*:}, roles: [database], volumes: { system: 384MiB, data: 1GiB } }"
    done
    grep -E 'name: (c1|p1)' topologies/lab-quorum.yaml
} >"$work/lab.yaml"
lab_up -t "$work/lab.yaml"
topology=$labs/$lab/topology.yaml

# n1 to n3 are the quorum, and n3's slot is not named after it
set_on n1 synchronous_standby_names 'ANY 1 (n2, n3)'
set_on n2 synchronous_standby_names 'ANY 1 (n1, n3)'
set_on n3 synchronous_standby_names 'FIRST 1 ("n1", "n2")'
sql n1 "SELECT pg_create_physical_replication_slot('third', true)" >/dev/null
set_on n3 primary_slot_name third
for node in n2 n3; do set_on $node primary_conninfo "$(sql $node "SHOW primary_conninfo") connect_timeout=17"; done

# n4 is delayed
set_on n4 recovery_min_apply_delay 1h
n4_born=$(sql n4 "$born")

# n5 streams from n3
n3_address=$(on n3 hostname -I | cut -d ' ' -f 1)
sql n3 "SELECT pg_create_physical_replication_slot('n5', true)" >/dev/null
set_on n5 primary_conninfo "$(sql n5 "SHOW primary_conninfo" | sed -E "s/host=[^ ]+/host=$n3_address/")"
until_ok 20 is n3 "$senders" n5
until_ok 20 sql n1 "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name IN ('n3', 'n5')"

# slots of a backup tool, and of a subscriber
for node in n1 n2 n3; do sql $node "SELECT pg_create_physical_replication_slot('barman', true)" >/dev/null; done
sql n1 "SELECT pg_create_logical_replication_slot('subscriber', 'pgoutput')" >/dev/null
until_ok 20 is n1 "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'" 3

expect 0 "$ordeal" run primary-kill -t "$topology" -o "$work/run" --seed 7
for warning in 'slot barman on n[23] is not in use and retains WAL; it was already idle' \
    'slot subscriber, which n1 had before the run, no longer exists' 'delayed standby n4 does not stream'; do
    grep -qE "$warning" "$work/run/result.json" || fail "no warning: $warning"
done
! grep -E '"event":"ha.rejoin".*"node":"n[2-5]"' "$work/run/journal.ndjson" | grep -E '"how":"(rewind|rebuild)"' ||
    fail "a standby was copied"

expect 0 "$ordeal" status -t "$topology"
says 'the cluster is healthy'
says '^n4 +delayed standby'
primary=$(awk '/ primary /{print $1}' "$work/out")

holds n4 "$born" "$n4_born"
holds n4 "SHOW recovery_min_apply_delay" 1h
holds n4 "SELECT count(*) FROM pg_namespace WHERE nspname = 'ordeal'" 0
[ "$(address n5)" = "$n3_address" ] || fail "n5 follows $(address n5), not n3"
holds n1 "$slots" barman
holds n3 "SHOW primary_slot_name" third
if [ "$primary" = n2 ]; then
    holds n2 "$slots" 'barman n1 n4 third'
    holds n3 "$slots" 'barman n5'
    holds n3 "SELECT current_setting('primary_conninfo') ~ 'dbname=postgres'" t
else
    holds n2 "$slots" barman
    holds n3 "$slots" 'barman n1 n2 n4 n5'
fi
for node in n2 n3; do holds $node "SELECT current_setting('primary_conninfo') ~ 'connect_timeout=17'" t; done

# once its delay is over, the delayed standby follows the new primary
set_on n4 recovery_min_apply_delay 0
until_ok 60 is n4 "SELECT status || received_tli FROM pg_stat_wal_receiver" streaming2
