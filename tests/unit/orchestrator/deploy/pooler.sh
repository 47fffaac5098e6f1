#!/bin/bash
# SPDX-License-Identifier: MIT
# tier: fast
# takes: 30 s
# HAProxy leads to PgBouncer on the primary, which has its own lists and uses the server's socket.
# shellcheck disable=SC2317 # cases are called through check
# shellcheck source=tests/support/deploy_hosts.sh
. "$(dirname "$0")/../../../support/deploy_hosts.sh"

for number in 1 2; do
    pool_files $number 'shop = host=/srv pool_size=3' 'auth_type = hba' 'auth_file = users' \
        'auth_hba_file = /srv/pool/hba' 'pool_mode = transaction'
    start_pooler $number 6432
done
sed s/6432/6433/ host2/pool/6432.ini >host2/pool/6433.ini
start_pooler 2 6433
printf 'listen %s\n bind :%s\n server db1 192.0.2.1:%s\n' pooled 5000 6432 direct 5001 5432 >host3/haproxy.cfg
on 3 /usr/sbin/haproxy -D -f /srv/haproxy.cfg >haproxy.log 2>&1
pool_state >before

topology 'address: 192.0.2.3, port: 5001'
check 'the plan has the rules' gives 4 'host all ordeal_admin 192.0.2.3/32 scram*Deploy?' deploy
check 'a pooler beside the path is left alone' not said PgBouncer
topology 'address: 192.0.2.3, port: 5000'
check 'deploy' gives 0 'local ordeal ordeal_load*db1, db2: add to*: ordeal = host=/srv port=5432*copying' deploy --yes
check 'the plan was complete' not said 'was refused'
check "the standby's pooler" logs_in_at 2 6432
check 'its second process' logs_in_at 2 6433
check 'no password is shown or stored' not grep -rFf <(on 3 cat /etc/ordeal/load.pass) said host?/pool
check 'no verifier is shown' not said SCRAM-SHA
check 'again' gives 0 'up to date' deploy
stop_pooler 2 6433
check 'undeploy' gives 0 'db2: removed' undeploy --yes
check 'the files are as before' diff before <(pool_state)
check 'only changes caused a reload' test "$(grep -c SIGHUP host1/6432.log)" = 2
check 'nothing is left' is_clean
finish
