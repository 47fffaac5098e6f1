#!/bin/sh
# SPDX-License-Identifier: MIT
# The agent's service on a node: a systemd unit, or else `ordeald --supervise`. Runs as root, and
# follows lib/os/owner.sh and container.sh.
#
#   install ORDEALD DATA_DIRECTORY [VOLUME...]   the unit on stdin; DATA_DIRECTORY may be empty
#   start | restart     returns when the agent listens; if it cannot, stops it and prints the reason
#   stop                returns when it has stopped
#   running             exits with 0 or 1
#   kind                prints systemd or supervisor
#   status              prints that, running or stopped, and "foreign PATH" for each file in the way
#   remove              stops the agent and removes what install added
#
# Each action can be repeated, also after an interruption. Only install needs free disk space.
set -eu
PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
export PATH LC_ALL=C
umask 022
cd /

name=ordeald.service
unit=/etc/systemd/system/$name
drop_in=$unit.d/ordeal-deploy.conf
link=/etc/systemd/system/multi-user.target.wants/$name
launcher=/etc/ordeal/ordeald.sh
crontab=/etc/cron.d/ordeald
state=/var/lib/ordeal
mark='# Written by ordeal deploy; ordeal undeploy removes it.'

fail() {
    printf '%s\n' "$*" >&2
    exit 1
}

is_ours() { grep -qsxF "$mark" "$1"; }

is_foreign() { { [ -e "$1" ] || [ -L "$1" ]; } && ! is_ours "$1"; }

refuse_foreign() {
    ! is_foreign "$1" || fail "$1 was not written by ordeal deploy; stop that agent and remove the file"
}

# systemd and cron both ignore a file with the temporary name.
write() { # FILE TEXT
    refuse_foreign "$1"
    text=$(printf '%s\n%s' "$mark" "$2")
    [ "$(cat "$1" 2>/dev/null)" != "$text" ] || return 0
    if ! problem=$({ mkdir -p "${1%/*}" && printf '%s\n' "$text" | cat >"$1.new~" &&
        sync "$1.new~" && mv "$1.new~" "$1"; } 2>&1); then
        rm -f "$1.new~"
        fail "could not write $1: ${problem##*: }"
    fi
}

erase() {
    rm -f "$1.new~"
    if is_ours "$1"; then rm -f "$1"; fi
}

# --- systemd --------------------------------------------------------------------------------------

property() { systemctl show --property "$2" --value -- "$1"; }

units_of() { # PID
    grep -E '^(0:|[0-9]+:name=systemd):/' "/proc/$1/cgroup" | tr / '\n' | grep '\.service$' |
        grep -vE '^(user@.*|sshd?(@.*)?|crond?|ordeald)\.service$' | sort -u
}

# The system service of the postmaster, which under Patroni is Patroni's.
postmaster_unit() { # DATA_DIRECTORY
    pid=$(sed -n 1p "$1/postmaster.pid" 2>/dev/null) || return 0
    is_trusted "$pid" "$(owner_of "$1")" || return 0
    [ "$(readlink "/proc/$pid/cwd")" = "$(readlink -f "$1")" ] || return 0
    units_of "$pid"
}

# If no service runs PostgreSQL now, every one that might.
database_units() { # DATA_DIRECTORY
    [ -n "$1" ] || return 0
    postmaster_unit "$1" | grep . ||
        systemctl list-units --all --plain --no-legend --type=service 'patroni*' 'postgres*' |
        awk '$2 == "loaded" { print $1 }'
}

