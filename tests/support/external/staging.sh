#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A Patroni cluster with sshd and a sudo user, and nothing of Ordeal on it.
#
# usage: staging.sh ROOT ACTION [ARGUMENT...]     as root; ROOT is an empty directory, as from
#                                                 mktemp -d -p /var/tmp. Clusters are independent.
#   up, down              After down, the caller removes ROOT.
#   runner COMMAND...     Runs as the user runner, on a machine that reaches the hosts by name and
#                         can read this checkout (use absolute paths). It starts in its home,
#                         ROOT/runner, whose .ssh has id_ed25519, id_rsa and known_hosts.
#   on HOST COMMAND...    Runs as root on a host.
#   sql STATEMENT [DB]    Runs as postgres on the primary.
#   primary               Prints the primary's name; pg-01 at first.
#   endpoint              Prints the ADDRESS:PORT of the clients.
#   healthy               Waits for a primary, two streaming standbys and HAProxy.
#   snapshot HOST         Prints files, mounts, processes, units, roles, databases and Patroni's
#                         dynamic configuration, without logs and data. Compare two with diff.
#   off HOST, on HOST     Cuts and restores the power.
#   reboot HOST           An orderly shutdown under systemd, else off; then on.
#   firewall [on]         Hosts admit port 22 from the runner, and from each other also 5432, 8008,
#                         2379, 2380 and 5000. They drop everything else.
#   firewall bastion      The same, but the runner reaches only the host bastion, which this starts.
#                         ROOT/runner/jump.config is an ssh_config with the ProxyJump.
#   firewall off
#   firmware SECONDS DRIVE DRIVE   From the machine's next boot on: how long its firmware takes, and
#                         the order of its NVMe drives, which is data swap at first.
#
# pg-01 to pg-03 (10.92.0.1 to 3) run etcd, Patroni (/etc/patroni/patroni.yml, port 8008) and
# PostgreSQL (port 5432), with ttl 20 and strict synchronous_mode. Their root is an overlay of this
# machine's, and /var/lib/postgresql is a loop device. app-01 (10.92.0.9) is a bare Debian root with
# sshd and sudo; HAProxy listens on its port 5000 but is not among its files or processes. The user
# deploy accepts both of the runner's keys. pg_hba admits only postgres, replicator and shop, and
# ends with a reject. Passwords: deploy-secret (sudo), api-secret (user operator), super-secret,
# copy-secret and shop-secret. ROOT/HOST/changes holds the files that a host has written, such as
# var/log/patroni.log.
#
# Environment of up, with the default first:
#   STAGING_SHAPE=own|autobase|pigsty|debian|debian-13|pgdg|stand-ins|clone|unarchived|spilo|docker
#                                     its file in shapes/ says what differs
#   STAGING_HBA=dcs|yml|file          where the pg_hba rules are kept
#   STAGING_SUDO=nopasswd|password
#   STAGING_API=open|password         whether Patroni's REST API needs a password for changes
#   STAGING_RESTART=always|no         whether the service manager restarts Patroni
#   STAGING_INIT=plain|systemd        PID 1 of the database hosts
#   STAGING_MACHINE=no|yes            whether pg-03 is an emulated machine. If so, only pg-01 runs
#                                     etcd, there is no firewall, and app-01 has the command
#                                     `/usr/local/bin/power off|on pg-03`.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=tests/support/postgres.sh
. "$here/../postgres.sh"
root=$(cd "$1" && pwd)
databases=(pg-01 pg-02 pg-03)
clients=(app-01 bastion)
gateway=10.92.0.254
runner_id=61000
umask 022

# shellcheck source=tests/support/external/hosts.sh
. "$here/hosts.sh"
# shellcheck source=tests/support/external/patroni_parts.sh
. "$here/patroni_parts.sh"
# shellcheck source=tests/support/external/staging_files.sh
. "$here/staging_files.sh"
# shellcheck source=tests/support/external/staging_machine.sh
. "$here/staging_machine.sh"

die() { echo "staging.sh: $*" >&2; exit 1; }
is_database() { [[ $1 == pg-* ]]; }
has_systemd() { is_database "$1" && [ "$(option INIT)" = systemd ]; }
option() { cat "$root/options/$1"; }

address_of() {
    case $1 in
    pg-0[123]) echo "10.92.0.${1#pg-0}" ;;
    app-01) echo 10.92.0.9 ;;
    bastion) echo 10.92.0.8 ;;
    *) die "there is no host $1" ;;
    esac
}

