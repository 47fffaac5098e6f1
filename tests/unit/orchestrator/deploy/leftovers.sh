#!/bin/bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 30 s
# undeploy names what a delayed, stopped or diverged member still has, until it is repaired.
# shellcheck disable=SC2317 # cases are called through check
# shellcheck source=tests/support/deploy_hosts.sh
. "$(dirname "$0")/../../../support/deploy_hosts.sh"

delay() { sql 2 "ALTER SYSTEM SET recovery_min_apply_delay = '$1'" && pg_ctl 2 restart; }

check 'deploy' gives 0 ready deploy --yes
delay 1h
check 'delayed' gives 5 'db2: still has role ordeal_admin*database ordeal*delay of 01:00' undeploy --yes
check 'is not called removed' not said 'db2: removed'
check 'the others are' said 'db1: removed'
pg_ctl 2 stop
check 'stopped' gives 5 'db2: may still have role ordeal_admin*not running' undeploy --yes
pg_ctl 2 start
delay 0
check 'caught up' gives 0 'db2: removed' undeploy --yes
check 'nothing is left' is_clean

check 'deploy' gives 0 ready deploy --yes
pg_ctl 2 promote
as_postgres 2 touch /srv/data/standby.signal
pg_ctl 2 restart
for attempt in first second; do
    check "diverged, $attempt attempt" gives 5 'db2: still has role*does not stream*reinit' undeploy --yes
done
check 'its rules are gone' not grep ordeal host2/data/pg_hba.conf
pg_ctl 2 stop
build_standby
check 'rebuilt' gives 0 'db2: removed' undeploy --yes
check 'nothing is left' is_clean
check 'or recorded' gives 0 'nothing is deployed' undeploy --yes

check 'deploy' gives 0 ready deploy --yes
on 2 sh -c 'mkdir /srv/data.ordeal-kept && cd /srv/data.ordeal-kept && echo 15 >PG_VERSION &&
    head -c 3M /dev/urandom >table && touch -d "3 days ago" ordeal-kept.json'
check 'a kept copy is named' gives 0 'db2: a copy*/srv/data.ordeal-kept (3 MiB, 3 days old*rm -r*db2: removed' undeploy --yes
check 'and stays' on 2 test -s /srv/data.ordeal-kept/table
finish
