# SPDX-License-Identifier: MIT
# shellcheck shell=sh
# Runs as root, and executes one request for each line of stdin. It uses no here-document, because
# some shells write those to disk.
export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
unset ENV BASH_ENV CDPATH
umask 022

# Copies the input, which is followed by a line with the marker. If that is missing, the connection
# is lost, and the script is ended before it can take the end of the pipe for the end of its input.
feed() {
    [ "$size" = 0 ] || dd bs=64K iflag=fullblock,count_bytes count="$size" 2>/dev/null
    read -r trailer && [ "$trailer" = "$marker" ] || kill -TERM 0
}

# The script is not an argument, where a search of the process list would find its words.
execute() {
    # shellcheck disable=SC2016 # the inner shell expands it
    ORDEAL_SCRIPT=$script /bin/sh -euc 'eval "unset ORDEAL_SCRIPT; $ORDEAL_SCRIPT"' sh "$@"
    printf '%s %d\n' "$marker" $?
}

# run MARKER INPUT_SIZE OUTPUT_LIMIT SCRIPT ARGUMENT...
# The reply is stdout, "MARKER EXIT_CODE", stderr and "MARKER end". tail holds stderr back until
# cat has ended. The last cat discards input that the script did not read.
run() {
    marker=$1 size=$2 limit=$3 script=$4
    shift 4
    feed | {
        { execute "$@" 3>&- | cat >&3; } 2>&1 | tail -c "$limit"
        cat >/dev/null
    } 3>&1
    printf '%s end\n' "$marker"
}

while IFS= read -r request; do
    eval "$(printf %b "$request")"
done
