# SPDX-License-Identifier: MIT
# shellcheck shell=sh
# The rules of owner.h, for scripts that root runs on a node.

# owner_of DATA_DIRECTORY: prints a user ID other than root's, or nothing.
owner_of() {
    stat -Lc %u -- "$1" 2>/dev/null | grep -vx 0 || id -u postgres 2>/dev/null || true
}

# process_ids PID: prints "USER GROUP GROUPS" if the real, effective and saved user IDs are equal.
# PID may be any text from a pid file.
process_ids() {
    case $1 in '' | *[!0-9]*) return 1 ;; esac
    awk '$1 == "Uid:" && $2 == $3 && $2 == $4 { user = $2 }
        $1 == "Gid:" { group = groups = $2 }
        $1 == "Groups:" { for (i = 2; i <= NF; i++) groups = groups "," $i }
        END { if (user == "") exit 1; print user, group, groups }' "/proc/$1/status" 2>/dev/null
}

# is_trusted PID USER_ID
is_trusted() {
    case $(process_ids "$1") in "$2 "* | '0 '*) ;; *) return 1 ;; esac
}

# process_variable PID NAME: only for the arguments of exec_as, never for root's own environment.
process_variable() {
    tr '\n\0' ' \n' <"/proc/$1/environ" | sed -n "s/^$2=//p"
}

# exec_as USER_ID PID [-i] [NAME=VALUE...] COMMAND...: becomes that user, then sets the variables,
# and then becomes the command. A unit can give its service further groups, so they are those of the
# process if it is the user's, and else those of the account. PID may be empty.
exec_as() {
    as_user=$1 as_ids=$(process_ids "$2") || true
    shift 2
    case $as_user in
    '' | 0* | *[!0-9]*) echo "found no user other than root to run the cluster's programs as" >&2 && exit 1 ;;
    "$(id -u)") exec env "$@" ;;
    "${as_ids%% *}") as_ids=${as_ids#* } ;;
    *) as_ids=$(id -g "$as_user") && as_ids="$as_ids $(id -G "$as_user" | tr ' ' ,)" || exit 1 ;;
    esac
    if command -v setpriv >/dev/null; then
        exec setpriv --reuid "$as_user" --regid "${as_ids% *}" --groups "${as_ids#* }" env "$@"
    fi
    exec chroot --userspec "+$as_user:+${as_ids% *}" --groups "${as_ids#* }" / env "$@"
}
