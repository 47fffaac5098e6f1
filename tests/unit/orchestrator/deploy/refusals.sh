#!/bin/bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 40 s
# Hosts that share /opt or cannot run the agent, production, servers that admit only certificates,
# and an API that the agent cannot use.
# shellcheck disable=SC2317 # cases are called through check
# shellcheck source=tests/support/deploy_hosts.sh
. "$(dirname "$0")/../../../support/deploy_hosts.sh"

mkdir shared
for number in 1 2; do on $number mount --bind $work/shared /opt; done
check 'a shared /opt' gives 4 'db2: /opt/ordeal*shares with db1*nothing was changed' deploy --yes
for number in 1 2; do on $number umount -l /opt; done

on 2 sh -ec 'echo "echo glibc 2.28" >/srv/getconf; chmod +x /srv/getconf; mount --bind /srv/getconf /usr/bin/getconf'
check 'RHEL 8' gives 4 'db2: *glibc 2.28*RHEL 8*--url*nothing was changed' deploy --yes
on 2 umount /usr/bin/getconf

# The real daemon would act on the file systems that these hosts share with the machine.
cp /bin/sleep host2/fapolicyd
on 2 /srv/fapolicyd 600 &
eventually on 2 pgrep -x fapolicyd >/dev/null
check 'fapolicyd' gives 4 'db2: fapolicyd is enforcing*rules.d*nothing was changed' deploy --yes
on 2 sh -ec 'mkdir -p /etc/fapolicyd/rules.d; cat >/etc/fapolicyd/rules.d/25-ordeal.rules' \
    <<<'allow perm=any all : dir=/opt/ordeal/'

printf '%s\n' 'schema: ordeal/scenario-1' 'title: Idle' 'workload: { kind: ledger, clients: 1, rate: 50/s }' \
    'method: [{ pause: 1s }]' 'checks: { durability: {} }' >idle.yaml
sql 1 "COMMENT ON DATABASE postgres IS 'ordeal: production'"
check 'production' gives 4 'postgres on db1 is marked as production*--production' deploy --yes
check 'production is unchanged' is_clean
streams_as_db2() { [ "$(sql 1 'SELECT application_name, state FROM pg_stat_replication')" = 'db2|streaming' ]; }
slot=(inject postgres.slot --target db1 --for 1s)
no_fault='mark the node as production, and allow no fault*db1: ready for doctor and verify'
check 'with --production' gives 0 "$no_fault" deploy --yes --production
check 'no fault is allowed' gives 4 'not marked as a target' "${slot[@]}" --production
check 'nor a run' gives 4 'not marked as a target' run "$work/idle.yaml" --production
sql 2 "ALTER SYSTEM SET primary_conninfo = 'host=192.0.2.1 user=postgres application_name=db2'"
pg_ctl 2 restart
eventually streams_as_db2
check 'doctor works' gives 0 'production-database*production-node*plan smoke' doctor --production
check 'also without the flag' gives 0 'production-node*plan smoke' doctor
check 'the user asks for faults' gives 0 'allow ALL FAULTS*db1: ready' deploy --yes --production --allow-faults
check 'they need the flag' gives 4 'is marked as production' "${slot[@]}"
check 'and work with it' gives 0 'undone' "${slot[@]}" --production
sql 1 'COMMENT ON DATABASE postgres IS NULL'
check 'its agents ask for the flag' gives 4 'this is a production node' "${slot[@]}"
check 'the next deploy takes them back' gives 0 "$no_fault" deploy --yes --production
check 'so none is allowed' gives 4 'not marked as a target' "${slot[@]}" --production
check 'undeploy without the comment' gives 0 'db1: removed' undeploy --yes
check 'before it is marked' gives 0 'allow ALL FAULTS*db1: ready' deploy --yes
sql 1 "COMMENT ON DATABASE postgres IS 'ordeal: production'"
check 'after it is marked' gives 0 "$no_fault" deploy --yes --production
check 'undeploy from production' gives 0 'db1: removed' undeploy --yes
sql 1 'COMMENT ON DATABASE postgres IS NULL'

make_server_certificates
for number in 1 2; do
    printf '%s\n' 'ssl = on' "ssl_ca_file = 'server.crt'" >>host$number/data/postgresql.conf
done
for method in cert 'md5 clientcert=verify-full'; do
    hba 'host all all 127.0.0.1/32 md5' "hostssl all all 192.0.2.0/25 $method" 'host all all all reject'
    check "$method" gives 4 'only with a certificate*nothing was changed*--allow-passwords' deploy --yes
done
check 'nothing was changed' is_clean
check 'with the flag' gives 0 'hostssl all ordeal_admin' deploy --yes --allow-passwords
check 'an upgrade needs no flag' gives 0 'db1: ready' deploy --yes --renew

printf 'listen direct\n bind :5000\n server db1 192.0.2.1:5432\n' >haproxy.cfg
/usr/sbin/haproxy -D -f haproxy.cfg >haproxy.log 2>&1
topology 'address: 192.0.2.254, port: 5000'
check 'a rule after a refused login needs it' gives 4 '192.0.2.254/32*--allow-passwords' deploy --yes
check 'and is not added' not grep 192.0.2.254 host?/data/pg_hba.conf

# A file server answers for Patroni on db1. Without policies, deploy lists the topology's files anew.
remove_policies() { for number in 1 2 3; do on $number rm /var/lib/ordeal/policy.yaml; done; }
remove_policies
echo '{"state": "running"}' >host1/patroni
on 1 python3 -m http.server -d /srv 8008 >api.log 2>&1 &
eventually listens 1 8008
topology 'hosts: [db1, db2]' 'manager: patroni'
check 'an API that does not answer' gives 0 "db1: ready*db2: deployed, but not ready*Patroni's API" deploy --yes
remove_policies
topology 'hosts: [db1, db2]' 'manager: patroni, tls: true, ca: /srv/missing.crt'
check 'a missing file' gives 0 "db1: deployed, but not ready*Patroni's API*missing.crt" deploy --yes
check 'undeploy needs no flag' gives 0 'db1: removed' undeploy --yes
check 'nothing is left' is_clean
finish