# Those at or above each path, whether they are mounted now or not.
mount_units() { # PATH...
    for path; do
        path=$(readlink -m -- "$path")
        while [ -n "${path#/}" ]; do
            mount=$(systemd-escape --path --suffix=mount "$path")
            [ "$(property "$mount" LoadState)" != loaded ] || printf '%s\n' "$mount"
            path=${path%/*}
        done
    done | sort -u
}

ordering() { # ORDEALD DATA_DIRECTORY [VOLUME...]
    printf '[Unit]\nRequiresMountsFor="%s"\n' "${1%/*}"
    data=$2
    shift 2
    if [ -n "$data" ] && container=$(container_of "$data") && [ -n "$container" ]; then
        mount_units "$@" "$data" | sed 's/^/After=/'
        echo 'Before=docker.service podman-restart.service'
        units_of "$(container_monitor "$container")" | sed 's/^/Before=/'
        return
    fi
    [ -z "$data" ] || set -- "$@" "$data" "$data/pg_wal" "$data"/pg_tblspc/*
    mount_units "$@" | sed 's/^/After=/'
    database_units "$data" | sed 's/^/Before=/'
}

# A link that exists already, as from the package, stays as it is and enables this unit too.
systemd_install() {
    given=$(cat)
    [ -n "$given" ] || fail "the text of $name is missing"
    write "$unit" "$given"
    write "$drop_in" "$(ordering "$@")"
    mkdir -p "${link%/*}"
    [ -L "$link" ] || ln -s "$unit" "$link"
    systemctl daemon-reload
}

systemd_running() { systemctl is-active --quiet "$name"; }

# The unit is also active while the guardian retries an agent that cannot start.
listens() {
    case $(property "$name" StatusText) in
    listening*) systemd_running ;;
    *) false ;;
    esac
}

why_not_started() {
    property "$name" StatusText | grep . ||
        journalctl --quiet --no-pager --output=cat --lines=5 --since="@$1" --identifier=ordeald | uniq | grep . ||
        printf '%s\n' "${2:-$name did not start; see: systemctl status $name}"
}

systemd_start() {
    if listens; then return; fi
    [ -e /etc/ordeal/ordeald.conf ] || fail "/etc/ordeal/ordeald.conf does not exist"
    since=$(date +%s)
    if said=$(systemctl restart "$name" 2>&1) && listens; then return; fi
    reason=$(why_not_started "$since" "$said")
    systemd_stop
    fail "$reason"
}

systemd_stop() {
    [ "$(property "$name" ActiveState)" = inactive ] || systemctl stop "$name"
    systemctl reset-failed "$name" 2>/dev/null || true
}

systemd_remove() {
    if is_ours "$unit"; then
        systemd_stop
        [ "$(readlink "$link")" != "$unit" ] || rm "$link"
    fi
    erase "$drop_in"
    rmdir "${drop_in%/*}" 2>/dev/null || true
    erase "$unit"
    systemctl daemon-reload
}

# --- without systemd ------------------------------------------------------------------------------

quoted() { printf "'%s'" "$(printf %s "$1" | sed "s/'/'\\\\''/g")"; }

has_cron() { [ -d "${crontab%/*}" ] && { command -v cron || command -v crond; } >/dev/null; }

# xargs splits the options as systemd does, and no shell evaluates them. At boot, the address to
# listen on may not exist yet.
supervisor_install() {
    cat >/dev/null
    write "$launcher" "# usage: sh $launcher --supervise | --stop
cd / && sed -n 's/^ORDEALD_OPTIONS=\"\\(.*\\)\"\$/\\1/p' /etc/ordeal/ordeald.conf |
    env -i PATH=$PATH xargs $(quoted "$1") \"\$1\""
    if has_cron; then
        write "$crontab" "@reboot root for try in \$(seq 30); do sh $launcher --supervise && break; sleep 2; done >/dev/null 2>&1"
    fi
}

# After a reboot, the number in the file may be that of another process.
supervisor_running() {
    { read -r pid <"$state/supervisor.pid"; } 2>/dev/null || return 1
    is_trusted "$pid" 0 && [ ! -u "/proc/$pid/exe" ] || return 1
    file=$(readlink -f "$state/supervisor.pid")
    readlink "/proc/$pid/fd/"* 2>/dev/null | grep -qxF "$file"
}

supervisor_start() {
    if supervisor_running; then return; fi
    [ -e "$launcher" ] || fail "the agent's service is not installed"
    sh "$launcher" --supervise || exit 1
}

# Through the running program, whose file may have been replaced or removed.
supervisor_stop() {
    if supervisor_running; then "/proc/$pid/exe" --stop --state "$state"; fi
}

supervisor_remove() {
    if is_ours "$launcher"; then
        erase "$crontab"
        supervisor_stop
        rm -f "$state/supervisor.pid" "$state/supervisor.sock" "$state/ordeald.log" "$state/ordeald.log.1"
    fi
    erase "$launcher"
}

# --------------------------------------------------------------------------------------------------

kind=supervisor
if [ -d /run/systemd/system ] && [ "$(cat /proc/1/comm)" = systemd ]; then kind=systemd; fi

status() {
    if "${kind}_running"; then echo "service $kind running"; else echo "service $kind stopped"; fi
    if [ "$kind" = systemd ]; then set -- "$unit" "$drop_in"; else set -- "$launcher" "$crontab"; fi
    for path; do
        if is_foreign "$path"; then echo "foreign $path"; fi
    done
}

case ${1-}:$# in
install:[12]) fail "install needs the path of ordeald and the data directory" ;;
install:*) shift && "${kind}_install" "$@" ;;
start:1 | remove:1) "${kind}_$1" ;;
stop:1) "${kind}_stop" || ! "${kind}_running" ;; # the next agent takes over a failed undo
restart:1)
    "${kind}_stop"
    "${kind}_start"
    ;;
running:1) "${kind}_running" || exit 1 ;;
kind:1) echo "$kind" ;;
status:1) status ;;
*) fail "usage: service.sh install ORDEALD DATA_DIRECTORY [VOLUME...] | start | restart | stop | running | kind | status | remove" ;;
esac
