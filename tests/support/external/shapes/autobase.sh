# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154,SC2034
# After Autobase's defaults: asynchronous replication, failsafe mode, TLS, configuration in /etc, and
# on each member PgBouncer in session mode with auth_query. Of its options: HAProxy with keepalived
# (on pg-02 and pg-03), and WAL-G if it is on PATH. app-01 can restore backups.
endpoint=$virtual_ip:5000
api_scheme=https
data=$home/$pg_version/main
config=/etc/postgresql/$pg_version/main
archiver="/usr/local/bin/wal-g --config $home/.walg.json"

patroni_yml() { # HOST
    cat <<YAML
scope: postgres-cluster
name: $1
log: { level: WARNING, dir: /var/log/patroni }
restapi:
  listen: 0.0.0.0:8008
  connect_address: $(address_of "$1"):8008
  certfile: /etc/tls/server.crt
  keyfile: /etc/tls/server.key
  cafile: /etc/tls/ca.crt
  authentication: { username: patroni, password: api-secret }
etcd3: { hosts: "10.92.0.1:2379,10.92.0.2:2379,10.92.0.3:2379" }
postgresql:
  listen: 0.0.0.0:5432
  connect_address: $(address_of "$1"):5432
  use_unix_socket: true
  use_unix_socket_repl: true
  data_dir: $data
  bin_dir: $bin
  config_dir: $config
  pgpass: $home/.pgpass_patroni
  basebackup: [{ checkpoint: fast }]
  parameters: { unix_socket_directories: /var/run/postgresql }
  authentication:
    superuser: { username: postgres, password: super-secret, sslmode: require }
    replication: { username: replicator, password: copy-secret, sslmode: require }
YAML
    [ "$1" != pg-01 ] || bootstrap_yml
}

bootstrap_yml() {
    cat <<YAML
bootstrap:
  initdb: [{ encoding: UTF8 }, data-checksums]
  dcs:
    failsafe_mode: true
    maximum_lag_on_failover: 1048576
    postgresql:
      use_pg_rewind: true
      parameters:
        max_connections: 1000
        ssl: "on"
        ssl_cert_file: /etc/tls/server.crt
        ssl_key_file: /etc/tls/server.key
        checkpoint_timeout: 15min
        wal_level: logical
        wal_keep_size: 1GB
        wal_compression: "on"
        hot_standby_feedback: "on"
        archive_mode: "on"
        archive_timeout: 1800s
        archive_command: $([ -n "$wal_g" ] && echo "$archiver wal-push %p" || echo /bin/true)
        shared_preload_libraries: pg_stat_statements,auto_explain
        tcp_keepalives_idle: 300
        logging_collector: "on"
        log_directory: /var/log/postgresql
        log_filename: postgresql-%a.log
        log_line_prefix: "%t [%p-%l] %r %q%u@%d "
YAML
}

make_client_root() { make_restoring_client "$1"; }

add_shape() { # HOST
    issue_certificate "$1" /etc/tls
    put "$1" "$config/postgresql.conf" </dev/null
    put "$1" "$config/pg_ident.conf" </dev/null
    printf '%s\n' 'local all postgres,pgbouncer trust' 'local replication replicator trust' \
        {'local all all','host all all 127.0.0.1/32','hostssl all all 0.0.0.0/0'}' scram-sha-256' \
        'hostssl replication replicator 10.92.0.'{1,2,3}'/32 scram-sha-256' | put "$1" "$config/pg_hba.conf" 640
    in_root "$1" mkdir /var/log/{patroni,postgresql}
    in_root "$1" chown -R postgres: /etc/postgresql /var/log/{patroni,postgresql}
    add_wal_g "$1"
    [ "$1" = pg-01 ] || add_balancer "$1" 'inter 3s fastinter 1s fall 3 rise 4 check-ssl verify none'
    add_pgbouncer "$1" <<'INI'
[databases]
* = host=/var/run/postgresql port=5432
[pgbouncer]
listen_addr = 0.0.0.0
unix_socket_dir = /var/run/postgresql
auth_type = scram-sha-256
auth_user = pgbouncer
auth_query = SELECT usename, passwd FROM user_search($1)
admin_users = postgres
ignore_startup_parameters = extra_float_digits,geqo,search_path
max_client_conn = 900
default_pool_size = 100
client_tls_sslmode = require
client_tls_cert_file = /etc/tls/server.crt
client_tls_key_file = /etc/tls/server.key
INI
}

# Debian's PgBouncer has no auth_dbname, so the function goes into template1.
provision() {
    local host
    do_sql "CREATE ROLE pgbouncer LOGIN; CREATE FUNCTION user_search(wanted text, OUT usename name, OUT passwd text)
        SECURITY DEFINER LANGUAGE sql AS 'SELECT usename, passwd FROM pg_shadow WHERE usename = wanted'" template1
    [ -n "$wal_g" ] || return 0
    for host in "${databases[@]}" app-01; do
        on_host "$host" install -d -o postgres "$home/wal-g-prefetch"
        on_host "$host" install -o postgres -m 600 /dev/stdin "$home/.walg.json" <<JSON
{ "WALG_FILE_PREFIX": "/srv/archive", "WALG_DELTA_MAX_STEPS": "6", "WALG_PREFETCH_DIR": "$home/wal-g-prefetch",
  "PGDATA": "$data", "PGHOST": "/var/run/postgresql", "PGPORT": "5432", "PGUSER": "postgres" }
JSON
    done
    do_sql "SELECT pg_switch_wal()"
    on_host pg-01 runuser -u postgres -- sh -c "$archiver backup-push $data"
}
