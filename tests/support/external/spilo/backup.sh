#!/bin/sh
# SPDX-License-Identifier: MIT
# usage: backup.sh DATA_DIRECTORY       with WAL-G's settings; does nothing on a standby
export PGHOST=/run/postgresql
[ "$(psql -XAtc 'SELECT pg_is_in_recovery()')" != f ] || exec wal-g backup-push "$1"
