#!/bin/bash
# SPDX-License-Identifier: MIT
# Runs a command once this member is the primary, which it checks every minute.
#
# usage: once_primary.sh TIMEOUT_SECONDS|never COMMAND...
until [ "$(psql -XAtc 'SELECT pg_is_in_recovery()' 2>/dev/null)" = f ]; do
    [ "$1" = never ] || [ "$SECONDS" -lt "$1" ] || exit 1
    sleep 60
done
exec "${@:2}"
