#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 420 s
# limit: 3600 s
# With Debian's template a former primary cannot rejoin. doctor, the headline and undeploy say so,
# the repair that is named works, and with doctor's change the cluster passes.
. tests/support/staging.sh "$1"
. tests/support/shapes.sh

patronictl() { staging on "$(staging primary)" patronictl -c /etc/patroni/$pg_version-staging.yml "$@" --force; }

deploy_shape debian
head -n 1 "$work/out" | grep -q '^warning \[rewind-login\]' || fail "doctor does not begin with the rewind login"

former=$(staging primary)
expect 1 site run primary-partition
says "^FAIL +recovery: .*$former.*no pg_hba.conf entry.*\`patronictl reinit $pg_version-staging $former\`"
says "failed over from $former"
expect 5 site undeploy --yes
says "$former.*ordeal_admin"
expect 0 patronictl reinit $pg_version-staging "$former"
staging healthy
expect 0 site undeploy --yes

staging sql "ALTER ROLE postgres PASSWORD 'super-secret'"
expect 0 patronictl edit-config -s 'postgresql.pg_hba=["local all,replication all peer", "host all,replication all samenet md5"]'
for host in pg-0{1,2,3}; do
    staging on "$host" sed -i 's/^      password:$/& super-secret/' /etc/patroni/$pg_version-staging.yml
    staging on "$host" systemctl reload patroni@$pg_version-staging
done
for host in pg-0{1,2,3}; do until_ok 30 staging on "$host" grep -q samenet /etc/postgresql/$pg_version/staging/pg_hba.conf; done
snapshot before
expect 0 site deploy --yes
expect 0 site doctor
! grep rewind "$work/out" || fail "doctor still warns"
head -n 1 "$work/out" | grep -qE '^warning \[(failover-slow|restart-timeout)\]' || fail "doctor does not begin with the promise"
says '^warning \[no-watchdog\]'
says 'primary-freeze'
expect 0 site run primary-partition
leaves_nothing
