#!/bin/bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 20 s
# No password verifier reaches the log or pg_stat_statements of a server that records everything.
# PGAUDIT may name that library, if it is not installed.
# shellcheck disable=SC2317,SC2016 # cases are called through check, and a script expands on its host
# shellcheck source=tests/support/deploy_hosts.sh
. "$(dirname "$0")/../../../support/deploy_hosts.sh"

is_recorded() { grep -ahE "$1" host1/log host1/data/pg_stat_tmp/pgss_query_texts.stat >out; }
has_no_verifier() { ! is_recorded 'SCRAM-SHA-256[$][0-9]'; }
libraries=pg_stat_statements
pgaudit=${PGAUDIT:-$(pg_config --pkglibdir)/pgaudit.so}
if [ -f "$pgaudit" ]; then libraries+=,$pgaudit; else echo "not run: pgaudit is not installed"; fi

restart_with() { # SETTING...
    printf '%s\n' "shared_preload_libraries = '$libraries'" "$@" >host1/data/postgresql.auto.conf
    : >host1/log
    pg_ctl 1 restart
}

restart_with 'log_statement = all' 'debug_print_parse = on' 'log_parser_stats = on' "pgaudit.log = 'all'"
check 'deploy' gives 0 'db1: ready' deploy --yes
check 'statements' has_no_verifier
check 'the new superuser is logged' is_recorded 'statement: CREATE ROLE "?ordeal_admin"? LOGIN SUPERUSER'
check 'and so is what follows' is_recorded 'statement: CREATE DATABASE'
[ ! -f "$pgaudit" ] || check 'also by pgaudit' is_recorded 'AUDIT: .*CREATE ROLE'

restart_with 'log_min_duration_statement = 0' 'log_min_duration_sample = 0' 'log_transaction_sample_rate = 1'
check 'renew' gives 0 'set the password*db1: ready' deploy --yes --renew
check 'durations and samples' has_no_verifier

# passwordcheck rejects the verifier of a password that equals the role's name.
libraries+=,passwordcheck
restart_with
for number in 1 2 3; do on $number sh -c '[ ! -f "$0" ] || echo ordeal_load >"$0"' /etc/ordeal/load.pass; done
ordeal deploy --yes >said 2>&1 || true
check 'the user sees an error' said 'password must not equal user name'
check 'errors' has_no_verifier
finish
