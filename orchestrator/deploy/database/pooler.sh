# SPDX-License-Identifier: MIT
# shellcheck shell=sh
# The PgBouncer processes of a node. $1 names the function.

# The last argument that is a file, unless this host has another file at that path, as it may for a
# process in a container.
configuration() { # /proc/PID DIRECTORY
    tr '\0' '\n' <"$1/cmdline" | sed 1d | while IFS= read -r path; do
        case $path in /*) ;; *) path=$2/$path ;; esac
        [ -f "$path" ] || continue
        [ "$(stat -Lc %d:%i "$path")" != "$(stat -Lc %d:%i "$1/root$path")" ] || printf '%s\n' "$path"
    done | tail -n 1
}

# A configuration tells root which files to edit, so that of an ordinary user's process is ignored.
is_service_account() { # UID
    [ "$1" -lt 1000 ] || getent passwd "$1" | grep -qE '^(postgres|pgbouncer):'
}

# Prints PID, owner, working directory and configuration file of each, separated by tabs.
list() {
    grep -slx pgbouncer /proc/[0-9]*/comm | while IFS= read -r name; do
        process=${name%/comm}
        [ "$(readlink "$process/ns/net")" = "$(readlink /proc/self/ns/net)" ] || continue
        directory=$(readlink "$process/cwd") || continue
        owner=$(awk '/^Uid:/ { user = $2; if ($3 != user || $4 != user) exit 1 }
            /^Gid:/ { print user ":" $2 }' "$process/status") || continue
        [ ! -u "$process/exe" ] || continue # any user may have started it
        is_service_account "${owner%:*}" || continue
        file=$(configuration "$process" "$directory")
        [ -z "$file" ] || printf '%s\t%s\t%s\t%s\n' "${process#/proc/}" "$owner" "$directory" "$file"
    done
}

reload() { # FILE
    for pid in $(list | file=$1 awk -F '\t' '$4 == ENVIRON["file"] { print $1 }'); do
        kill -HUP "$pid"
    done
}

# Succeeds if PostgreSQL itself answers there. It refuses a startup packet that names no user with
# SQLSTATE 28000, and PgBouncer with 08P01.
is_server() { # HOST PORT
    # shellcheck disable=SC2016 # expanded by bash
    timeout 5 bash -c 'exec 3<>"/dev/tcp/$0/$1" && printf "\0\0\0\11\0\3\0\0\0" >&3 && cat <&3' "$1" "$2" |
        grep -aq C28000
}

is_public() { # FILE
    [ -n "$(find -L "$1" -maxdepth 0 -perm -o=r)" ]
}

"$@"
