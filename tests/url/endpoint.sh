#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 180 s
# alone: its storms use up the CPUs
# The profile `endpoint` with an ordinary role. The WAL functions are refused.
. tests/support/url.sh "$1"

new_server 2
admin 2 'REVOKE EXECUTE ON FUNCTION pg_current_wal_lsn, pg_current_wal_insert_lsn, pg_control_checkpoint FROM public'
as_user point 2

: >log2
while sleep 0.2; do admin 2 "SELECT count(*) FROM pg_stat_activity WHERE usename = 'app'"; done >counts &
expect 0 as_user ordeal run endpoint --url "$url" --yes -o profile
kill $!
grep -rq 'blocks read per second' profile || fail "the check slru was not evaluated"
most=$(sort -n counts | tail -n 1)
[ "$most" -le 48 ] || fail "$most of 97 free connections were used"
# Each run asks for the WAL position a few times; a sampler or a fault would do so every second.
! grep ERROR log2 | grep -v pg_current_wal_lsn || fail "errors in the server's log"
[ "$(grep -c ERROR log2)" -le 60 ] || fail "a refused function is called again and again"
! grep -rl "$password" profile || fail "the password was stored"
[ "$(schemas 2)" = 0 ] || fail "a schema stays"
echo "table: the profile endpoint used at most $most of 97 free connections"
