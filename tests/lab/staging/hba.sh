#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 110 s
# limit: 1800 s
# What deploy does to PostgreSQL and undeploy reverses: roles, password files, and pg_hba rules in the DCS, in
# patroni.yml and in pg_hba.conf. A second argument (dcs, yml or file) runs only that cluster.
# The cases dcs and yml are in the soak; tests/unit/orchestrator/deploy/patroni.sh has their main paths.
. tests/support/staging.sh "$1"
data=/var/lib/postgresql/$pg_version/staging
yml=/etc/patroni/patroni.yml
mark='# added by ordeal deploy'

deploy() { expect 0 site deploy --yes; }
undeploy() { expect 0 site undeploy --yes; }
does_not_say() { ! grep -E "$1" "$work/out" "$work/err" || fail "said: $1"; }
edit_topology() { staging runner sed -i -E "$1" site/topology.yaml; }
patronictl() { staging on pg-01 patronictl -c "$yml" "$@" >/dev/null; }
has_rules() { staging on "$1" grep -q "$mark" "$2"; } # HOST FILE
has_no_rules() { ! has_rules "$@" || fail "$1 has Ordeal's rules in $2"; }
in_dcs() { staging on pg-01 patronictl -c "$yml" show-config | grep "$1" >/dev/null; }
passwords() { staging on "$1" sh -c 'cd /etc/ordeal && cat admin.pass load.pass replication.pass'; }
is_primary() { [ "$(staging primary)" = "$1" ]; }
answers() { [ "$(staging sql "$2")" = "$1" ]; } # VALUE QUERY

as_load() { # STATEMENT [DATABASE]; on pg-03, through the endpoint
    # shellcheck disable=SC2016
    staging on pg-03 sh -c 'PGPASSWORD=$(cat /etc/ordeal/load.pass) psql -XAtq -h app-01 -p 5000 -U ordeal_load -d "$2" -c "$1"' \
        sh "$1" "${2:-ordeal}"
}

cluster_up() { # PLACE API
    STAGING_HBA=$1 STAGING_API=$2 staging_up
    # shellcheck disable=SC2119
    init_site
}

