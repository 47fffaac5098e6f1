# SPDX-License-Identifier: MIT
# Settings that only a loss of power tests, both switched off behind the preflight: one costs the last commits, the
# other rows from the middle.

# ---- fsync = off: standbys acknowledge what they do not store ----

set_fsync() { # NODE off|on; on a node that has just booted its server may not answer yet
    sql "$1" "ALTER SYSTEM $([ "$2" = off ] && echo "SET fsync = off" || echo "RESET fsync")" &&
        sql "$1" "SELECT pg_reload_conf()" &&
        [ "$(sql "$1" "SHOW fsync")" = "$2" ]
}

boots() { # NODE: its power is back, and its services start, as at any boot
    until_ok 60 journal_has '"event":"fault.undone".*"step":"cut".*"node":"'"$1"'"'
    until_ok 20 start_postgres "$1"
}

# The primary comes back last, so that one of those standbys leads by then.
unsynced_run() {
    local node standbys standby
    node=$(primary_now)
    standbys=$(printf '%s\n' n1 n2 n3 | grep -v "$node")
    scenario fsync-off <<'END_METHOD'
method:
  - { name: unsynced, pause: 3s } # after the trial of the power driver
  - { name: cut, fault: node.power-loss, target: { role: standby, mode: all }, for: 1s }
  - { name: lose, fault: node.power-loss, target: { role: primary }, with-step: cut, for: 12s, expect: { failover: yes } }
END_METHOD
    begin
    until_ok 40 journal_has '"event":"step.start".*"step":"unsynced"'
    for standby in $standbys; do until_ok 10 set_fsync "$standby" off; done
    for standby in $standbys; do boots "$standby"; done
    until_ok 60 journal_has '"event":"ha.promote"'
    for standby in $standbys; do # before the audit; what was written meanwhile must outlive the next loss of power
        until_ok 20 set_fsync "$standby" on
        on "$standby" sync -f "$data"
    done
    ended
    count_again
}

case_fsync_off() {
    unsynced_run
    must_be_the_tail
    must_find below_promise 0
    must_say fail "lost $lost of $acked acknowledged commits \(the end of the old timeline, which timeline [0-9]+ did not receive\)"
    nothing_but lost
    table "fsync = off on the standbys, then all lose their power" "lost $lost of $acked, exactly the tail, fail, exit 1" \
        "lost $above above $fork + $between_lost across it, fail"
}

# ---- full_page_writes = off: half a page stays lost ----

torn_run() { # NAME PARAMETERS: the primary restarts by itself, so that its own page counts
    local node
    node=$(primary_now)
    another_topology -e 's/manager: manual/manager: observe/' -e 's/routing: manager/routing: hosts/'
    scenario "$1" 'durability: {}, integrity: { scope: ordeal }' <<END_METHOD
method:
  - { name: tear, fault: node.torn-write, target: { node: $node }, with: { $2 }, expect: { failover: no } }
END_METHOD
    begin
    until_ok 40 journal_has '"phase":"baseline"'
    until_ok 10 at_least_rows 200 "$node"
    sql "$node" CHECKPOINT
    # a full page is among the changed ones, also when the workload has just begun a new one
    behind "$node" "SELECT client FROM ordeal.journal WHERE ctid = '(1,1)' FOR UPDATE" >"$work/locked"
    until_ok 60 journal_has '"event":"fault.injected"'
    start_postgres "$node"
    ended
    the_topology
}

at_least_rows() { # NUMBER NODE
    [ "$(behind "$2" "SELECT count(*) FROM ordeal.journal")" -ge "$1" ]
}

case_torn_repaired() {
    torn_run torn-repaired ""
    [ "$code" -eq 0 ] || wrong "exit $code, expected 0"
    must_say pass 'lost 0'
    check_says integrity pass 'no corruption found'
    nothing_but
    table "half a page lost, full_page_writes = on" "lost 0 of $(found acked), no damage, pass, exit 0" "repaired, pass"
}

# What can be read is counted. A transaction with a row on both sides of the middle is not gone, but in pieces.
torn_and_read() { # NODE
    local pieces
    numbers=$("$count" classes "$run" "$1")
    eval "$numbers"
    must_find acked "$acked"
    pieces=$(($(found torn) + $(found garbage)))
    must_find lost "$((acked - acked_held - pieces))"
    must_say fail "lost $(found lost) of $acked acknowledged commits \(CORRUPTION: "
    nothing_but lost torn garbage standby_differences # the standbys never read that page
    table "half a page lost, full_page_writes = off" \
        "lost $(found lost), in pieces $pieces, CORRUPTION; amcheck fails, exit 1" \
        "$((acked - acked_held)) not whole, not the tail, fail"
}

# The middle went through a row, which then keeps PostgreSQL from reading the table: nobody can count.
torn_and_unreadable() { # NODE
    must_say inconclusive "could not read the transactions on $1: "
    table "half a page lost, full_page_writes = off" "the table cannot be read; amcheck fails, exit 1" \
        "damage found, no loss claimed, fail"
}

checkpoints_with_images() { # NODE: the setting counts from the next checkpoint
    sql "$1" CHECKPOINT
    [ "$(sql "$1" "SELECT full_page_writes FROM pg_control_checkpoint()")" = t ]
}

# Somebody wants the server up at any price: else recovery stops at the page.
case_torn_for_good() {
    local node
    node=$(primary_now)
    sql "$node" "ALTER SYSTEM SET full_page_writes = off"
    sql "$node" "ALTER SYSTEM SET ignore_checksum_failure = on"
    sql "$node" "SELECT pg_reload_conf()" >"$work/set"
    torn_run torn-for-good "irreparable: yes"
    sql "$node" "ALTER SYSTEM RESET full_page_writes"
    sql "$node" "ALTER SYSTEM RESET ignore_checksum_failure"
    sql "$node" "SELECT pg_reload_conf()" >"$work/set"
    until_ok 10 checkpoints_with_images "$node"
    [ "$code" -eq 1 ] || wrong "exit $code, expected 1"
    check_says integrity fail 'amcheck on n[1-3] found [0-9]+ problem'
    if [ -e "$run/ledger/present-$node.tokens" ]; then
        torn_and_read "$node"
    else
        torn_and_unreadable "$node"
    fi
}
