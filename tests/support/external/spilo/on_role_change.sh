#!/bin/sh
# SPDX-License-Identifier: MIT
# A new primary runs DDL and ANALYZE in every database, without waiting for a standby.
#
# usage: on_role_change.sh EVENT ROLE
set -eu
[ "$2" = primary ] || exit 0
export PGOPTIONS='-c synchronous_commit=local'
until [ "$(psql -XAtc 'SELECT pg_is_in_recovery()')" = f ]; do sleep 1; done
psql -XAtc 'SELECT datname FROM pg_database WHERE datallowconn' | while read -r database; do
    PGDATABASE=$database psql -Xq -v ON_ERROR_STOP=1 <<'SQL'
CREATE EXTENSION IF NOT EXISTS pg_stat_statements SCHEMA public;
CREATE SCHEMA IF NOT EXISTS metric_helpers;
CREATE OR REPLACE VIEW metric_helpers.table_sizes AS SELECT relname, relpages FROM pg_class;
GRANT USAGE ON SCHEMA metric_helpers TO pg_monitor;
ANALYZE;
SQL
done
