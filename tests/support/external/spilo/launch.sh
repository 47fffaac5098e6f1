#!/bin/sh
# SPDX-License-Identifier: MIT
# /launch.sh of `container-files spilo`. It produces the processes, paths and pg_hba rules of Spilo.
# It writes only missing files, so a change survives a restart of the container, but not its
# recreation. Patroni does not inherit the environment.
#
# usage: /launch.sh init       with PostgreSQL's programs on PATH
#
# Environment: POD_IP, ETCD3_HOSTS, WALG_S3_PREFIX, AWS_*, and SPILO_CONFIGURATION for more YAML.
set -eu
[ "${1-}" != init ] || exec /usr/bin/dumb-init -c -- /bin/sh /launch.sh
top=/home/postgres/pgdata/pgroot
settings=/run/etc/wal-e.d/env
temporary=/home/postgres/pgdata/tmp
as_postgres="chpst -u postgres env -i PATH=$PATH LC_ALL=$LC_ALL HOME=/home/postgres"

add_service() { # NAME COMMAND
    printf '#!/bin/sh\nexec %s 2>&1\n' "$2" | install -D /dev/stdin "/run/service/$1/run"
}

mkdir -p $top/data $top/pg_log $temporary $settings /run/postgresql /run/certs
[ -s /run/certs/server.crt ] || openssl req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -subj /CN=spilo \
    -config /dev/null -keyout /run/certs/server.key -out /run/certs/server.crt
env PGPORT=5432 TMPDIR=$temporary | grep -E '^(AWS_|WALG_S3_|PGPORT=|TMPDIR=)' | while IFS='=' read -r name value; do
    [ -e "$settings/$name" ] || printf %s "$value" >"$settings/$name"
done

[ -e /run/postgres.yml ] || cat >/run/postgres.yml <<YAML
${SPILO_CONFIGURATION-}
scope: staging
restapi:
  listen: ':8008'
  connect_address: $POD_IP:8008
etcd3:
  hosts: $ETCD3_HOSTS
postgresql:
  name: $(hostname)
  listen: '*:5432'
  connect_address: $POD_IP:5432
  data_dir: $top/data
  bin_dir: $(dirname "$(command -v postgres)")
  pgpass: /run/postgresql/pgpass
  use_unix_socket: true
  use_unix_socket_repl: true
  basebackup: [{ checkpoint: fast }, no-sync]
  callbacks:
    on_role_change: /scripts/on_role_change.sh
  authentication:
    superuser: { username: postgres, password: super-secret }
    replication: { username: standby, password: copy-secret }
  parameters:
    archive_mode: 'on'
    archive_timeout: 1800s
    archive_command: envdir "$settings" wal-g wal-push "%p"
    logging_collector: 'on'
    log_destination: csvlog
    log_directory: ../pg_log
    log_filename: postgresql-%u.log
    log_file_mode: '0644'
    log_connections: 'on'
    log_disconnections: 'on'
    log_statement: ddl
    shared_preload_libraries: pg_stat_statements
    ssl: 'on'
    ssl_cert_file: /run/certs/server.crt
    ssl_key_file: /run/certs/server.key
  recovery_conf:
    restore_command: envdir "$settings" timeout "0" /scripts/restore_command.sh "%f" "%p"
  pg_hba:
  - local all all trust
  - host all all 127.0.0.1/32 md5
  - host all all ::1/128 md5
  - local replication standby trust
  - hostssl replication standby all md5
  - hostnossl all all all reject
  - hostssl all all all md5
YAML
ln -sf /run/postgres.yml /home/postgres/postgres.yml
chown -R postgres: $top $temporary $settings /run/postgresql /run/certs /run/postgres.yml
chmod 700 $top/data

backup="envdir $settings /scripts/backup.sh $top/data"
printf '%s\n' "PATH=$PATH" "0 1 * * * postgres $backup" >/etc/cron.d/backup
printf '[pgqd]\nsyslog = 0\n' >/run/pgqd.ini
add_service cron 'cron -f'
add_service pgqd "$as_postgres /scripts/once_primary.sh never pgqd /run/pgqd.ini"
add_service patroni "$as_postgres patroni /home/postgres/postgres.yml"
ln -sf /scripts/patroni_finish.sh /run/service/patroni/finish
# shellcheck disable=SC2086
$as_postgres /scripts/once_primary.sh 3600 $backup &
ln -sfT /run/service /etc/service
trap 'sv -w 600 stop patroni' TERM INT
runsvdir -P /etc/service &
wait
