#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 400 s
# alone: it compares measured times
# limit: 1800 s
# Losses of the leader, spread over loop_wait, fall inside the predicted window, which follows ttl.
# The outage agrees with that of an independent client.
. tests/support/lab.sh "$1" "t-predict-$$"
. tests/support/patroni.sh

# repeated NAME TIMES MIN_MS MAX_MS: all runs are inside that window
repeated() {
    local inside=0 run
    sed "s/^baseline:/repeat: { times: $2, spread: 5s }\n&/" scenarios/primary-crash.yaml >"$work/$1.yaml"
    expect 0 "$ordeal" run "$work/$1.yaml" -t "$topology" -o "$work/$1"
    junit_agrees "$work/$1" 0
    for run in "$work/$1"/*/; do
        holds "(f['predicted']['min_ms'], f['predicted']['max_ms']) == ($3, $4)"
        ! grep -q '"inside": true' "$run/result.json" || inside=$((inside + 1))
        echo "table: $1: $(report_of "$run" | grep '^  predicted')"
    done
    [ "$inside" -eq "$2" ] || fail "$inside of $2 runs are inside the window"
}

beside_a_client() { # SCENARIO
    local conninfo='host=10.77.0.12 port=5000 user=ordeal_admin dbname=postgres' client client_ms
    on c1 rm -f /tmp/stop
    on c1 sh -c "PGPASSWORD=\$(cat /var/lib/ordeal/secrets/admin.pass) exec $venv/bin/python - '$conninfo' /tmp/stop" \
        <tests/support/outage_client.py >"$work/client" &
    client=$!
    run_expecting 0 "beside-$1" "$1"
    on c1 touch /tmp/stop
    wait "$client"
    client_ms=$(cat "$work/client")
    echo "table: $1: independent client $client_ms ms;$(report_of "$run" | grep '^  outage')"
    holds "abs(f['outage_ms'] - $client_ms) <= 200"
}

lab_up -t topologies/lab-patroni.yaml
sql n1 'CREATE TABLE independent (at timestamptz DEFAULT now())'
beside_a_client primary-crash
beside_a_client switchover
repeated ttl-20 4 16000 29500
patronictl edit-config --force -q -s ttl=40
sed -i 's/failover: 45s/failover: 60s/' "$topology"
repeated ttl-40 2 36000 49500
