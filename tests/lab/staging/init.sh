#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 90 s
# ordeal init describes a Patroni cluster, and a plain one beside it, updates their files, and changes nothing on the hosts.
. tests/support/staging.sh "$1"
bin=$pg_bin
plain=/var/lib/postgresql/plain
file=$root/runner/site/topology.yaml

init() { user init --client app-01 -o site --force "$@"; }
update() { user init --update -o site "$@"; }
has() { grep -qE "$1" "$file" || { cat "$file"; fail "not in the topology: $1"; }; }
lacks() { ! grep -E "$1" "$file" "$work/out" "$work/err" || fail "written: $1"; }
values() { grep -v '^ *#' "$file"; }
as_postgres() { staging on "$1" setpriv --reuid postgres --regid postgres --init-groups --reset-env "${@:2}"; }
plain_sql() { as_postgres "$1" "$bin/psql" -XAtq -p 5544 -c "$2"; }
plain_ctl() { as_postgres "$1" "$bin/pg_ctl" -s -w -D "${3:-$plain}" -l /var/lib/postgresql/plain.log "$2" 2>/dev/null; }
streaming() { [ "$(plain_sql pg-01 'SELECT count(replay_lsn) FROM pg_stat_replication')" = "$1" ]; }

know_only() { # SED_SCRIPT; writes the runner's file `known`
    sed -E "$1" "$root/runner/.ssh/known_hosts" >"$root/runner/known"
}

patroni_cluster() {
    snapshot before
    init_site
    says '^Next: .*ordeal deploy -t site/topology.yaml'
    diff - <(values | grep .) <<YAML || fail "another topology"
schema: ordeal/topology-1
name: staging
promise:
  durability: quorum
  failover: 40s
ha:
  manager: patroni
  port: 8008
  user: operator
  password-file: /etc/ordeal/patroni.pass
  dcs-port: 2379
endpoint:
  address: app-01
  port: 5000
database:
  version: $pg_version
  port: 5432
  data: /var/lib/postgresql/$pg_version/staging
  bin: $bin
  superuser: { user: ordeal_admin, password-file: /etc/ordeal/admin.pass }
  workload: { user: ordeal_load, password-file: /etc/ordeal/load.pass, database: ordeal }
  replication: { user: ordeal_replication, password-file: /etc/ordeal/replication.pass }
ssh: {}
control: { ca: pki/ca.crt, certificate: pki/orchestrator.crt, key: pki/orchestrator.key }
nodes:
$(for n in 1 2 3; do
        printf '%s\n' "  - name: pg-0$n" "    address: 10.92.0.$n" "    ssh: deploy@pg-0$n" '    roles: [database, dcs]' \
            '    cgroup: patroni' '    volumes: { data: /var/lib/postgresql }'
    done)
  - name: app-01
    address: 10.92.0.9
    ssh: deploy@app-01
    roles: [client]
YAML
    lacks '[a-z]-secret|nothing listens'
    values >"$work/first"
    expect 4 user init deploy@pg-01 --client app-01 -o site
    says 'site/topology.yaml already exists'
    expect 0 init deploy@pg-03 --endpoint app-01:5000
    values | diff "$work/first" - || fail "a standby leads to another topology"
    is_as before
}

