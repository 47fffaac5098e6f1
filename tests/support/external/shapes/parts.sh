# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154,SC2034
# What the shapes of staging.sh share. A shape replaces some of its variables and functions.
STAGING_INIT=systemd
virtual_ip=10.92.0.100
wal_g=$(command -v wal-g || true)

# The primary's pg_stat_replication would also count the WAL streams of pg_basebackup.
is_healthy() {
    local host
    sleep 0.5
    [ "$(for host in "${databases[@]}"; do sql_on "$host" 'SELECT status FROM pg_stat_wal_receiver'; done |
        grep -cx streaming)" = 2 ] &&
        in_switch "$pg_bin/pg_isready" -t 2 -h "${endpoint%:*}" -p "${endpoint#*:}"
}

mount_debian_root() { # HOST: with Debian's packages of a member
    local lower
    lower=$("$here/bare-root" systemd-sysv dbus openssh-server sudo postgresql patroni python3-etcd etcd-server \
        nftables iproute2 procps e2fsprogs)
    mount_root "$1" "$lower"
    add_logins "$1"
}

add_wal_g() { # HOST
    [ -n "$wal_g" ] || return 0
    put "$1" /usr/local/bin/wal-g 755 </dev/null
    among_hosts mount --bind -o ro "$wal_g" "$root/$1/root/usr/local/bin/wal-g"
    install -d -o postgres "$root/archive"
    among_hosts mount --mkdir --bind "$root/archive" "$root/$1/root/srv/archive"
}

# The home of postgres is another file system than /var/tmp, as on the members.
make_restoring_client() {
    overlay_this_machine "$1"
    add_wal_g "$1"
    add_plain_init "$1" <<<"mount -t tmpfs -o uid=postgres,mode=755 tmpfs $home"
}

issue_certificate() { # HOST DIRECTORY
    local new=(openssl req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256) file
    (
        flock 9
        [ -e "$root/ca.crt" ] || "${new[@]}" -subj /CN=staging -keyout "$root/ca.key" -out "$root/ca.crt"
    ) 9>"$root/ca.lock" 2>/dev/null
    "${new[@]}" -subj "/CN=$1" -CA "$root/ca.crt" -CAkey "$root/ca.key" -addext basicConstraints=CA:false \
        -addext "subjectAltName=DNS:$1,DNS:localhost,IP:127.0.0.1,IP:$(address_of "$1")" \
        -keyout "$root/$1/server.key" -out "$root/$1/server.crt" 2>/dev/null
    for file in "$root/ca.crt" "$root/$1"/server.{crt,key}; do put "$1" "$2/${file##*/}" 600 <"$file"; done
    in_root "$1" chown -R postgres: "$2"
}

add_service() { # HOST NAME USER COMMAND [LINE...]
    printf '%s\n' '[Unit]' After=patroni-staging.service '[Service]' "User=$3" "ExecStart=$4" Restart=always "${@:5}" |
        add_unit "$1" "$2.service"
}

add_pgbouncer() { # HOST; pgbouncer.ini on stdin
    put "$1" /etc/pgbouncer/pgbouncer.ini 640
    in_root "$1" chown -R postgres: /etc/pgbouncer
    add_service "$1" pgbouncer postgres '/usr/sbin/pgbouncer /etc/pgbouncer/pgbouncer.ini'
}

# HAProxy leads to the members' poolers, and keepalived gives one running HAProxy the virtual IP.
# Without higher_prio_send_advert, clients may keep the wrong MAC address after a partition.
add_balancer() { # HOST CHECK_OPTIONS
    haproxy_cfg "${endpoint#*:}" 6432 8008 "$2" | put "$1" /etc/haproxy/haproxy.cfg
    add_service "$1" haproxy root '/usr/sbin/haproxy -Ws -f /etc/haproxy/haproxy.cfg' KillMode=mixed
    put "$1" /etc/keepalived/keepalived.conf <<CONF
vrrp_script haproxy_runs {
    script "/usr/bin/pgrep -x haproxy"
    user root
    interval 2
    weight 2
}
vrrp_instance endpoint {
    interface eth0
    virtual_router_id 100
    advert_int 2
    higher_prio_send_advert true
    virtual_ipaddress {
        $virtual_ip
    }
    track_script {
        haproxy_runs
    }
}
CONF
    add_service "$1" keepalived root '/usr/sbin/keepalived --dont-fork --vrrp'
}
