#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 400 s
# Faults that come and go under Patroni, with and without failsafe_mode.
. tests/support/lab.sh "$1" "t-flaps-$$"
. tests/support/patroni.sh

lab_up -t topologies/lab-patroni.yaml
failsafe() { patronictl edit-config --force -q -s "failsafe_mode=$1" >/dev/null; }

case_link() { # F12a
    local conninfo='host=10.77.0.12 port=5000 user=ordeal_admin dbname=postgres' client
    sql "$(leader)" 'CREATE TABLE independent (at timestamptz DEFAULT now())'
    on c1 sh -c "PGPASSWORD=\$(cat /var/lib/ordeal/secrets/admin.pass) exec $venv/bin/python - '$conninfo' /tmp/stop total" \
        <tests/support/outage_client.py >"$work/client" &
    client=$!
    run_expecting 0 link primary-link-flaps
    on c1 touch /tmp/stop
    wait "$client"
    echo "table: independent client $(<"$work/client") ms;$(grep -m 1 flapping "$run/summary.txt")"
    # The client needs a new connection for each commit, which may wait for its timeout of 1 s.
    holds "abs(r['flapping']['without_writes_ms'] - $(<"$work/client")) < 1200 * r['flapping']['outages']"
    says 'flapping +[0-9.]+ s without writes in [0-9]+ outages? while the fault came and went [3-6] times'
    holds "r['flapping']['without_writes_ms'] > 15000"
    holds "len({round(x['undone_at'] - x['injected_at'], -2) for x in r['faults']}) > 1" # the periods vary
    holds "sum(i['time_spent']['ms']['unattributed'] for i in f['incidents'] if 'time_spent' in i) < 10000"
    ! grep -q failsafe_mode "$run/summary.txt" || fail "it names a setting without evidence"
}

case_dcs() { # F12b
    run_expecting 0 dcs primary-dcs-flaps
    says 'demoted [1-9] times? although it had lost only the DCS, which failsafe_mode prevents'
    holds "r['flapping']['outages'] > 0"
}

case_failsafe() {
    failsafe true
    until_ok 30 eval 'on lb curl -sf "http://$(sed -n "s/.*name: n1, address: \([0-9.]*\).*/\1/p" "$topology"):8008/failsafe" | grep -q n3'
    run_expecting 0 failsafe primary-dcs-flaps
    holds "r['flapping']['without_writes_ms'] < 1000 and 'failsafe_mode' not in r['flapping']['text']"
    failsafe false
}

case_standby() { run_expecting 0 standby standby-stalls; }

# Nothing stays behind if the orchestrator dies while the fault is on.
case_killed() { # SCENARIO
    "$ordeal" run "$1" -t "$topology" -o "$work/killed-$1" >"$work/killed.out" 2>&1 &
    until_ok 60 grep -qs '"fault.injected"' "$work/killed-$1/journal.ndjson"
    kill -KILL $!
    expect 3 "$ordeal" recover "$work/killed-$1"
    expect 0 "$ordeal" recover -t "$topology"
}

run_cases link dcs failsafe standby + \
    killed:{primary-link-flaps,primary-dcs-flaps,standby-stalls,zone-loss,proxy-restart,volume-erased} -- "${@:2}"