# Needs the topology of patroni_cluster.
updates() {
    cp "$file" "$work/own"
    expect 0 update
    [ "$(cat "$work/out")" = 'Nothing to add to site/topology.yaml' ] || fail "$(cat "$work/out")"
    cmp "$work/own" "$file"

    expect 0 init deploy@pg-01 --exclude pg-03
    sed -i 's/failover: .*/failover: 12s # ours/; s/name: app-01/name: load/; s/$/\r/' "$file"
    chmod 640 "$file"
    cp -p "$file" "$work/own"
    expect 0 user init --update -t site/topology.yaml
    says 'node pg-03 at 10.92.0.3'
    says 'ha.dcs: the file has 10.92.0.3; found none'
    says '^Next: .*ordeal deploy -t site/topology.yaml'
    has 'hosts: \[pg-01, pg-02, pg-03\]'
    has 'ssh: deploy@pg-03.$'
    [ "$(diff "$work/own" "$file" | grep '^<' | grep -v hosts:)" = '' ] || fail "a line was lost"
    [ "$(stat -c %a "$file")" = 640 ] || fail "another mode"
    [ "$(ls "$root/runner/site")" = topology.yaml ] || fail "a file was left"

    iconv -t UTF-16 "$work/own" | tee "$work/wide" >"$file"
    expect 4 update
    says 'not UTF-8'
    says 'Copy these from site/topology.yaml.new: node pg-03'
    cmp "$work/wide" "$file"
    expect 64 update --force
    expect 64 user init -t site/topology.yaml
    expect 64 user init --client app-01
    expect 4 user init --update -o other
    says 'there is no other/topology.yaml to update'
}

other_names() {
    know_only 's/^pg-02,//; s/^(pg-03),[^ ]*/\1/'
    expect 0 init deploy@10.92.0.1 --known-hosts known
    has 'ssh: deploy@10.92.0.2$'
    has 'ssh: deploy@pg-03$'
    has 'name: pg-02$'
    has 'known-hosts: "~/known"'
    expect 0 init deploy@pg-01 --known-hosts known
    has 'ssh: deploy@10.92.0.2$'
    know_only '/^pg-03/d'
    expect 4 init deploy@pg-01 --known-hosts known
    says 'member pg-03 at 10.92.0.3: the SSH host key of pg-03 is unknown'
    has 'name: pg-03$'
    expect 0 init deploy@pg-01 --known-hosts known --exclude pg-03
    has '# guess: member pg-03 at 10.92.0.3 is left out'
    has 'dcs: \[10.92.0.3\]'

    know_only ''
    printf 'Host db%s\n  HostName pg-0%s\n' 1 1 2 2 3 3 >"$root/runner/aliases"
    printf 'Host proxy\n  HostName app-01\nHost *\n  User deploy\n' >>"$root/runner/aliases"
    expect 0 user init db1 db2 db3 --client proxy --endpoint proxy:5000 --ssh-config aliases -o site --force
    has 'ssh: db2$'
    has 'application-name: pg-02$'
    has '^  address: 10.92.0.9$'
    expect 0 update
    says '^Nothing to add'
}

refusals() {
    expect 64 user init deploy@pg-01
    says 'no client host'
    expect 64 init deploy@pg-01 --endpoint app-01
    expect 4 user init deploy@pg-01 --client 10.92.0.2 -o other
    says 'the client deploy@10.92.0.2 is a member'
    expect 4 user init deploy@app-01 --client pg-02 -o other
    says 'PostgreSQL is not running on deploy@app-01'
    staging on pg-03 nft 'table inet closed { chain input { type filter hook input priority 0; tcp dport 22 reject; }; }'
    expect 4 user init deploy@pg-01 --client app-01 -o other
    says 'member pg-03 at 10.92.0.3: could not connect'
    says 'tried deploy@pg-03, deploy@10.92.0.3'
    staging on pg-03 nft delete table inet closed
    [ ! -e "$root/runner/other" ] || fail "a failed init left a directory"
}

haproxy_on_a_member() {
    printf '%s\n' defaults ' mode tcp' ' timeout client 1m' ' timeout server 1m' ' timeout connect 1s' \
        'listen primary' ' bind *:6000 # the primary' ' stats auth admin:stats-secret' \
        ' server one 10.92.0.1:5432 check port 8008 inter 3s rise 3' | staging on pg-02 tee /run/haproxy.cfg >/dev/null
    staging on pg-02 haproxy -q -D -f /run/haproxy.cfg
    expect 0 init deploy@pg-01 --endpoint pg-02:6000
    has 'check-interval: 3s'
    has 'rise: 3'
    has 'roles: \[database, dcs, proxy\]'
    lacks '[a-z]-secret'
}

