#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 25 s
# alone: it limits the time of a login
# A clean switchover passes behind each kind of endpoint, ROUNDS times (default 1), and harms nobody.
# The soak has HAProxy, Pgpool-II, a host list and a session pool.
. tests/support/environment.sh
[ $$ -eq 1 ] || with_proxies make --silent pgpool || exit
. tests/support/url_cases.sh "$1" transaction + haproxy pgpool direct session -- "${@:2}"

# The numbers of free connections vary.
diagnosis() { # URL
    expect 0 as_user ordeal doctor --url "$1"
    sed -E 's/[0-9]+ (free )?connections/N connections/' out err
}

rounds() { # URL ACTION [AFTERWARDS], which get $old and $new
    local round old=1 new=2
    diagnosis "$1" >first-diagnosis
    for round in $(seq "${ROUNDS-1}"); do
        start_application "$1"
        url_run 0 "round-$round" failover --url "$1" \
            --action "failover=set -e; old=$old new=$new; date +%s.%N >began; $2; date +%s.%N >ended"
        application_was_served "$(cat began)" "$(awk '{ printf "%f", $1 + 1 }' ended)"
        nothing_lost "$run"
        holds "f['happened']"
        no_warning
        "${3-true}"
        [ "$(admin $new 'SELECT pg_is_in_recovery()')$(schemas $new)" = f0 ] || fail "no clean primary"
        diagnosis "$1" | diff first-diagnosis - || fail "doctor gives another answer"
        old=$new new=$((3 - new))
    done
}

# shellcheck disable=SC2016
switch='switchover $old $new'

case_direct() { rounds "postgres://app:$password@127.0.0.1,127.0.0.2/app?target_session_attrs=read-write" "$switch"; }

case_haproxy() {
    new_haproxy
    rounds "$proxy" "tell-haproxy \"disable server pg/s\$old\"; $switch; tell-haproxy \"enable server pg/s\$new\""
}

behind_pgbouncer() { # MODE COMMAND
    new_pgbouncer host=127.0.0.1 "pool_mode = $1"
    chown nobody pgbouncer.ini
    local console="psql -Xq ${pooler%/*}/pgbouncer"
    rounds "$pooler" "$console -c '$2 app'; $switch; sed -i s/host=.*/host=127.0.0.\$new/ pgbouncer.ini
        $console -c RELOAD -c 'RESUME app'"
}
case_session() { behind_pgbouncer session KILL; } # PAUSE would wait for the clients to leave
case_transaction() { behind_pgbouncer transaction PAUSE; }

case_pgpool() {
    new_pgpool
    reads_standby() { [ "$(psql -XAt "$pgpool" -c 'SELECT inet_server_addr()')" = "127.0.0.$1" ]; }
    until_ok 30 reads_standby 2
    # After the run, since Pgpool-II 4.3 breaks sessions that log in during a failback.
    attach() {
        as_user PCPPASSFILE="$work/.pcppass" /usr/sbin/pcp_attach_node -w -h "$work" -U app -n $((old - 1))
        until_ok 30 reads_standby "$old"
    }
    local node="-w -h $work -U app -n \$((old - 1))"
    rounds "$pgpool" "export PCPPASSFILE=$work/.pcppass; $switch; /usr/sbin/pcp_detach_node $node
        until psql -Xq $pgpool -c 'INSERT INTO orders DEFAULT VALUES'; do sleep 0.1; done" attach
    grep -q 'behind a pooler' first-diagnosis || fail "Pgpool-II was not recognized"
}

new_pair
admin 2 "ALTER SYSTEM SET synchronous_standby_names = '*'" 'SELECT FROM pg_reload_conf()'
"$case"
