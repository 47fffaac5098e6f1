# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154,SC2034
# The root file systems of the hosts of staging.sh, which sources this.
bin=$pg_bin
data=$home/$pg_version/staging
config=$data
port=5432
api_scheme=http
api_port=8008
endpoint=10.92.0.9:5000

# For a shape: its object storage, further files of a member, what follows once the cluster runs, and
# more of a snapshot.
start_store() { :; }
add_shape() { :; }
provision() { :; }
describe_shape() { :; }

# Before the overlay is mounted. A directory that is made again later is empty. A path is hidden
# even if it does not exist, because this machine may get it while the host runs.
hide() { # HOST PATH...
    local changes=$root/$1/changes path
    for path in "${@:2}"; do
        if [ -d "${path%/*}/" ] && mkdir -p "$changes${path%/*}" 2>/dev/null; then
            rm -rf "${changes:?}$path"
            mknod "$changes$path" c 0 0
        fi
    done
}

mount_root() { # HOST LOWER
    echo "$2" >"$root/$1/lower"
    among_hosts mount -t overlay -o "lowerdir=$2,upperdir=$root/$1/changes,workdir=$root/$1/work" overlay "$root/$1/root"
}

in_root() { among_hosts chroot "$root/$1/root" "${@:2}"; }

put() { # HOST PATH [MODE]; the content on stdin
    # shellcheck disable=SC2016
    in_root "$1" sh -ec 'mkdir -p "${1%/*}"; rm -f "$1"; cat >"$1"; chmod "$2" "$1"' sh "$2" "${3:-644}"
}

add_logins() { # HOST
    local tag=NOPASSWD: key type
    [ "$(option SUDO)" = nopasswd ] || tag=
    put "$1" /etc/hosts <"$root/hosts"
    put "$1" /etc/nsswitch.conf <"$root/nsswitch.conf"
    put "$1" /etc/resolv.conf </dev/null
    put "$1" /etc/hostname <<<"$1"
    in_root "$1" useradd -m -s /bin/bash -p "$(openssl passwd -6 deploy-secret)" deploy
    put "$1" /etc/sudoers.d/deploy 440 <<<"deploy ALL=(ALL:ALL) $tag ALL"
    cat "$root"/runner/.ssh/id_{ed25519,rsa}.pub | put "$1" /home/deploy/.ssh/authorized_keys 600
    in_root "$1" chown -R deploy: /home/deploy/.ssh
    for type in ecdsa ed25519; do
        key=$root/$1/ssh_host_${type}_key
        ssh-keygen -q -t "$type" -N '' -C '' -f "$key"
        put "$1" "/etc/ssh/${key##*/}" 600 <"$key"
        put "$1" "/etc/ssh/${key##*/}.pub" <"$key.pub"
    done
    echo "$1,$(address_of "$1") $(cat "$key.pub")" >>"$root/runner/.ssh/known_hosts"
    printf '%s\n' 'HostKey /etc/ssh/ssh_host_ecdsa_key' 'HostKey /etc/ssh/ssh_host_ed25519_key' 'UsePAM yes' \
        'PasswordAuthentication no' 'KbdInteractiveAuthentication no' 'PrintMotd no' | put "$1" /etc/ssh/sshd_config
}

# A service manager for hosts without systemd: each service has a cgroup and a log file.
add_plain_init() { # HOST; its commands on stdin
    {
        cat <<'INIT'
#!/bin/bash
start() { # NAME RESTART USER COMMAND...
    while :; do
        (
            for top in $(findmnt -no TARGET -t cgroup,cgroup2); do
                mkdir -p "$top/$1"
                echo 0 >"$top/$1/cgroup.procs"
            done
            exec setsid setpriv --reuid "$3" --regid "$3" --init-groups --reset-env "${@:4}"
        ) >>"/var/log/$1.log" 2>&1
        [ "$2" = always ] || break
        sleep 1
    done &
}
mkdir /run/sshd
start sshd always root /usr/sbin/sshd -De
INIT
        cat
        echo 'while :; do sleep 3600 & wait $!; done'
    } | put "$1" /usr/sbin/init 755
}

make_client_root() {
    local lower
    lower=$("$here/bare-root" openssh-server sudo)
    mount_root "$1" "$lower"
    add_logins "$1"
    add_plain_init "$1" </dev/null
    if is_machine "$machine"; then add_power_command "$1"; fi
}

hba_rules() {
    printf '%s\n' 'local all postgres peer' \
        'host all postgres '{127.0.0.1/32,10.92.0.0/24}' scram-sha-256' \
        'host replication replicator '{127.0.0.1/32,10.92.0.0/24}' scram-sha-256' \
        'host shop shop 10.92.0.0/24 scram-sha-256' 'host all all all reject'
}

hba_key() { # PLACE INDENT
    [ "$(option HBA)" != "$1" ] || { echo pg_hba: && hba_rules | sed 's/^/  - /'; } | sed "s/^/$2/"
}

bootstrap_yml() {
    cat <<YAML
bootstrap:
  initdb: [{ encoding: UTF8 }, data-checksums, no-sync]
$([ "$(option HBA)" != file ] || echo '  post_bootstrap: /etc/patroni/write-hba')
  dcs:
    ttl: 20
    loop_wait: 2
    retry_timeout: 5
    synchronous_mode: true
    synchronous_mode_strict: true
    postgresql:
      use_pg_rewind: true
      parameters: { shared_buffers: 32MB, unix_socket_directories: /var/run/postgresql }
$(hba_key dcs '      ')
YAML
}

