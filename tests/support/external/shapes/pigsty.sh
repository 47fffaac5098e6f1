# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154,SC2034
# After Pigsty's defaults: asynchronous replication, failsafe mode, /pg as a symbolic link, pgBackRest
# with a local repository, and on each member HAProxy and PgBouncer, in transaction mode with its own
# lists. pg_hba admits only a group. Of its options: a virtual IP by keepalived.
STAGING_RESTART=no
endpoint=$virtual_ip:5433
data=$home/data
config=$data

patroni_yml() { # HOST
    cat <<YAML
namespace: /pg/
scope: pg-test
name: pg-test-${1#pg-0}
log: { level: INFO, dir: /var/log/patroni, dateformat: "%Y-%m-%d %H:%M:%S %z" }
restapi:
  listen: $(address_of "$1"):8008
  connect_address: $(address_of "$1"):8008
  authentication: { username: postgres, password: api-secret }
  allowlist: [10.92.0.1, 10.92.0.2, 10.92.0.3]
etcd3: { hosts: "10.92.0.1:2379,10.92.0.2:2379,10.92.0.3:2379" }
watchdog: { mode: "off" }
tags: { clonefrom: true }
postgresql:
  listen: 0.0.0.0:5432
  connect_address: $(address_of "$1"):5432
  use_unix_socket: true
  data_dir: /pg/data
  bin_dir: /usr/pgsql/bin
  pgpass: $home/.pgpass
  basebackup: [{ checkpoint: fast }]
  parameters: { unix_socket_directories: "/var/run/postgresql, /tmp" }
  authentication:
    superuser: { username: postgres }
    replication: { username: replicator, password: copy-secret }
    rewind: { username: replicator, password: copy-secret }
YAML
    [ "$1" != pg-01 ] || bootstrap_yml
}

bootstrap_yml() {
    cat <<YAML
bootstrap:
  initdb: [{ encoding: UTF8 }, { locale: C }, data-checksums]
  post_bootstrap: /etc/patroni/write-hba
  dcs:
    loop_wait: 5
    primary_start_timeout: 25
    primary_stop_timeout: 30
    maximum_lag_on_failover: 1048576
    failsafe_mode: true
    postgresql:
      use_pg_rewind: true
      remove_data_directory_on_rewind_failure: true
      parameters:
        max_connections: 500
        ssl: "on"
        ssl_cert_file: /etc/cert/server.crt
        ssl_key_file: /etc/cert/server.key
        wal_level: logical
        wal_compression: lz4
        max_slot_wal_keep_size: 2GB
        track_commit_timestamp: "on"
        checkpoint_timeout: 15min
        commit_delay: 20
        deadlock_timeout: 50ms
        hot_standby_feedback: "on"
        wal_receiver_status_interval: 1s
        archive_mode: "on"
        archive_timeout: 300
        archive_command: pgbackrest --stanza=pg-test archive-push %p
        shared_preload_libraries: pg_stat_statements, auto_explain
        logging_collector: "on"
        log_destination: csvlog
        log_directory: /var/log/postgres
YAML
}

hba_rules() {
    printf '%s\n' 'local all,replication postgres ident' 'local replication replicator scram-sha-256' \
        'host replication,postgres replicator '{127.0.0.1/32,10.0.0.0/8}' scram-sha-256' \
        'local all +dbrole_readonly scram-sha-256' 'host all +dbrole_readonly '{127.0.0.1/32,10.0.0.0/8}' scram-sha-256'
}
STAGING_HBA='file'

add_shape() { # HOST
    issue_certificate "$1" /etc/cert
    in_root "$1" ln -s "$home" /pg
    in_root "$1" ln -s "${bin%/bin}" /usr/pgsql
    in_root "$1" install -d -o postgres /var/log/{patroni,postgres,pgbackrest}
    printf '%s\n' '[global]' repo1-path=/var/log/pgbackrest/repository lock-path=/run/postgresql compress-type=lz4 \
        '[pg-test]' pg1-path=/pg/data | put "$1" /etc/pgbackrest/pgbackrest.conf
    add_balancer "$1" 'inter 2s fastinter 1s downinter 2s rise 3 fall 3 slowstart 30s maxconn 3000 maxqueue 128'
    put "$1" /etc/pgbouncer/database.txt 600 <<<'shop = host=/var/run/postgresql'
    put "$1" /etc/pgbouncer/useropts.txt 600 </dev/null
    put "$1" /etc/pgbouncer/userlist.txt 600 <<<'"shop" "shop-secret"'
    printf '%s\n' 'local pgbouncer postgres peer' 'host all all '{127.0.0.1/32,10.0.0.0/8}' scram-sha-256' |
        put "$1" /etc/pgbouncer/pgb_hba.conf 600
    add_pgbouncer "$1" <<'INI'
[users]
%include /etc/pgbouncer/useropts.txt
[databases]
%include /etc/pgbouncer/database.txt
[pgbouncer]
pool_mode = transaction
listen_addr = 0.0.0.0
unix_socket_dir = /run/postgresql
admin_users = postgres
auth_type = hba
auth_file = /etc/pgbouncer/userlist.txt
auth_hba_file = /etc/pgbouncer/pgb_hba.conf
max_client_conn = 900
default_pool_size = 50
max_db_connections = 100
ignore_startup_parameters = extra_float_digits, application_name, TimeZone, DateStyle, IntervalStyle, search_path
INI
}

provision() {
    local host
    do_sql 'CREATE ROLE dbrole_readonly'
    for host in "${databases[@]}"; do
        on_host "$host" runuser -u postgres -- pgbackrest --stanza=pg-test --no-online stanza-create
    done
    do_sql "SELECT pg_switch_wal()"
}
