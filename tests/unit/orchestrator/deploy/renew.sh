#!/bin/bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 100 s
# deploy --renew changes the passwords, and keeps standbys and poolers working.
# shellcheck disable=SC2317 # cases are called through check
# shellcheck source=tests/support/deploy_hosts.sh
. "$(dirname "$0")/../../../support/deploy_hosts.sh"

password() { on 1 cat "/etc/ordeal/$1.pass"; }
verifiers() { sql 1 "SELECT rolpassword FROM pg_authid WHERE rolname ~ '^ordeal_${1-}' ORDER BY 1"; }
streams() { [ "$(sql 2 'SELECT status FROM pg_stat_wal_receiver')" = streaming ]; }
reconnects() { pg_ctl 2 restart && eventually streams; }
follow() { sql 2 "ALTER SYSTEM SET primary_conninfo = 'host=192.0.2.1 $1'" && reconnects; }
line() { echo "*:*:*:ordeal_$1:$(password "$1")"; }
has_only() { diff <(line "$1") host2/ordeal-db2.pgpass >out; }
read_only() { on "$1" mount --bind -o ro "$2" "$2"; }

files_of_earlier_agents() {
    for number in 1 2; do
        { line admin && line copy; } | install -m 600 -o postgres /dev/stdin host$number/ordeal-db$number.pgpass
    done
}

renews() {
    verifiers >before
    gives 0 'set the password of role*db2: ready' deploy --yes --renew && ! verifiers | grep -Ff before
}

keeps() { # ROLE REASON
    verifiers "$1" >before
    gives 0 "ordeal_$1 keeps its password: *$2" deploy --yes --renew && verifiers "$1" | cmp - before
}

sed -i '/superuser:/a\  replication: { user: ordeal_copy, password-file: /etc/ordeal/copy.pass }' topology.yaml
check 'deploy' gives 0 ready deploy --yes
files_of_earlier_agents
follow 'user=ordeal_copy passfile=/srv/ordeal-db2.pgpass'
check 'earlier files' gives 0 'remove the unused /srv/ordeal-db1.pgpass' deploy --yes
check 'the primary has none' test ! -e host1/ordeal-db1.pgpass
check "the standby's lacks the superuser" has_only copy
check 'and works' reconnects
check 'renew' renews
check 'no password is shown' not grep -Ff <(password admin && password copy && password load) said
check 'the standby has the new password' reconnects
check 'again' gives 0 'up to date' deploy

verifiers >before
read_only 2 /etc/ordeal/copy.pass
check 'a failure before the roles change' gives 4 'keep their passwords, because db2' deploy --yes --renew
check 'leaves them' cmp before <(verifiers)
check 'and replication' reconnects
on 2 umount /etc/ordeal/copy.pass
check 'deploy repairs the files' gives 0 'db2: ready' deploy --yes

sql 2 'SELECT pg_wal_replay_pause()' >/dev/null
read_only 2 /srv/ordeal-db2.pgpass
check 'a failure after it' gives 4 "db2: could not change the standby's" deploy --yes --renew
check 'leaves the stream' streams
on 2 umount /srv/ordeal-db2.pgpass
pg_ctl 2 restart
check 'deploy finishes' gives 0 'db2: ready' deploy --yes
check 'and lets the standby in again' eventually streams

follow "user=ordeal_copy password=$(password copy)"
check 'a password in primary_conninfo' keeps copy 'a standby replicates'
check 'is not shown' not said "$(password copy)"
follow user=postgres
mkdir host3/wal
PGPASSWORD=$(password copy) on 3 "$bin/pg_receivewal" -n -h 192.0.2.1 -U ordeal_copy -D /srv/wal 2>/dev/null &
eventually compgen -G 'host3/wal/*' >/dev/null
on 3 sed -i '/load.pass/d' /var/lib/ordeal/deployed/database
check 'a receiver that is no member' keeps copy 'a standby replicates'
check "a file of the user's" said 'ordeal_load keeps its password: .*load.pass on app'
on 3 rm /etc/ordeal/load.pass
pg_ctl 1 restart

topology 'address: 192.0.2.1, port: 6432'
for setting in 'auth_type = scram-sha-256' 'auth_type = plain' 'auth_user = postgres'; do
    pool_files 1 '* = host=/srv' 'auth_file = users' "$setting"
    chmod o-r host1/pool/users
    start_pooler 1 6432
    check "$setting" gives 0 ready deploy --yes
    check "$setting: renew" gives 0 'password of role ordeal_load' deploy --yes --renew
    pg_ctl 1 restart # the pooler has to log in again
    check "$setting: the new password" logs_in_at 1 6432
    stop_pooler 1 6432
done

topology 'hosts: [db1, db2]'
files_of_earlier_agents
follow 'user=ordeal_admin passfile=/srv/ordeal-db2.pgpass'
check 'a standby that uses the superuser' gives 0 'password of role ordeal_admin' deploy --yes --renew
check 'has its password' has_only admin
check 'and works' reconnects
check 'undeploy keeps its role' gives 4 'replicates from db1 as role ordeal_admin' undeploy --yes
pg_ctl 2 stop
check 'also while it is stopped' gives 4 'db2 is set up to replicate as role ordeal_admin' undeploy --yes
pg_ctl 2 start
check 'so it streams again' eventually streams
sql 2 "ALTER SYSTEM SET primary_conninfo = 'host=192.0.2.1 port=1 user=ordeal_admin'" && pg_ctl 2 restart
check 'also while it is disconnected' gives 4 'db2 is set up to replicate as role ordeal_admin' undeploy --yes
follow user=postgres
check 'undeploy' gives 0 'db2: removed' undeploy --yes
check 'removes the file' test ! -e host2/ordeal-db2.pgpass
check 'nothing is left' is_clean
finish
