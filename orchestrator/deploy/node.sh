# SPDX-License-Identifier: MIT
# shellcheck shell=sh
# What deploy and undeploy do to a node's files. $1 names the function; site.h has the same paths.
#
# Before deploy creates a path, it appends a line to $added, from which undeploy works:
#   own PATH         remove it with all that it contains
#   directory PATH   remove it if it is empty
programs=/opt/ordeal
config=/etc/ordeal
state=/var/lib/ordeal
records=$state/deployed
added=$records/paths
policy=$state/policy.yaml
deployed="$programs $config/agent $config/ordeald.conf"
agent_files="journal guardian.sock before.json runs before.json.tmp"

exists() { [ -e "$1" ] || [ -L "$1" ]; }
is_ours() { grep -qxF "own $1" "$added" 2>/dev/null; }
policy_is_ours() { grep -qxF "$(sha256sum <"$policy")" "$records/policy.sha256" 2>/dev/null; }

# A journal line is "1 CHECKSUM open|closed UID ...", and an open one ends in a JSON object. A power
# loss or a full disk may have cut it short; that fault never started, and is never closed.
open_faults() {
    [ ! -f "$state/journal" ] || awk '
        $3 == "open" && /[}]$/ { fault[$4] = match($0, /"fault":"[^"]*/) ? substr($0, RSTART + 9, RLENGTH - 9) : $4 }
        $3 == "closed" { delete fault[$4] }
        END { for (uid in fault) print "fault", fault[uid] }' "$state/journal"
}

sockets() { # PORT
    cat /proc/net/tcp /proc/net/tcp6 2>/dev/null | awk -v port="$(printf ':%04X$' "$1")" '
        $2 ~ port && $4 == "0A" { print "listening yes" }
        $2 ~ port && $4 == "01" { print "connected yes" }'
}

# The same on all hosts that see this directory: through one file server, or on one kernel.
identity() { # DIRECTORY
    device=$(df -P "$1" | awk 'NR == 2 { print $1 }')
    case $device in
    *:/* | //*) echo "$device $(stat -Lc %i "$1")" ;;
    *) echo "$(cat /proc/sys/kernel/random/boot_id) $(stat -Lc %d:%i "$1")" ;;
    esac
}

file_system() { # KEY PATH: its identity, its free KiB, and whether it runs programs
    path=$2
    while [ ! -e "$path" ]; do path=$(dirname "$path"); done
    echo "$1-identity $(identity "$path")"
    df -Pk "$path" | awk -v key="$1" 'NR == 2 { print key "-free", $4; mount = $6 }
        END { while ((getline <"/proc/mounts") > 0) if ($2 == mount) options = $4
              if (options ~ /(^|,)noexec(,|$)/) print key "-noexec", mount }'
}

# Its default rules deny programs and libraries that no package has installed, also to root.
fapolicyd_denies() {
    daemon=$(grep -lsx fapolicyd /proc/[0-9]*/comm | head -n 1)
    [ -n "$daemon" ] && ! grep -sqa -e --permissive "${daemon%comm}cmdline" &&
        ! grep -sqE '^ *permissive *= *1' /etc/fapolicyd/fapolicyd.conf &&
        ! grep -rsqE "^(allow.*=)?$programs" /etc/fapolicyd
}

# Prints "KEY VALUE" lines and changes nothing.
inspect() { # ADDRESS PORT
    echo "host $(cat /proc/sys/kernel/random/boot_id) $(readlink /proc/self/ns/mnt)"
    echo "machine $(uname -m)"
    echo "libc $(getconf GNU_LIBC_VERSION 2>/dev/null)"
    getent ahosts "$1" | awk 'NR == 1 { print "address", $1 }'
    ! fapolicyd_denies || echo "fapolicyd denies"
    open_faults
    sockets "$2"
    file_system programs "$programs"
    file_system config "$config"
    file_system state "$state"
    [ ! -d "$records" ] && [ ! -d "$state.new/deployed" ] || echo "deployed yes"
    [ ! -f "$records/started" ] || echo "started $(cat "$records/started")"
    if [ -f "$policy" ] && policy_is_ours; then
        echo "policy deployed"
    elif exists "$policy"; then
        echo "policy other"
    fi
    for path in $deployed; do
        exists "$path" || continue
        is_ours "$path" || { echo "foreign $path"; continue; }
        find "$path" -type f ! -name '*.new' -exec sha256sum {} + | sed 's/^/file /'
    done
}

# Prints the bytes, the age in seconds and the path of the copy that a run has kept, if there is one.
kept_copy() { # DATA SUFFIX DESCRIPTION
    path=$(readlink -m "$1")$2
    [ ! -s "$path/PG_VERSION" ] ||
        echo "$(du -sxB1 "$path" | cut -f1) $(($(date +%s) - $(stat -c %Y "$path/$3" || date +%s))) $path"
}

