# SPDX-License-Identifier: MIT
# shellcheck shell=sh
# The configuration of a running HAProxy or etcd, as lines of fields that tabs separate. It follows
# owner.sh and container.sh.

record() ( IFS='	'; printf '%s\n' "$*" )

in_container() { [ "$(readlink "/proc/$1/ns/pid")" != "$(readlink /proc/self/ns/pid)" ]; }

arguments_of() { tr '\0' '\n' <"/proc/$1/cmdline"; }

# Only the lines that say where connections go and how servers are checked; others can hold secrets.
haproxy_file() { # FILE
    while read -r keyword rest || [ -n "$keyword" ]; do
        case $keyword in
        global | defaults | listen | frontend | backend | peers | ring | resolvers | bind | \
            default_backend | default-server | server | server-template | \
            timeout | retries | maxconn | mode | balance)
            record haproxy "$keyword ${rest%%#*}"
            ;;
        '' | '#'*) ;;
        *) [ -z "${with_secrets-}" ] || record secret "$keyword $rest" ;;
        esac
        case ${with_secrets-}$keyword$rest in yesstatssocket*) record stats "${rest#socket}" ;; esac
    done <"$1"
}

read_path() { # PID PATH FUNCTION: a file, or a directory of files named *.cfg
    case $2 in /*) path=/proc/$1/root$2 ;; *) path=/proc/$1/cwd/$2 ;; esac
    if in_container "$1"; then
        case $2 in /*) ;; *) path=/proc/$1/root$(readlink "/proc/$1/cwd")/$2 ;; esac
    fi
    [ -e "$path" ] || in_container "$1" || path=$2 # the process may be in a chroot
    set +f
    for file in "$path" "$path"/*.cfg; do
        ! in_container "$1" || container_has_no_link "$1" "${file#"/proc/$1/root"}" || continue
        [ ! -f "$file" ] || "$3" "$file"
    done
    set -f
}

option_values() { # PID OPTION
    arguments_of "$1" | while IFS= read -r word; do
        [ "${previous-}" != "$2" ] || printf '%s\n' "$word"
        previous=$word
    done
}

haproxy() { # PID: a master and its workers have the same files
    files=$(option_values "$1" -f)
    case ${haproxies-} in *"<$files>"*) return 0 ;; esac
    haproxies="${haproxies-}<$files>"
    if ! in_container "$1" || container_is_rootful "$1"; then record daemon haproxy; fi
    printf '%s\n' "$files" | while IFS= read -r given; do
        [ -z "$given" ] || read_path "$1" "$given" haproxy_file
    done
}

# An option, a variable and a line of the file are all printed as NAME=VALUE.
etcd_settings() {
    tr 'A-Z_' 'a-z-' | sed -E 's/^(--|etcd-| *)//; s/ *[:=] */=/; s/ +#.*//; s/["'\'']//g' |
        grep -E '^(heartbeat-interval|election-timeout|initial-election-tick-advance|pre-vote|quota-backend-bytes|auto-compaction-[a-z]*|snapshot-count|unsafe-no-fsync)(=|$)' |
        sort | while IFS= read -r setting; do record etcd "$setting"; done
}

etcd_file() { etcd_settings <"$1"; }

describe_etcd() { # PID
    given=$(arguments_of "$1" | paste -sd ' ' | sed -E 's/ +([^- ])/=\1/g' | tr ' ' '\n'
        tr '\0' '\n' <"/proc/$1/environ")
    file=$(printf '%s\n' "$given" | sed -nE 's/^(--config-file|ETCD_CONFIG_FILE)=//p' | head -n 1)
    record etcd "program=$(cksum <"/proc/$1/exe" | cut -d ' ' -f 1)"
    if [ -n "$file" ]; then
        read_path "$1" "$file" etcd_file # etcd then ignores all else
    else
        printf '%s\n' "$given" | etcd_settings
    fi
}

describe_haproxy() { # PID
    with_secrets=yes
    record haproxy "program $(cksum <"/proc/$1/exe" | cut -d ' ' -f 1)"
    haproxy "$1"
    record master "$(option_values "$1" -S | head -n 1)"
}
