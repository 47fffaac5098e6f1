# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154,SC2034
# An image that behaves like Spilo (../spilo/), run by Podman as a Compose file would have it: a
# bridge of its own, ports published on one address, and the members db-1 to db-3. etcd runs on the
# hosts. WAL-G archives to S3 on the runner's address; the archive's files are in ROOT/s3/spilo/wal.
# app-01 has PostgreSQL, but neither the databases' locale nor WAL-G, envdir and their settings.
# shellcheck source=tests/support/external/shapes/containers.sh
. "$here/shapes/containers.sh"
STAGING_HBA=yml
engine=podman
image_kind=spilo
storage=/var/lib/containers
data=$home/pgroot/data
config=$data
store=$gateway:9000

start_store() {
    local program
    command -v wal-g >/dev/null || die "the shape spilo needs wal-g on PATH"
    program=$(PATH=$PATH:/var/cache/ordeal/bin command -v versitygw) || die "versitygw is not installed; run: make s3"
    mkdir -p "$root/s3/spilo"
    setsid nsenter -t "$(pid_of switch)" -n env -i AWS_EC2_METADATA_DISABLED=true ROOT_ACCESS_KEY=spilo-key \
        ROOT_SECRET_KEY=store-secret "$program" --port "$store" posix "$root/s3" </dev/null >"$root/switch/store.log" 2>&1 &
    echo $! >"$root/switch/store"
    wait_for "the object storage" in_switch curl -s --noproxy '*' "http://$store"
}

bootstrap_yml() {
    cat <<YAML
bootstrap:
  initdb: [{ encoding: UTF8 }, { locale: en_US.UTF-8 }, data-checksums, no-sync]
  post_init: /scripts/on_role_change.sh post_init primary
  dcs:
    ttl: 30
    loop_wait: 10
    retry_timeout: 10
    synchronous_mode: true
    synchronous_mode_strict: true
    postgresql:
      use_pg_rewind: true
      parameters: { shared_buffers: 32MB }
YAML
}

add_shape() { # HOST
    local address
    address=$(address_of "$1")
    in_root "$1" useradd -rm -d /var/lib/etcd etcd
    add_member "$1" --hostname "db-${1#pg-0}" --network pg_default -p "$address:5432:5432" -p "$address:8008:8008" \
        -v "$home:/home/postgres/pgdata" -e LC_ALL=en_US.utf-8 -e "POD_IP=$address" -e "ETCD3_HOSTS=$etcd_hosts" \
        -e WALG_S3_PREFIX=s3://spilo/wal -e "AWS_ENDPOINT=http://$store" -e AWS_S3_FORCE_PATH_STYLE=true \
        -e AWS_REGION=us-east-1 -e AWS_EC2_METADATA_DISABLED=true \
        -e AWS_ACCESS_KEY_ID=spilo-key -e AWS_SECRET_ACCESS_KEY=store-secret \
        -e "SPILO_CONFIGURATION=$([ "$1" != pg-01 ] || bootstrap_yml)" localhost/member /bin/sh /launch.sh init
}

services() {
    echo "start etcd always etcd /usr/bin/etcd --data-dir /var/lib/etcd $(etcd_options "${1#pg-0}")"
    echo 'podman network exists pg_default || podman network create --disable-dns --subnet 172.18.0.0/16 pg_default'
}

make_client_root() {
    hide "$1" /usr/lib/locale/{locale-archive,en_US.utf8} /usr/bin/{envdir,wal-g}
    overlay_this_machine "$1"
    in_root "$1" install -d -o postgres -g postgres /var/lib/postgresql
    add_plain_init "$1" </dev/null
}

provision() {
    wait_seconds 180 "the primary's own base backup" compgen -G "$root/s3/spilo/wal/basebackups_005/*_sentinel.json"
}