# A primary on pg-01 and two standbys, on port 5544. pg_receivewal on pg-03 is no member.
start_plain_cluster() {
    local host
    as_postgres pg-01 "$bin/initdb" -N -A peer -D "$plain" >/dev/null
    as_postgres pg-01 tee -a "$plain/pg_hba.conf" <<<'host replication postgres 10.92.0.0/24 trust' >/dev/null
    as_postgres pg-01 tee -a "$plain/postgresql.conf" >/dev/null <<CONF
port = 5544
listen_addresses = '*'
shared_buffers = 16MB
archive_mode = on
archive_command = 'false && PGBACKREST_REPO1_CIPHER_PASS=cipher-secret pgbackrest --stanza=plain archive-push %p'
synchronous_standby_names = 'ANY 1 ("pg-01", "pg-02", "pg-03")'
CONF
    plain_ctl pg-01 start
    for host in pg-02 pg-03; do
        as_postgres "$host" "$bin/pg_basebackup" -N -R -c fast -D "$plain" \
            -d "host=pg-01 port=5544 application_name=$host password=standby-secret"
        plain_ctl "$host" start
    done
    as_postgres pg-03 sh -c "mkdir ~/wal && setsid -f $bin/pg_receivewal -n -h pg-01 -p 5544 -D ~/wal >/dev/null 2>&1"
    until_ok 20 streaming 2
}

# With pg-03 as the client, which has PostgreSQL and pgBackRest. Nothing is archived meanwhile.
working_archive() {
    local host
    expect 0 user init deploy@pg-01 --port 5544 --client pg-03 --exclude pg-03 -o early
    for host in pg-01 pg-02 pg-03; do
        printf '%s\n' '[global]' repo1-type=sftp repo1-cipher-pass=cipher-secret |
            staging on "$host" tee /etc/pgbackrest.conf >/dev/null
    done
    for host in pg-01 pg-02; do
        plain_sql "$host" "ALTER SYSTEM SET archive_command = 'false && pgbackrest --stanza=plain archive-push %p'"
        plain_ctl "$host" reload
    done
    expect 0 user init deploy@pg-01 --port 5544 --client pg-03 --exclude pg-03 -o site --force
    says 'archive pgbackrest'
    has '^  program: /usr/bin/pgbackrest$'
    has '^  config: /etc/pgbackrest.conf$'
    expect 0 user init --update -o early --exclude pg-03
    diff <(values | grep . | sort) <(grep -v '^ *#' "$root/runner/early/topology.yaml" | grep . | sort) ||
        fail "the update has other values than a new topology"
    lacks '[a-z]-secret'
}

plain_cluster() {
    start_plain_cluster
    expect 4 init deploy@pg-02
    says 'several PostgreSQL servers run on deploy@pg-02'
    expect 0 init deploy@pg-02 --port 5432
    has 'manager: patroni'
    expect 0 init deploy@pg-02 --port 5544
    has 'manager: observe'
    has 'durability: quorum'
    has "data: $plain$"
    has 'hosts: \[pg-01, pg-02, pg-03\]'
    has 'address: 10.92.0.1$'
    has '^#   stanza: plain$'
    lacks '[a-z]-secret|manual'
    working_archive

    plain_ctl pg-03 stop
    staging on pg-03 mv "$plain" "$plain.moved"
    plain_ctl pg-03 start "$plain.moved"
    until_ok 20 streaming 2
    expect 4 init deploy@pg-01 --port 5544
    says "different data directories: deploy@pg-01 has $plain, and deploy@pg-03 has $plain.moved"
    plain_ctl pg-01 stop
    expect 4 init deploy@pg-02 --port 5544
    says 'deploy@pg-02 is a standby, and no primary was found'
}

through_a_jump_host() {
    staging firewall bastion
    expect 0 init deploy@pg-01 --port 5432 --jump deploy@bastion
    has 'jump: deploy@bastion'
    has 'address: 10.92.0.3$'
}

STAGING_API=password staging_up
patroni_cluster
updates
other_names
refusals
haproxy_on_a_member
plain_cluster
through_a_jump_host
