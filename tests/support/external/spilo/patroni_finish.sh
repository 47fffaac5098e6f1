#!/bin/sh
# SPDX-License-Identifier: MIT
# runit starts Patroni again when this script ends: at once after SIGKILL, and 30, 60, 90 and 120 s
# after the first four errors. After a fifth error or a clean exit, Patroni stays down.
#
# usage: patroni_finish.sh EXIT_CODE SIGNAL
[ "$2" != 9 ] || exit 0
echo "$*" >>supervise/exits
count=$(wc -l <supervise/exits)
if [ "$1" = 0 ] || [ "$count" -gt 4 ]; then
    rm supervise/exits
    exec sv down "$PWD"
fi
exec sleep $((30 * count))
