# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154
# Hosts in namespaces. Sourced by a script that sets here, root, gateway, databases and clients,
# and defines address_of NODE and at_boot NODE. It may replace node_mounts and node_main.

pid_of() { cat "$root/$1/pid" 2>/dev/null; } # its init, as this host knows it
alive() { local pid; pid=$(pid_of "$1") && [ -d "/proc/$pid" ]; }
in_switch() { nsenter -t "$(pid_of switch)" -n "$@"; }
among_hosts() { nsenter -t "$(pid_of switch)" -m -- "$@"; }

wait_for() { wait_seconds 20 "$@"; } # WHAT COMMAND...

wait_seconds() { # SECONDS WHAT COMMAND...
    local limit=$1 what=$2 end=$((SECONDS + $1))
    shift 2
    until "$@" >/dev/null 2>&1; do
        [ "$SECONDS" -lt "$end" ] || { echo "$what: still not after $limit s" >&2; return 1; }
        sleep 0.02
    done
}

on_node() {
    local node=$1
    shift
    nsenter -t "$(pid_of "$node")" -m -u -i -n -p -- "$@"
}

as_postgres() {
    local node=$1
    shift
    on_node "$node" setpriv --reuid postgres --regid postgres --init-groups --reset-env "$@"
}

sleeps() { [ "$(cat "/proc/$1/comm")" = sleep ]; }

# What others mount for a while would be part of each host that boots meanwhile, and vanish from it with its folder. Hosts
# have the mounts of the switch, which has none of these.
drop_passing_mounts() {
    local point
    among_hosts findmnt -rno TARGET | { grep -E '^(/var)?/tmp/' || true; } | tac | while read -r point; do
        [[ $here/ == "$point"/* || $root/ == "$point"/* ]] || among_hosts umount -l "$point" || ! among_hosts mountpoint -q "$point"
    done
}

switch_up() {
    mkdir -p "$root/switch"
    setsid unshare --net --mount sleep infinity </dev/null >/dev/null 2>&1 &
    echo $! >"$root/switch/pid"
    wait_for "the switch's namespace" sleeps "$!"
    drop_passing_mounts
    in_switch ip link set lo up
    in_switch ip link add br0 type bridge
    in_switch ip addr add "$gateway/24" dev br0
    in_switch ip link set br0 up
}

# Names come from a hosts file alone, in the mounts that all hosts inherit.
name_hosts() { # LINE...
    printf '%s\n' '127.0.0.1 localhost' "$@" >"$root/hosts"
    printf '%s: files\n' passwd group shadow hosts services protocols >"$root/nsswitch.conf"
    chmod 644 "$root/hosts" "$root/nsswitch.conf"
    among_hosts mount --bind "$root/hosts" /etc/hosts
    among_hosts mount --bind "$root/nsswitch.conf" /etc/nsswitch.conf
}

# The three parts of a node's init: it mounts, waits for its cable, and reaps what loses its parent.
# shellcheck disable=SC2016
node_mounts='
mount --bind "$1/data" /var/lib/postgresql
mount -t tmpfs none /sys/fs/cgroup # what others of this host make there
"$5/tests/support/hide-neighbors" "${1%/*}" "$5" "$(cat "$1/../programs")" || exit
mount --bind "$1/boot-id" /proc/sys/kernel/random/boot_id
'
# shellcheck disable=SC2016
node_network='
hostname "$2"
echo "$4" >/proc/sys/kernel/ns_last_pid # a process id of the boot before must not name another process now
until ip link set eth0 name eth0 2>/dev/null; do sleep 0.02; done
ip link set lo up
ip addr add "$3/24" dev eth0
ip link set eth0 up
'
# shellcheck disable=SC2016
node_main='
touch "$1/up"
while :; do sleep 3600 & wait $!; done
'

# The child of unshare that has become bash and is the first in its namespace; there are helpers, too.
init_of() {
    local pid
    for pid in $(cat "/proc/$1/task/$1/children"); do
        [[ $(readlink "/proc/$pid/exe") != */bash ]] || awk '/^NSpid:/ && $NF == 1 { print $2 }' "/proc/$pid/status"
    done
}
has_init() { [ -n "$(init_of "$1")" ]; }

boot() {
    local node=$1 folder=$root/$1 launcher pid
    mkdir -p "$folder/data" "$folder/state"
    rm -f "$folder/up"
    cat /proc/sys/kernel/random/uuid >"$folder/boot-id"
    setsid nsenter -t "$(pid_of switch)" -m -- unshare --net --mount --uts --ipc --pid --fork --kill-child --mount-proc \
        bash -c "$node_mounts$node_network$node_main" node-init "$folder" "$node" "$(address_of "$node")" $((RANDOM % 20 * 1000 + 1000)) "${here%/tests/*}" \
        </dev/null >"$folder/log" 2>&1 &
    launcher=$!
    echo "$launcher" >"$folder/launcher"
    wait_for "the init of $node" has_init "$launcher"
    pid=$(init_of "$launcher")
    echo "$pid" >"$folder/pid"
    in_switch ip link add "v-$node" type veth peer name eth0 netns "$pid"
    in_switch ip link set "v-$node" master br0 up
    wait_for "$node" test -e "$folder/up"
    at_boot "$node"
}

consent() { printf 'schema: ordeal/policy-1\ntarget: yes\n' >"$root/$1/state/policy.yaml"; }

# As its unit would at boot.
start_agent() {
    local node=$1
    setsid nsenter -t "$(pid_of "$node")" -m -u -i -n -p -- "$(cat "$root/programs")/ordeald" --node "$node" \
        --listen "$(address_of "$node"):7432" --ca "$root/pki/ca.crt" --certificate "$root/pki/$node.crt" \
        --key "$root/pki/$node.key" --state "$root/$node/state" </dev/null >>"$root/$node/agent.log" 2>&1 &
}

# The agent of the management host, which takes nodes away and brings them back.
start_power_agent() {
    mkdir -p "$root/p1/state"
    setsid nsenter -t "$(pid_of switch)" -n -m -- "$(cat "$root/programs")/ordeald" --node p1 --listen "$gateway:7432" \
        --ca "$root/pki/ca.crt" --certificate "$root/pki/p1.crt" --key "$root/pki/p1.key" \
        --state "$root/p1/state" </dev/null >>"$root/p1/agent.log" 2>&1 &
    echo $! >"$root/p1/pid"
}

off() { # the cable first: a host without power says goodbye to nobody
    local node=$1
    alive "$node" || return 0
    in_switch ip link del "v-$node" 2>/dev/null || true
    kill -KILL "$(pid_of "$node")"
    wait_for "the end of $node" test ! -d "/proc/$(pid_of "$node")"
}

on() {
    alive "$1" || boot "$1"
}

down() {
    for node in p1 "${databases[@]}" "${clients[@]}" switch; do
        for file in pid launcher; do
            [ -s "$root/$node/$file" ] && kill -KILL "$(cat "$root/$node/$file")" 2>/dev/null || true
        done
    done
}
