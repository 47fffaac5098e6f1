# SPDX-License-Identifier: MIT
# shellcheck shell=bash
# A primary, a synchronous standby and a client node with real agents, without a lab. Sourced:
#
#     . tests/support/loopback_cluster.sh "$@"
#
# The script runs again with its own network, /etc/hosts, /tmp and process IDs, so nothing leaves it and everything
# ends with it. The hosts are db1.test, db2.test and app.test; $primary, $standby and $client may name their nodes.
# Afterward the working directory is /tmp, which has topology.yaml. With $checksums set, pages have checksums.
# The servers are in memory, or on the file system of $device. $agents may name the programs of an earlier release.
set -euo pipefail
. tests/support/assertions.sh
programs=$(realpath "$1")
bin=$(pg_config --bindir)

if [ -z "${LOOPBACK_WORK-}" ]; then
    if [ "$(id -u)" -ne 0 ] || [ ! -x "$bin/initdb" ]; then
        echo "not run: needs root and a PostgreSQL server"
        exit 0
    fi
    work=$(mktemp -d /tmp/ordeal-loopback-XXXXXX)
    # A fault makes its cgroups beside the agent's. Other agents would report them, except at the top
    # of a hierarchy or in a group that is named like a lab's.
    groups=()
    trap 'rm -rf "$work"; for group in "${groups[@]}"; do find "$group" -depth -type d -delete || true; done' EXIT
    while IFS=: read -r _ controllers own; do
        [[ $own != / && $controllers != cpuset && -e /sys/fs/cgroup/$controllers/cgroup.procs ]] || continue
        groups+=("/sys/fs/cgroup/$controllers/${work##*/}")
        mkdir -p "${groups[-1]}/nodes"
    done </proc/self/cgroup
    mkdir "$work/bin"
    cp "$programs"/ordeal{,d,-*} scenarios/baseline.yaml "$work/bin"
    (
        for group in "${groups[@]}"; do echo 0 >"$group/nodes/cgroup.procs"; done
        exec unshare --mount --ipc --net --pid --fork --kill-child --mount-proc \
            env LOOPBACK_WORK="$work" bash "$0" "$programs" "${@:2}"
    )
    exit
fi

tests/support/hide-neighbors "$LOOPBACK_WORK" "$PWD"
unset TMPDIR
mount --bind "$LOOPBACK_WORK" /tmp
work=/tmp programs=/tmp/bin
primary=${primary:-db1} standby=${standby:-db2} client=${client:-app}
as_postgres=(setpriv --reuid postgres --regid postgres --init-groups)
cd "$work"

ordeal_gives() { # CODE TEXT ARGUMENT...: exit code of ordeal and a text in its output
    local code=$1 text=$2 status=0
    shift 2
    "$programs/ordeal" "$@" >out 2>&1 || status=$?
    if [ "$status" -ne "$code" ]; then
        cat out ./*.log
        fail "ordeal $*: exit $status, expected $code"
    fi
    output_has "$text"
}

output_has() { # TEXT: wherever the output is wrapped
    [[ $(tr -s ' \n' ' ' <out) == *"$1"* ]] || { cat out; fail "the output lacks: $1"; }
}

set_up_host() {
    ip link set lo up
    ip address add 192.0.2.1/32 dev lo
    echo 'hosts: files' >nsswitch.conf
    printf '%s\n' '127.0.0.1 localhost' '127.0.0.11 db1.test' '::1 db2.test' '127.0.0.12 db2.test' \
        '127.0.0.13 app.test' >hosts
    mount --bind nsswitch.conf /etc/nsswitch.conf
    mount --bind hosts /etc/hosts
    chmod 755 .
    mkdir volume node
    if [ -n "${device:-}" ]; then mount "$device" volume; else mount -t tmpfs -o mode=755 tmpfs volume; fi
    install -d -o postgres volume/{db1,db2,app}
    install -o postgres -m 600 <(echo secret) password
}

# A node's processes see its own directory as $work/node: the data directory has one path everywhere.
on_node() { # HOST COMMAND...
    # shellcheck disable=SC2016
    unshare --mount sh -c 'mount --bind "volume/$0" node && exec "$@"' "$@"
}

start_server() { # HOST ADDRESS
    on_node "$1" "${as_postgres[@]}" "$bin/pg_ctl" -sw -D "$work/node/data" -l "$work/node/log" \
        -o "-c listen_addresses=$2 -c unix_socket_directories=" start
}

start_servers() {
    local options=()
    if "$bin/initdb" --help | grep -q no-data-checksums; then options=(--no-data-checksums); fi
    [ -z "${checksums:-}" ] || options=(--data-checksums)
    "${as_postgres[@]}" "$bin/initdb" -N -A trust "${options[@]}" --pgdata volume/db1/data >/dev/null
    printf '%s\n' 'host all all 127.0.0.0/8 trust' 'host replication all 127.0.0.0/8 trust' \
        >volume/db1/data/pg_hba.conf
    start_server db1 127.0.0.11
    sql 'CREATE ROLE load LOGIN' 'CREATE DATABASE app OWNER load'
    "${as_postgres[@]}" "$bin/pg_basebackup" -c fast -N -R -C -S replica_b -D volume/db2/data \
        -d 'host=db1.test application_name=REPLICA.b'
    start_server db2 127.0.0.12
    sql "ALTER SYSTEM SET synchronous_standby_names = '\"Replica.B\"'" 'SELECT pg_reload_conf()'
}

sql() {
    printf '%s;\n' "$@" | "$bin/psql" -qX -v ON_ERROR_STOP=1 -h db1.test -U postgres >/dev/null
}

start_agent() { # NODE HOST
    mkdir -p "state-$2"
    printf 'schema: ordeal/policy-1\ntarget: yes\n' >"state-$2/policy.yaml"
    on_node "$2" "${agents:-$programs}/ordeald" --node "$1" --listen "$2.test:7432" --ca pki/ca.crt \
        --certificate "pki/$1.crt" --key "pki/$1.key" --state "$work/state-$2" 2>"$2.log" &
}

start_agents() {
    start_agent "$primary" db1
    start_agent "$standby" db2
    start_agent "$client" app
}

upgrade_agents() {
    local job
    for job in $(jobs -p); do pkill -P "$job"; done
    wait
    agents=$programs start_agents
}

cat >topology.yaml <<YAML
schema: ordeal/topology-1
name: loopback
kind: external
promise: { durability: quorum }
ha: { manager: observe }
control: { ca: pki/ca.crt, certificate: pki/orchestrator.crt, key: pki/orchestrator.key }
database:
  version: $("$bin/postgres" -V | grep -o '[0-9]\+' | head -1)
  data: $work/node/data
  superuser: { user: postgres, password-file: $work/password }
  workload: { user: load, password-file: $work/password, database: app }
endpoint: { hosts: [$primary, $standby] }
nodes:
  - { name: $primary, address: db1.test, zone: a, roles: [database] }
  - { name: $standby, address: db2.test, zone: b, roles: [database], application-name: Replica.B }
  - { name: $client, address: app.test, zone: a, roles: [client] }
YAML
set_up_host
start_servers
ordeal_gives 0 "pki/$client.crt" pki init pki -t topology.yaml
start_agents
