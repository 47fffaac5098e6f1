# SPDX-License-Identifier: MIT
# shellcheck shell=sh
# Prints a host's identity, addresses, PostgreSQL servers and related daemons. Run by probe.c, which
# defines `record`. A process may exit at any time, so a failed read in /proc is not an error.
# Arguments: the files that HA managers leave in a data directory.
set -f
manager_files=$*

ipv4_addresses() {
    while read -r first second third; do
        case "$first $second $third" in
        '|-- '*) address=$second ;;
        '/32 host LOCAL') record address "$address" ;;
        esac
    done </proc/net/fib_trie
}

ipv6_addresses() {
    [ -r /proc/net/if_inet6 ] || return 0
    while read -r digits _ _ scope _; do
        [ "$scope" != 00 ] || record address "$(echo "$digits" | fold -w 4 | paste -sd :)"
    done </proc/net/if_inet6
}

# Addresses that look as if they were added to an interface that was already configured.
added_addresses() {
    last=''
    ip -o address show scope global 2>/dev/null | while read -r _ interface family address flags; do
        case "$family $interface $address $flags" in
        *' dynamic '*) ;;
        "inet $last "* | *'/128 '* | *' nodad '*) record added "${address%/*}" ;;
        esac
        last=$interface
    done
}

listeners() { # FILE: the kernel lists listening sockets first
    [ -r "$1" ] || return 0
    tail -n +2 "$1" | while read -r _ own _ state _ && [ "$state" = 0A ]; do
        record listener "$((0x${own#*:}))"
    done
}

cgroup_of() { # PID: in the unified hierarchy, or else in that of systemd
    found=/
    while IFS=: read -r _ controllers path; do
        case $controllers in '' | name=systemd) [ "$path" = / ] || found=$path ;; esac
    done <"/proc/$1/cgroup"
    printf '%s\n' "$found"
}

manager_file() { for file in $manager_files; do [ ! -e "/proc/$1/cwd/$file" ] || echo "$file"; done; }

data_line() { # PID FILE NUMBER
    dd "if=/proc/$1/cwd/$2" iflag=nofollow,nonblock bs=8K count=1 | sed -n "$3p" | grep .
}

contained_server() { # PID
    container_holds "$1" && is_trusted "$1" "$(owner_of "/proc/$1/cwd")" &&
        port=$(data_line "$1" postmaster.pid 4) && version=$(data_line "$1" PG_VERSION 1) &&
        program=$(readlink "/proc/$1/exe") && inner=$(readlink "/proc/$1/cwd") || return 0
    data=$(container_translate "$1" self "$inner") || data=$inner
    case $port$data$inner$program$version in *[[:cntrl:]]*) return 0 ;; esac
    record server "$port" "$data" "$data" "${program%/*}" "$version" "$(owner_of "/proc/$1/cwd")" / \
        "$(manager_file "$1")" "$inner"
}

server() { # PID
    ! container_holds "$1" || return 0
    { read -r postmaster && read -r data && read -r _ && read -r port; } \
        <"/proc/$1/cwd/postmaster.pid" || return 0
    if [ "$postmaster" = "$1" ]; then
        program=$(readlink "/proc/$1/exe") && read -r version <"/proc/$1/cwd/PG_VERSION" || return 0
        directory=$(readlink "/proc/$1/cwd") cgroup=$(cgroup_of "$1")
        # Its programs will run as the owner of the directory that the record names.
        case $port$data$directory$program$version$cgroup in *[[:cntrl:]]*) return 0 ;; esac
        is_trusted "$1" "$(owner_of "/proc/$1/cwd")" || return 0
        for path in "$data" "$directory"; do
            [ ! -e "$path" ] || is_trusted "$1" "$(owner_of "$path")" || return 0
        done
        record server "$port" "$data" "$directory" "${program%/*}" "$version" \
            "$(stat -L -c %U "/proc/$1/cwd")" "$cgroup" "$(manager_file "$1")"
    elif [ -z "$contained" ] && in_container "$1"; then
        contained=yes
        record daemon contained-postgres
    fi
}

etcd() { # PID
    ! grep -qzx ETCD_PROXY=on "/proc/$1/environ" || return 0
    case " $(arguments_of "$1" | paste -sd ' ') " in
    *' grpc-proxy '* | *' gateway '* | *' --proxy'[\ =]on*) ;;
    *) record daemon etcd ;;
    esac
}

look_at() { # PID
    read -r name <"/proc/$1/comm" || return 0
    case $name in
    postgres | postmaster) server "$1" ;;
    haproxy*) process_ids "$1" >/dev/null && haproxy "$1" ;;
    etcd) process_ids "$1" >/dev/null && etcd "$1" ;;
    pgbouncer | repmgrd | pg_autoctl | pacemakerd | stolon-keeper | keepalived | vip-manager) record daemon "$name" ;;
    esac
}

record host "$(uname -n)" "$(cat /proc/sys/kernel/random/boot_id) $(readlink /proc/self/ns/net)" \
    "$(cgroup_of self)"
ipv4_addresses
ipv6_addresses
added_addresses
listeners /proc/net/tcp
listeners /proc/net/tcp6
contained=''
set +f
set -- /proc/[0-9]*
set -f
for process; do look_at "${process#/proc/}" 2>/dev/null || true; done
for process in $(container_postmasters); do contained_server "$process" 2>/dev/null || true; done
