# SPDX-License-Identifier: MIT
# shellcheck shell=sh
# usage: probe_names.sh HOST...
# Prints how this host resolves each name or address, and from which address it would connect there.
# Run by probe.c, which defines `record`. Without getent or ip, that part is left empty.
set -f

first_address() { # NAME
    for database in ahostsv4 ahosts; do
        answer=$(timeout 10 getent "$database" "$1") || continue
        echo "${answer%%[[:space:]]*}"
        return
    done
}

source_address() { # ADDRESS
    route=$(ip -o route get "$1") || return 0
    case $route in *' src '*) route=${route#* src } && echo "${route%% *}" ;; esac
}

look_up() { # HOST
    case $1 in *:*) address=$1 ;; *[!0-9.]*) address=$(first_address "$1") ;; *) address=$1 ;; esac
    [ -n "$address" ] || return 0
    names=$(timeout 10 getent hosts "$address") || names=$address
    # shellcheck disable=SC2086 # the address is followed by its names
    record lookup "$1" "$address" "$(source_address "$address")" ${names#*"${names%%[[:space:]]*}"}
}

for host; do look_up "$host" 2>/dev/null & done
wait
