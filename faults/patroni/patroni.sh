# SPDX-License-Identifier: MIT
# shellcheck shell=sh
# Functions that run patroni.py with the interpreter, user and environment of a running Patroni.

# process_status PID FIELD: the values of a line of /proc/PID/status.
process_status() {
    sed -n "s/^$2:[[:space:]]*//p" "/proc/$1/status"
}

# process_variable PID NAME
process_variable() {
    tr '\n\0' ' \n' <"/proc/$1/environ" | sed -n "s/^$2=//p"
}

# exec_as PID COMMAND...: becomes the command, with the user and groups of the process. Programs
# that this user can change must not run as root.
exec_as() {
    as_user=$(process_status "$1" Uid | cut -f2)
    as_group=$(process_status "$1" Gid | cut -f2)
    as_groups=$(process_status "$1" Groups | sed 's/ *$//; s/ /,/g')
    shift
    [ "$as_user" != "$(id -u)" ] || exec "$@"
    if command -v setpriv >/dev/null; then
        exec setpriv --reuid "$as_user" --regid "$as_group" --groups "${as_groups:-$as_group}" "$@"
    fi
    exec chroot --userspec "+$as_user:+$as_group" --groups "${as_groups:-$as_group}" / "$@"
}

# Prints the processes that are "python [OPTION...] [-m] patroni", without their forked children
# and without those of containers.
patroni_processes() {
    grep -lsazE '(^|/)patroni(\.py)?$' /proc/[0-9]*/cmdline | while IFS=/ read -r _ _ found _; do
        tr '\0' ' ' 2>/dev/null <"/proc/$found/cmdline" |
            grep -qE '^([^ ]*/)?(platform-)?python[^ /]* (-[^ ]* )*([^ ]*/)?patroni(\.py)? ' ||
            continue
        [ "$(stat -Lc %d:%i "/proc/$found/root/" 2>/dev/null)" = "$(stat -c %d:%i /)" ] || continue
        [ "$(cksum <"/proc/$found/cmdline")" = \
            "$(cksum 2>/dev/null <"/proc/$(process_status "$found" PPid)/cmdline")" ] ||
            echo "$found"
    done
}

# patroni_python PID: the name under which it was started, which selects the virtual environment.
patroni_python() (
    python=$(tr '\0' '\n' <"/proc/$1/cmdline" | head -n 1)
    case $python in
    /*) echo "$python" ;;
    */*) echo "$(readlink "/proc/$1/cwd")/$python" ;;
    *)
        PATH=$(process_variable "$1" PATH):$PATH
        command -v "$python"
        ;;
    esac
)

# patroni_run_in PID PROGRAM ARGUMENT...: the rest of the environment may hold secrets, so the
# program reads it from descriptor 3.
patroni_run_in() (
    process=$1 program=$2
    shift 2
    set -- "$(patroni_python "$process")" -B -c "$program" "$process" "$@"
    for name in HOME LD_LIBRARY_PATH PYTHONHOME PYTHONPATH PYTHONUSERBASE; do
        value=$(process_variable "$process" "$name")
        [ -z "$value" ] || set -- "$name=$value" "$@"
    done
    exec_as "$process" env -i PYTHONUTF8=1 "$@" 3<"/proc/$process/environ"
)

# patroni_run PROGRAM DATA ACTION ARGUMENT...: returns 10 if no Patroni manages the directory DATA.
patroni_run() (
    processes=$(patroni_processes)
    if [ -z "$2" ] && [ "$(echo "$processes" | wc -l)" -gt 1 ]; then
        echo "several Patroni processes run on this host: $(echo "$processes" | paste -sd ' ')" >&2
        exit 1
    fi
    for process in $processes; do
        status=0
        patroni_run_in "$process" "$@" || status=$?
        [ "$status" = 10 ] || exit "$status"
    done
    echo "Patroni is not running${2:+ for $2}" >&2
    exit 10
)