keep_option() { # NAME DEFAULT OTHER...
    local variable=STAGING_$1 value
    value=${!variable:-$2}
    [[ " ${*:2} " == *" $value "* ]] || die "$variable must be one of: ${*:2}"
    mkdir -p "$root/options"
    echo "$value" >"$root/options/$1"
}

# --- hosts ----------------------------------------------------------------------------------------

# The kernel is this machine's. A host gets none of its devices, cannot change its settings, clock
# or modules, and sees only a cgroup of its own.
confined=(setpriv --bounding-set '-sys_time,-sys_module,-sys_rawio,-mknod,-syslog,-audit_control,-audit_read'
    env -i PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin)

# shellcheck disable=SC2016
node_mounts='
set -e
while read -r group; do echo 0 >"$group/cgroup.procs"; done <"$1/cgroup"
mount --rbind "$1/root" "$1/root"
cd "$1/root"
mount -t tmpfs -o mode=755 tmpfs run
mount -t tmpfs -o mode=755 tmpfs dev
cp -a /dev/{null,zero,full,random,urandom,tty} dev
[ ! -e "$1/device" ] || cp -a "$(cat "$1/device")" dev
mount --mkdir -t tmpfs tmpfs dev/shm
mount --mkdir -t devpts -o newinstance,ptmxmode=666,mode=620,gid=5 devpts dev/pts
ln -s pts/ptmx /proc/self/fd dev
ln -s fd/0 dev/stdin; ln -s fd/1 dev/stdout; ln -s fd/2 dev/stderr
mount -t sysfs -o ro sysfs sys
# The images of labs are below /var/lib/ordeal, so a deployed agent would take their loop devices for its own.
mount -t tmpfs -o mode=755 tmpfs sys/block
find /sys/block -type l ! -name "loop*" -exec cp -Pt sys/block {} +
[ ! -e "$1/device" ] || cp -P "/sys/block/$(basename "$(cat "$1/device")")" sys/block
mount -t proc proc proc
mount --bind -o ro proc/sys proc/sys
mount --bind /proc/sys/net proc/sys/net
[ ! -e proc/sysrq-trigger ] || mount --bind -o ro proc/sysrq-trigger proc/sysrq-trigger
mount --bind "$1/boot-id" proc/sys/kernel/random/boot_id
'
mount_cgroups='mount -t cgroup2 cgroup2 /sys/fs/cgroup'
hierarchies=() # those of cgroup v1 that the hosts get