case_dcs() {
    local host sleeper
    cluster_up dcs password
    staging sql "ALTER ROLE postgres SET default_transaction_read_only = on"
    patronictl edit-config --force -s loop_wait=10 -s ttl=30 -p log_statement=all
    snapshot before
    deploy
    says 'create role ordeal_admin \(LOGIN SUPERUSER\)'
    says "put 13 pg_hba rules .* in Patroni's dynamic configuration"
    in_dcs 'host ordeal ordeal_load 10.92.0.9/32 scram-sha-256' || fail "the DCS lacks the client's rule"
    has_no_rules pg-02 "$yml"
    [ "$(staging on pg-02 cat /etc/ordeal/patroni.pass)" = api-secret ] || fail "no password for the REST API"
    [ "$(staging on app-01 stat -c '%U %a' /etc/ordeal/admin.pass)" = 'root 600' ] || fail "others can read a password"
    passwords pg-01 >"$work/passwords"

    echo "a repeated deploy keeps what works, and completes what is missing"
    deploy
    does_not_say '^PostgreSQL:|was refused'
    staging on app-01 rm /etc/ordeal/load.pass
    staging on pg-01 sh -c 'echo wrong >/etc/ordeal/admin.pass'
    deploy
    does_not_say 'role ordeal'
    for host in "${hosts[@]}"; do passwords "$host" | cmp - "$work/passwords" || fail "other passwords on $host"; done
    staging sql "SET default_transaction_read_only = off; COMMIT; ALTER ROLE ordeal_load PASSWORD NULL" 2>/dev/null
    deploy
    says 'set the password of role ordeal_load'
    grep -q 'CREATE ROLE "ordeal_admin"' "$root/pg-01/changes/var/log/patroni.log" || fail "statements are not logged"
    ! grep -rlFf "$work/passwords" "$root"/*/changes/var/log || fail "a password is in a log"

    echo "undeploy after a switchover, with a session and a table"
    host=$(staging sql "SELECT application_name FROM pg_stat_replication WHERE sync_state = 'sync'")
    patronictl switchover --force --candidate "$host"
    until_ok 60 is_primary "$host"
    staging healthy
    as_load 'CREATE TABLE left_behind()'
    as_load 'SELECT pg_sleep(600)' 2>/dev/null &
    sleeper=$!
    until_ok 10 answers 1 "SELECT count(*) FROM pg_stat_activity WHERE usename = 'ordeal_load'"
    undeploy
    ! wait "$sleeper" || fail "the session was not ended"
    is_as before
}

case_yml() {
    local host
    cluster_up yml open
    # A proxy that is no node: the servers see the runner's address.
    sed 's/:5000/:5001/' "$root/app-01/haproxy.cfg" >"$root/runner/haproxy.cfg"
    "$cluster" "$root" runner /usr/sbin/haproxy -db -f haproxy.cfg >/dev/null 2>&1 &
    edit_topology '/^endpoint:/,/^$/{s/app-01/runner/; s/5000/5001/}'
    # pg-03 keeps its rules in the file instead.
    staging on pg-03 sed -i '/^  pg_hba:/d; /^    - /d' "$yml"
    patronictl reload --force staging pg-03
    staging on pg-02 sh -c "sed -i 's/^  pg_hba:/& # ours/' $yml && chown root:postgres $yml && chmod 640 $yml"
    snapshot before

    echo "a full disk leaves patroni.yml as it is"
    staging on pg-02 sh -ec 'cp -a /etc/patroni /run/patroni; mount -t tmpfs -o size=64k tmpfs /etc/patroni
        cp -a /run/patroni/. /etc/patroni; cat /dev/zero 2>/dev/null >/etc/patroni/filler || true'
    expect 4 site deploy --yes
    says "pg-02: could not write $yml.*No space left"
    says "in $yml on pg-01, pg-02"
    says "in $data/pg_hba.conf on pg-03"
    staging on pg-02 sh -ec 'rm /etc/patroni/filler; diff -r /run/patroni /etc/patroni; umount /etc/patroni; rm -r /run/patroni'

    deploy
    for host in pg-01 pg-02 pg-03; do
        staging on "$host" grep -q '^host ordeal ordeal_load 10.92.0.254/32 ' "$data/pg_hba.conf" || fail "$host refuses the proxy"
    done
    has_rules pg-02 "$yml" || fail "patroni.yml has no rules"
    has_no_rules pg-03 "$yml"
    ! in_dcs pg_hba || fail "a pg_hba key was created"
    [ "$(staging on pg-02 stat -c '%U:%G %a' "$yml")" = 'root:postgres 640' ] || fail "patroni.yml has other permissions"

    echo "undeploy keeps what somebody else added"
    staging on pg-01 sed -i 's/^  pg_hba:/&\n    - local shop shop peer/' "$yml"
    undeploy
    staging on pg-01 grep -qx 'local shop shop peer' "$data/pg_hba.conf" || fail "another's rule was removed"
    staging on pg-01 sed -i '/local shop shop peer/d' "$yml"
    patronictl reload --force staging pg-01
    is_as before
    jobs -p | xargs -r kill
}

walreceivers() { # SIGNAL
    local host pid
    for host in pg-02 pg-03; do
        pid=$(staging on "$host" pgrep -f '^postgres: .*walreceiver')
        staging on "$host" kill "-$1" "$pid"
    done
}

case_file() {
    cluster_up file open
    snapshot before
    deploy
    says "in $data/pg_hba.conf on pg-01, pg-02, pg-03"
    ! in_dcs pg_hba || fail "a pg_hba key was created"
    has_no_rules pg-01 "$yml"

    echo "undeploy finds copies, and names the standbys that lag"
    patronictl reinit --force --wait staging pg-03
    staging healthy
    has_rules pg-03 "$data/pg_hba.conf" || fail "the base backup has no rules"
    walreceivers STOP
    expect 5 site undeploy --yes
    says 'pg-02: still has role ordeal_'
    walreceivers CONT
    undeploy
    is_as before
    ! staging on pg-03 sh -c "grep -l '$mark' $data/pg_hba*" || fail "a copy still has the rules"

    echo "existing roles, databases and files are used as they are"
    edit_topology '/^ *replication:/d; s/ordeal_admin/postgres/; s/ordeal_load/shop/; s/database: ordeal/database: shop/'
    edit_topology 's|/etc/ordeal/(admin\|load).pass|/etc/secrets/\1.pass|'
    expect 4 site deploy --yes
    says 'role postgres was not created by deploy, and no node has its password'
    staging on pg-02 sh -c 'umask 077; mkdir /etc/secrets; cd /etc/secrets; echo super-secret >admin.pass; echo wrong >load.pass'
    expect 4 site deploy --yes
    says 'password authentication failed for user "shop"'
    staging on pg-02 sh -c 'echo shop-secret >/etc/secrets/load.pass'
    deploy
    does_not_say 'create (role|database)|pg_hba rules'
    undeploy
    staging on pg-02 sh -ec 'cd /etc/secrets; rm admin.pass load.pass; rmdir /etc/secrets'
    is_as before

    echo "a new role in an existing database"
    edit_topology 's/user: postgres/user: ordeal_admin/; s/user: shop/user: ordeal_load/'
    deploy
    staging sql 'CREATE SCHEMA left_behind AUTHORIZATION ordeal_load' shop
    staging sql 'CREATE SCHEMA elsewhere AUTHORIZATION ordeal_load'
    expect 5 site undeploy --yes
    says 'role "ordeal_load" cannot be dropped'
    staging sql 'DROP SCHEMA elsewhere'
    undeploy
    says 'drop role ordeal_load and what it owns in database shop'
    is_as before
}

after_case() {
    staging down
    find "$root" -mindepth 1 -delete
}

run_cases file + dcs yml -- "${@:2}"
