# SPDX-License-Identifier: MIT
# shellcheck shell=sh
# Runs as the user who logged in. $1 starts the lines for the orchestrator, and $2 is a shell
# program that reports that it runs and waits for its next instruction. Nothing is sent before such
# a line or sudo's prompt, so only sudo can read the password.
export LC_ALL=C PATH="$PATH:/usr/local/bin:/usr/bin:/bin"
exec 2>&1
cd / || exit
if [ "$(id -u)" = 0 ]; then
    exec /bin/sh -c "$2" "$1" root
fi
if ! command -v sudo >/dev/null; then
    echo "$1 no-sudo"
    exit
fi
exec sudo -S -H -p "$1 password
" -u root -- /bin/sh -c "$2" "$1" root
