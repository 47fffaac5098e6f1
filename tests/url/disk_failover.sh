#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: fast
# takes: 40 s
# A failover by disk and DNS, on a server that refuses the WAL functions.
. tests/support/url.sh "$1"

new_server 2
as_user point 2
admin 2 "REVOKE EXECUTE ON FUNCTION pg_current_wal_lsn, pg_current_wal_insert_lsn, pg_current_wal_flush_lsn,
    pg_walfile_name, pg_last_wal_replay_lsn, pg_control_checkpoint, pg_control_system FROM PUBLIC"

url_run 0 complete failover --url "$url" --action 'failover=stop 2; mv data2 data3; sleep 1; start 3; point 3'
says 'server 1 \(127.0.0.2:5432\), then server 2 \(127.0.0.3:5432\)'
says 'not evaluated +recovery, replication'
says 'a second writer out of its reach cannot be excluded'
says 'not visible: the timeline'
! grep '^ordeal:' err || fail "a run that went well printed an error"
nothing_lost "$run"
holds "f['happened'] and f['outage_ms'] > 1000"
[ "$(schemas 3)" = 0 ] || fail "the schema is left"
! grep -r "$password" "$run" out err || fail "the password is shown"
[ -z "$(find tmp .local/state/ordeal -mindepth 1)" ] || fail "files are left on this host"

# The action counts the transactions on both disks while no client can reach them. Each lost commit
# is missing from the copy, and only those in doubt can be missing without being lost.
cat >bin/stale <<'END'
#!/bin/sh -e
table=$(admin 3 "SELECT oid::regclass FROM pg_class WHERE relname = 'journal'")
count() { admin "$1" "SELECT count(DISTINCT (client, seq)) FROM $table"; }
pg_basebackup -h "$PWD/socket3" -U postgres -D data4 -N -c fast
wanted=$(($(count 3) + 80))
until [ "$(count 3)" -ge $wanted ]; do sleep 0.2; done
stop 3 fast
start 5 data3
start 4
echo $(($(count 5) - $(count 4))) >missing
point 4
END
chmod a+rx bin/stale
url_run 1 stale failover --url "$url" --action failover=stale
says 'lost [0-9]+ of [0-9]+ acknowledged commits \(the last [0-9.]+ s of server 1 are not on server 2'
holds "50 < r['ledger']['lost'] <= $(cat missing) <= r['ledger']['lost'] + r['ledger']['in_doubt']"
echo "table: a stale copy lacks $(cat missing) transactions;$(report_of "$run" | grep '^  commits')"
