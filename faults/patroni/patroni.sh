# SPDX-License-Identifier: MIT
# shellcheck shell=sh
# Functions that run patroni.py with the interpreter and environment of a running Patroni, as the
# owner of the data directory. Follows lib/os/owner.sh.

# patroni_processes USER_ID: prints the trusted processes that are "python [OPTION...] [-m] patroni",
# without their forked children and without those of containers. Alpine's grep has no -z.
patroni_processes() {
    grep -lsaE 'patroni(\.py)?([^[:print:]]|$)' /proc/[0-9]*/cmdline | while IFS=/ read -r _ _ found _; do
        is_trusted "$found" "$1" || continue
        # A set-user-ID program can become root entirely, and keep its caller's command line.
        [ ! -u "/proc/$found/exe" ] || continue
        readlink "/proc/$found/exe" | grep -q 'python[^/]*$' || continue
        tr '\0' ' ' 2>/dev/null <"/proc/$found/cmdline" |
            grep -qE '^([^ ]*/)?(platform-)?python[^ /]* (-[^ ]* )*([^ ]*/)?patroni(\.py)? ' ||
            continue
        [ "$(stat -Lc %d:%i "/proc/$found/root/" 2>/dev/null)" = "$(stat -c %d:%i /)" ] || continue
        parent=$(sed -n 's/^PPid:[[:space:]]*//p' "/proc/$found/status") || continue
        [ "$(cksum <"/proc/$found/cmdline")" = \
            "$(cksum 2>/dev/null <"/proc/$parent/cmdline")" ] ||
            echo "$found"
    done
}

# patroni_python PID: the name under which it was started, which selects the virtual environment.
patroni_python() (
    python=$(tr '\0' '\n' <"/proc/$1/cmdline" | head -n 1)
    case $python in
    [!/]*/*) echo "$(readlink "/proc/$1/cwd")/$python" ;;
    *) echo "$python" ;;
    esac
)

# patroni_run_in USER_ID PID PROGRAM ARGUMENT...: the rest of the environment may hold secrets, so
# the program reads it from descriptor 3.
patroni_run_in() (
    user=$1 process=$2 program=$3
    shift 3
    path=$(process_variable "$process" PATH)
    set -- "PATH=${path:+$path:}$PATH" "$(patroni_python "$process")" -B -c "$program" "$process" "$@"
    for name in HOME LD_LIBRARY_PATH PYTHONHOME PYTHONPATH PYTHONUSERBASE; do
        value=$(process_variable "$process" "$name")
        [ -z "$value" ] || set -- "$name=$value" "$@"
    done
    exec_as "$user" "$process" -i PYTHONUTF8=1 "$@" 3<"/proc/$process/environ"
)

# patroni_run PROGRAM DATA ACTION ARGUMENT...: returns 10 if no Patroni manages the directory DATA.
patroni_run() (
    user=$(owner_of "$2")
    for process in $(patroni_processes "$user"); do
        status=0
        patroni_run_in "$user" "$process" "$@" || status=$?
        [ "$status" = 10 ] || exit "$status"
    done
    echo "Patroni is not running for $2" >&2
    exit 10
)