patroni_yml() { # HOST
    cat <<YAML
scope: staging
name: $1
restapi:
  listen: 0.0.0.0:8008
  connect_address: $(address_of "$1"):8008
$([ "$(option API)" = open ] || printf '  authentication:\n    username: operator\n    password: api-secret')
etcd3:
  hosts: 10.92.0.1:2379$(is_machine "$machine" || echo ,10.92.0.2:2379,10.92.0.3:2379)
watchdog:
  mode: "off"
$([ "$1" != pg-01 ] || bootstrap_yml)
postgresql:
  listen: 0.0.0.0:5432
  connect_address: $(address_of "$1"):5432
  data_dir: $data
  bin_dir: $bin
  pgpass: /var/run/postgresql/pgpass
  basebackup: [{ checkpoint: fast }, no-sync]
$(hba_key yml '  ')
  authentication:
    superuser: { username: postgres, password: super-secret }
    replication: { username: replicator, password: copy-secret }
YAML
}

add_patroni() { # HOST
    local program
    among_hosts mount --mkdir --bind -o ro "$venv" "$root/$1/root/opt/patroni"
    for program in patroni patronictl; do
        sed '1c#!/opt/patroni/bin/python3' "$venv/bin/$program" | put "$1" "/usr/local/bin/$program" 755
    done
    patroni_yml "$1" | put "$1" /etc/patroni/patroni.yml 600
    [ "$(option HBA)" != file ] || put "$1" /etc/patroni/write-hba 755 <<SCRIPT
#!/bin/sh
echo '$(hba_rules)' >$data/pg_hba.conf
$bin/pg_ctl -s -D $data reload
SCRIPT
    in_root "$1" chown -R postgres: /etc/patroni
    in_root "$1" install -d -o etcd -m 700 /var/lib/etcd
}

add_unit() { # HOST NAME; its first sections on stdin
    { cat; printf '[Install]\nWantedBy=multi-user.target\n'; } | put "$1" "/etc/systemd/system/$2"
    in_root "$1" ln -s "../$2" /etc/systemd/system/multi-user.target.wants/
}

# Of the distribution's units, only journald and D-Bus start.
add_systemd() { # HOST ETCD_COMMAND PATRONI_COMMAND
    # shellcheck disable=SC2016
    in_root "$1" sh -ec 'cd /usr/lib/systemd/system
        rm -rf ./*.wants ../system-generators /etc/systemd/system /etc/systemd/system.conf.d /etc/init.d
        mkdir -p sysinit.target.wants sockets.target.wants /etc/systemd/system/multi-user.target.wants
        ln -s ../systemd-journald.service ../systemd-journal-flush.service sysinit.target.wants
        ln -s ../systemd-journald.socket ../systemd-journald-dev-log.socket ../dbus.socket sockets.target.wants
        ln -s /usr/lib/systemd/system/multi-user.target /etc/systemd/system/default.target
        for unit in systemd-logind.service systemd-udevd.service systemd-journald-audit.socket; do
            ln -s /dev/null "/etc/systemd/system/$unit"
        done'
    tr -d - </proc/sys/kernel/random/uuid | put "$1" /etc/machine-id
    printf '[Journal]\nStorage=persistent\nReadKMsg=no\nAudit=no\n' | put "$1" /etc/systemd/journald.conf
    printf '[Service]\nRuntimeDirectory=sshd\nExecStart=/usr/sbin/sshd -D\nKillMode=process\n' | add_unit "$1" ssh.service
    printf '[Service]\nUser=etcd\nExecStart=%s\nRestart=always\n' "$2" | add_unit "$1" etcd.service
    printf '[Mount]\nWhat=%s\nWhere=%s\nOptions=noinit_itable\n' "$(cat "$root/$1/device")" "$home" |
        add_unit "$1" "$(tr / - <<<"${home#/}").mount"
    add_unit "$1" patroni-staging.service <<UNIT
[Unit]
After=etcd.service
RequiresMountsFor=$home
[Service]
User=postgres
RuntimeDirectory=postgresql
RuntimeDirectoryPreserve=yes
ExecStart=$3
ExecReload=/bin/kill -HUP \$MAINPID
KillMode=process
Restart=$(option RESTART)
RestartSec=1
UNIT
}

overlay_this_machine() { # HOST
    local entry others=()
    for entry in /*; do [[ $entry =~ ^/(s?bin|etc|lib.*|usr|var)$ ]] || others+=("$entry"); done
    hide "$1" "${here%/tests/*}" "${others[@]}" /usr/local /var/{cache,log,tmp} /var/lib/{ordeal,postgresql,etcd} \
        /etc/{ordeal,postgresql,patroni,pgbouncer,ssh,sudoers.d,fstab} /etc/cron.d/ordeald
    mount_root "$1" /
    in_root "$1" mkdir -p /{dev,home,mnt,opt,proc,root,run,srv,sys} /var/{cache,log} "$home"
    in_root "$1" mkdir -m 1777 /tmp /var/tmp
    add_logins "$1"
}

make_database_root() {
    local etcd patroni='/usr/local/bin/patroni /etc/patroni/patroni.yml'
    overlay_this_machine "$1"
    add_patroni "$1"
    etcd="/usr/bin/etcd --data-dir /var/lib/etcd $(etcd_options "${1#pg-0}")"
    if is_machine "$machine"; then
        [ "$1" = pg-01 ] && etcd=${etcd%%,*} || etcd='/usr/bin/sleep infinity'
    fi
    if has_systemd "$1"; then
        add_systemd "$1" "$etcd" "$patroni"
        in_root "$1" ln -sf /usr/lib/systemd/systemd /usr/sbin/init
        add_shape "$1"
    else
        add_plain_init "$1" <<INIT
mount -o noinit_itable $(cat "$root/$1/device") $home
install -d -o postgres -g postgres /run/postgresql
start etcd always etcd $etcd
start patroni $(option RESTART) postgres $patroni
INIT
    fi
}