claim() { # KIND PATH
    exists "$2" || grep -qxF "$1 $2" "$added" || printf '\n%s %s\n' "$1" "$2" >>"$added"
}

# A new state directory appears together with the record that it is new.
create_records() {
    if [ ! -d "$state" ]; then
        mkdir -p "$state.new/deployed"
        echo "directory $state" >"$state.new/deployed/paths"
        mv -T "$state.new" "$state"
    fi
    mkdir -p "$records"
    chmod 700 "$records"
    touch "$added"
}

prepare() {
    create_records
    for path in /opt "$config"; do claim directory "$path"; done
    for path in $deployed; do claim own "$path"; done
    for name in $agent_files; do claim own "$state/$name"; done
    sync "$added"
    mkdir -p "$programs" "$config/agent"
    chmod 700 "$config/agent"
    # shellcheck disable=SC2086
    find "$programs" "$config/agent" -name '*.new' -delete
    rm -f "$config/ordeald.conf.new"
}

# Writes stdin to PATH.new; the agent that is running keeps its files until `activate`.
put() { # PATH MODE SHA256
    mkdir -p "$(dirname "$1")"
    if ! (umask 077 && cat >"$1.new"); then
        rm -f "$1.new"
        exit 1
    fi
    [ "$(sha256sum <"$1.new")" = "$3  -" ] || { rm -f "$1.new"; echo "the copy is incomplete" >&2; exit 1; }
    chmod "$2" "$1.new"
}

activate() { # PATH...: all files of the new version
    rm -f "$records/started"
    for path; do
        [ ! -f "$path.new" ] || { sync "$path.new"; mv -f "$path.new" "$path"; }
    done
    find "$programs" -type f | while read -r path; do
        case " $* " in *" $path "*) ;; *) rm -f "$path" ;; esac
    done
    "$programs/ordeald" --version >/dev/null
}

receive_policy() {
    rm -f "$records/policy.new"
    (umask 077 && cat >"$records/policy.new") # a listed command may contain a password
    sync "$records/policy.new"
}

# Writes stdin as the policy unless the node has one.
consent() {
    ! exists "$policy" || return 0
    receive_policy
    sha256sum <"$records/policy.new" >"$records/policy.sha256"
    sync "$records/policy.sha256"
    mv -nT "$records/policy.new" "$policy"
}

# Prints nothing for a link, which something else manages, or for a file that the agent distrusts.
read_policy() { find "$policy" -maxdepth 0 -type f -user 0 ! -perm /022 -exec cat {} +; }

# Writes stdin over the policy that the plan has seen. One that deploy wrote remains its own, also
# after an interruption: meanwhile, the record has both checksums.
replace_policy() { # SHA256 deployed|other
    receive_policy
    new=$(sha256sum <"$records/policy.new")
    if [ "$(read_policy | sha256sum)" != "$1  -" ] || { [ "$2" = deployed ] && ! policy_is_ours; }; then
        rm "$records/policy.new"
        echo "it has changed since deploy made its plan" >&2
        exit 1
    fi
    [ "$2" = other ] || { echo "$new" >>"$records/policy.sha256" && sync "$records/policy.sha256"; }
    mv -fT "$records/policy.new" "$policy"
    sync "$state"
    [ "$2" = other ] || sed -i '$!d' "$records/policy.sha256"
}

started() { # DIGEST: of the files that the agent runs with
    echo "$1" >"$records/started"
}

remove_recorded() { # KIND COMMAND...
    kind=$1
    shift
    printf '%s\n' "$recorded" | sed -n "s/^$kind //p" | while read -r path; do
        # a full disk may have cut a line short
        case " /opt $config $state $deployed$(for name in $agent_files; do printf ' %s' "$state/$name"; done) " in
        *" $path "*) ! exists "$path" || "$@" "$path" ;;
        esac
    done
}

remove() {
    [ -z "$(open_faults)" ] || { echo "the agent could not undo a fault as it stopped" >&2; exit 1; }
    recorded=$(cat "$added" 2>/dev/null || true)
    ! is_ours "$config/ordeald.conf" || rm -f "$config/ordeald.conf.new"
    remove_recorded own rm -rf --one-file-system
    [ ! -f "$policy" ] || ! policy_is_ours || rm "$policy"
    rm -rf "$records" "$state.new/deployed"
    [ ! -d "$state.new" ] || rmdir "$state.new"
    remove_recorded directory rmdir --ignore-fail-on-non-empty
}

"$@"