# shellcheck disable=SC2016
start_of_init() { echo '
exec 3<"$1"
pivot_root . mnt
hash -r
umount -l /mnt
exec unshare --cgroup sh -ec "
    '"$mount_cgroups"'
    touch /proc/self/fd/3/up
    exec '"${confined[*]}"' container=other /sbin/init 3<&-"
'; }

# Placed and named like that of a lab, into which the agents of other tests do not look.
make_cgroup() {
    local mounted group
    mounted=$(findmnt -fno TARGET -t cgroup2) || die "cgroup2 is not mounted"
    mktemp -d "$mounted/ordeal-staging-XXXXXX" >"$root/cgroup"
    for mounted in "${hierarchies[@]}"; do
        group=$(mktemp -d "$mounted/ordeal-staging-XXXXXX" | tee -a "$root/cgroup")
        [ ! -e "$group/cpu.shares" ] || echo 4096 >"$group/cpu.shares" # 1024 for each host
        [ -e "$group/cpuset.cpus" ] || continue
        cp "$mounted"/cpuset.{cpus,mems} "$group"
        echo 1 >"$group/cgroup.clone_children"
    done
}

find_in_cgroups() { # LIST EXPRESSION...
    local group
    [ ! -e "$1" ] || while read -r group; do [ ! -d "$group" ] || find "$group" "${@:2}" || return; done <"$1"
}

remove_cgroups() { find_in_cgroups "$1" -depth -type d -exec rmdir {} +; }

# Under cgroup v1, a frozen process outlasts SIGKILL.
thaw() { find_in_cgroups "$1" -name freezer.state -exec sh -c 'echo THAWED | tee "$@" >/dev/null' sh {} + || true; }

# A process holds the device open, and the kernel detaches it when that ends.
make_volume() { # HOST
    local folder=$root/$1 device held
    truncate -s 4G "$folder/volume"
    mkfs.ext4 -q -E "lazy_journal_init,root_owner=$(id -u postgres):$(id -g postgres)" "$folder/volume"
    device=$(losetup --find --show "$folder/volume")
    echo "$device" >"$folder/device"
    exec {held}<"$device"
    setsid sleep infinity </dev/null >/dev/null 2>&1 &
    echo $! >"$folder/holder"
    losetup --detach "$device"
    exec {held}<&-
}

make_host() {
    mkdir -p "$root/$1"/{root,changes,work}
    sed "s|\$|/$1|" "$root/cgroup" >"$root/$1/cgroup"
    if is_machine "$1"; then
        make_machine
    elif is_database "$1"; then
        make_volume "$1"
        make_database_root "$1"
    else
        make_client_root "$1"
    fi
}

start_haproxy() {
    haproxy_cfg 5000 "$port" "$api_port" "inter $(is_machine "$machine" && echo 3 || echo 1)s fall 2 rise 1" >"$root/app-01/haproxy.cfg"
    setsid nsenter -t "$(pid_of app-01)" -n haproxy -db -f "$root/app-01/haproxy.cfg" \
        </dev/null >>"$root/app-01/haproxy.log" 2>&1 &
    echo $! >"$root/app-01/haproxy"
}

at_boot() {
    apply_firewall "$1"
    [ "$(address_of "$1")" != "${endpoint%:*}" ] || start_haproxy
}

has_sshd() { [ -n "$(nsenter -t "$(pid_of "$1")" -n ss -Hltn 'sport = 22')" ]; }

start_host() {
    if is_machine "$1"; then
        machine_on
        wait_seconds 900 "sshd on $1" on_machine true
    else
        xargs mkdir <"$root/$1/cgroup"
        boot "$1"
        wait_seconds 60 "sshd on $1" has_sshd "$1"
    fi
}

end_process() { # PID_FILE
    [ ! -s "$1" ] || kill -KILL "$(cat "$1")" 2>/dev/null || true
    rm -f "$1"
}

power_off() {
    ! is_machine "$1" || machine_off
    in_switch ip link del "v-$1" 2>/dev/null || true
    thaw "$root/$1/cgroup"
    off "$1"
    end_process "$root/$1/haproxy"
    rm -f "$root/$1/pid" "$root/$1/launcher"
    wait_for "the removal of the cgroup of $1" remove_cgroups "$root/$1/cgroup"
}

power_on() {
    alive "$1" && return
    power_off "$1" # it may have shut down by itself
    start_host "$1"
}

on_host() { # HOST COMMAND...
    ! is_machine "$1" || { on_machine "${@:2}"; return; }
    alive "$1" || die "$1 is not running"
    local group
    (
        while read -r group; do
            [ -d "$group/console" ] || mkdir -p "$group/console"
            echo 0 >"$group/console/cgroup.procs"
        done <"$root/$1/cgroup"
        exec nsenter -t "$(pid_of "$1")" -m -u -i -n -p -C -- "${confined[@]}" HOME=/root "${@:2}"
    )
}

# --- the runner and the firewall ------------------------------------------------------------------

# The checkout may lie in a directory that only root can enter.
expose_checkout() {
    local checkout=${here%/tests/*} folder closed=
    for ((folder = 1; folder < ${#checkout}; folder++)); do
        [[ ${checkout:folder:1} != / || $(stat -c %A "${checkout:0:folder}") == *[xt] ]] || closed=${closed:-${checkout:0:folder}}
    done
    # shellcheck disable=SC2016
    [ -z "$closed" ] || among_hosts sh -ec 'cd "$2"; mount -t tmpfs -o mode=755 tmpfs "$1"
        mount --mkdir --no-canonicalize --bind . "$2"' sh "$closed" "$checkout"
}

make_runner() {
    local keys=$root/runner/.ssh file
    chmod 755 "$root"
    install -d -m 700 "$keys"
    ssh-keygen -q -t ed25519 -N '' -C runner -f "$keys/id_ed25519"
    ssh-keygen -q -t rsa -b 2048 -N '' -C runner -f "$keys/id_rsa"
    : >"$keys/known_hosts"
    printf 'Host pg-* app-* 10.92.0.*\n    ProxyJump deploy@bastion\n' >"$root/runner/jump.config"
    chown -R "$runner_id:$runner_id" "$root/runner"
    { cat /etc/passwd; echo "runner:x:$runner_id:$runner_id::$root/runner:/bin/bash"; } >"$root/passwd"
    { cat /etc/group; echo "runner:x:$runner_id:"; } >"$root/group"
    for file in passwd group; do among_hosts mount --bind "$root/$file" "/etc/$file"; done
    expose_checkout
    (do_runner true) || die "other users must be able to enter the directories above $root"
}

do_runner() {
    exec nsenter -t "$(pid_of switch)" -n -m -- setpriv --reuid "$runner_id" --regid "$runner_id" --clear-groups \
        env -C "$root/runner" -u SSH_AUTH_SOCK -u TMPDIR HOME="$root/runner" USER=runner LOGNAME=runner "$@"
}

firewall_rules() { # HOST MODE
    echo 'table inet firewall; delete table inet firewall'
    [ "$2" != off ] || return 0
    echo 'table inet firewall { chain input { type filter hook input priority 0; policy drop;'
    echo 'iif lo accept; ct state established,related accept'
    echo "ip saddr != $gateway tcp dport { 22, 2379, 2380, 5000, 5432, 8008 } accept"
    [[ $2 == bastion && $1 != bastion ]] || echo 'tcp dport 22 accept'
    echo '}; }'
}

apply_firewall() { firewall_rules "$1" "$(option firewall)" | nsenter -t "$(pid_of "$1")" -n nft -f -; }

do_firewall() {
    local mode=${1:-on} host
    [[ $mode =~ ^(on|off|bastion)$ ]] || die "firewall takes on, off or bastion"
    echo "$mode" >"$root/options/firewall"
    if [ "$mode" = bastion ]; then
        [ -d "$root/bastion" ] || make_host bastion
        power_on bastion
    fi
    for host in "${databases[@]}" "${clients[@]}"; do
        ! alive "$host" || apply_firewall "$host"
    done
}

# --- the database ---------------------------------------------------------------------------------

sql_on() { # HOST STATEMENT [DATABASE]
    on_host "$1" setpriv --reuid postgres --regid postgres --init-groups \
        "$bin/psql" -XAtq -v ON_ERROR_STOP=1 -p "$port" -d "${3:-postgres}" -c "$2"
}

api() { # HOST PATH
    if is_machine "$1"; then
        in_switch curl -fs --noproxy '*' -m 5 "http://$(address_of "$1"):8008/$2"
    else
        alive "$1" && nsenter -t "$(pid_of "$1")" -n curl -fks --noproxy '*' -m 5 "$api_scheme://$(address_of "$1"):$api_port/$2"
    fi
}

do_primary() {
    local host
    for host in "${databases[@]}"; do
        ! api "$host" primary >/dev/null || { echo "$host"; return; }
    done
    die "there is no primary"
}

do_sql() {
    local primary
    primary=$(do_primary) && sql_on "$primary" "$@"
}

is_synchronous() {
    local members
    sleep 0.5
    members=$(api pg-01 cluster) &&
        [[ $members == *'"streaming"'*'"streaming"'* && $members == *'"sync_standby"'* ]] &&
        [ "$(nsenter -t "$(pid_of app-01)" -n env PGPASSWORD=super-secret PGCONNECT_TIMEOUT=2 "$pg_bin/psql" -XAt \
            -h 127.0.0.1 -p 5000 -U postgres -c 'SELECT count(*) FROM pg_stat_replication')" = 2 ]
}

is_healthy() { is_synchronous; }
do_healthy() { wait_seconds "$(is_machine "$machine" && echo 600 || echo 120)" "a healthy cluster" is_healthy; }

# --- snapshots ------------------------------------------------------------------------------------

describe_files() { # DIRECTORY; relative paths on stdin, of which some may not exist
    local paths
    paths=$(cat)
    cd "$1"
    {
        xargs -rd '\n' stat -c 'file %N %F %a %u:%g' <<<"$paths" || true
        # shellcheck disable=SC2016
        xargs -rd '\n' sh -c 'find "$@" -maxdepth 0 -type f -exec sha256sum {} +' sh <<<"$paths" |
            sed -E "s/^(\S+)  (.*)/file '\2' \1/" || true
    } 2>/dev/null | sort
}

# A file that was written and then restored is as in the lower layer, and so is left out. The
# overlay shows a deleted file as a character device.
changed_files() { # HOST
    local paths
    paths=$(cd "$root/$1/changes" && find . -mindepth 1 -regextype egrep \
        -regex './var/(log|lib/(etcd|systemd|sudo))' -prune -o -print)
    # This machine's own files of Ordeal are hidden from the host, and come and go with its labs.
    comm -23 <(describe_files "$root/$1/changes" <<<"$paths" | sed '/ordeal.* character special /d') \
        <(describe_files "$(cat "$root/$1/lower")" <<<"$paths" | sed /ordeal/d)
}

volume_files() { # HOST
    cd "/proc/$(pid_of "$1")/root"
    { find ".$home" -path ".$data" -prune -o ! -name '*.log' ! -name '*.csv' -print; printf ".$data/%s\n" pg_hba.conf pg_ident.conf postgresql.auto.conf; } |
        describe_files .
    find ".$data" -maxdepth 1 -iname '*ordeal*' -printf 'file %p\n'
}

database_state() { # HOST
    sql_on "$1" "SELECT format('database %s %s %s', datname, datdba::regrole, datacl) FROM pg_database
        UNION ALL SELECT format('role %s %s', rolname, md5(a::text)) FROM pg_authid a WHERE rolname !~ '^pg_'
        UNION ALL SELECT format('member %s %s', roleid::regrole, member::regrole) FROM pg_auth_members
        UNION ALL SELECT format('setting %s', s) FROM pg_db_role_setting s
        UNION ALL SELECT format('schema %s %s', nspname, nspacl) FROM pg_namespace WHERE nspname !~ '^pg_'
        UNION ALL SELECT format('extension %s', extname) FROM pg_extension ORDER BY 1"
    on_host "$1" sed 's/^/pg_hba /' "$config/pg_hba.conf"
    api "$1" config | /usr/bin/python3 -m json.tool --sort-keys | sed 's/^/patroni /'
}

do_snapshot() {
    export LC_ALL=C
    ! is_machine "$1" || { machine_snapshot; return; }
    changed_files "$1"
    on_host "$1" find /run /dev/shm /sys/fs/cgroup -iname '*ordeal*' -printf 'file %p\n' | sort
    on_host "$1" findmnt -rno TARGET | sed '\|^/run/credentials|d; s|/netns/.*|/netns|; s/^/mount /' | sort
    on_host "$1" ps -e -o user:20=,comm= | awk '$2 !~ /^(ps|sleep)$/ && !/<defunct>/ { print "process", $1, $2 }' | sort -u
    nsenter -t "$(pid_of "$1")" -n nft list tables | sed '/ firewall$/d' | sort
    ! has_systemd "$1" || on_host "$1" systemctl list-units --plain --no-legend --state=active,failed \
        --type=service,scope,slice | awk '{ print "unit", $1, $3 }'
    is_database "$1" || return 0
    (volume_files "$1")
    describe_shape "$1"
    database_state "$1"
}

# --- actions --------------------------------------------------------------------------------------

do_up() {
    local host names=() started=()
    [ ! -e "$root/switch" ] || die "$root has been used; up needs an empty directory"
    [ -x "$venv/bin/patroni" ] || die "Patroni is not installed; run: make patroni"
    keep_option SHAPE own autobase pigsty debian debian-13 pgdg stand-ins clone unarchived spilo docker
    keep_option HBA dcs yml file
    keep_option SUDO nopasswd password
    keep_option API open password
    keep_option RESTART always no
    keep_option INIT plain systemd
    keep_option MACHINE no yes
    echo off >"$root/options/firewall"
    for host in "${databases[@]}" "${clients[@]}"; do names+=("$(address_of "$host") $host"); done
    make_cgroup
    switch_up
    name_hosts "${names[@]}" "$gateway runner"
    make_runner
    start_store
    for host in "${databases[@]}" app-01; do
        { make_host "$host"; start_host "$host"; } &
        started+=($!)
    done
    for host in "${started[@]}"; do wait "$host"; done
    do_healthy
    provision >/dev/null
    do_sql "CREATE ROLE shop LOGIN PASSWORD 'shop-secret'"
    do_sql "CREATE DATABASE shop OWNER shop"
}

do_down() {
    local host
    for host in "${databases[@]}" "${clients[@]}"; do
        alive "$host" || end_process "$root/$host/launcher"
        power_off "$host"
        end_process "$root/$host/holder"
    done
    end_process "$root/switch/store"
    end_process "$root/switch/pid"
    remove_cgroups "$root/cgroup"
}

do_endpoint() { echo "$endpoint"; }
do_off() { power_off "$1"; }
do_on() { if [ $# -eq 1 ]; then power_on "$1"; else on_host "$@"; fi; }

do_reboot() {
    if has_systemd "$1" && alive "$1"; then
        kill -RTMIN+4 "$(pid_of "$1")"
        wait_seconds 120 "the shutdown of $1" test ! -d "/proc/$(pid_of "$1")"
    fi
    power_off "$1"
    power_on "$1"
}

shape=$here/shapes/$(option SHAPE 2>/dev/null || echo "${STAGING_SHAPE-own}").sh
# shellcheck source=/dev/null
if [ -e "$shape" ]; then . "$here/shapes/parts.sh"; . "$shape"; fi
node_main=$(start_of_init)
[ "$(type -t "do_${2-}")" = function ] || die "unknown action '${2-}'; see the top of $0"
"do_$2" "${@:3}"
