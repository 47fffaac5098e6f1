# SPDX-License-Identifier: MIT
# Somebody keeps vacuum from its work, and the server's own views must name him.

case_forgotten_prepared() {
    local primary
    primary=$(primary_now)
    behind "$primary" "BEGIN; SELECT txid_current(); PREPARE TRANSACTION 'forgotten'" >/dev/null
    scenario forgotten-prepared 'vacuum: {}' <<<'method: [ { pause: 3s } ]'
    begin
    finish 1
    behind "$primary" "ROLLBACK PREPARED 'forgotten'"
    check_says vacuum fail "prepared transaction forgotten on $primary has held back vacuum"
    table "a prepared transaction that nobody ends" "vacuum names it on $primary, fail" "the holder by name, fail"
}

case_autovacuum_off() {
    local primary
    primary=$(primary_now)
    sql "$primary" "ALTER SYSTEM SET autovacuum = off"
    sql "$primary" "SELECT pg_reload_conf()" >/dev/null
    scenario autovacuum-off 'vacuum: {}' <<<'method: [ { pause: 3s } ]'
    begin
    finish 1
    sql "$primary" "ALTER SYSTEM RESET autovacuum"
    sql "$primary" "SELECT pg_reload_conf()" >/dev/null
    check_says vacuum fail "autovacuum is off on $primary"
    table "autovacuum = off" "autovacuum is off on $primary, fail" "said so, fail"
}

# One session has nobody to share a lock with.
case_no_multixacts() {
    scenario no-multixacts <<<'method: [ { fault: postgres.multixact, target: c1, with: { clients: 1, updaters: 0, reach: multixacts }, for: 2s } ]'
    begin
    finish 2
    reported "$run" 'partial \(0 multixacts/s'
    table "contention that makes no multixact" "0 multixacts/s, partial, inconclusive, exit 2" "inconclusive, never pass"
}
