# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154
# The loopback cluster with secrets in its settings and its topology, and a profile; sourced.
# Every secret contains "sesame".
. tests/support/loopback_cluster.sh "$@"

plant() { # SECRET
    local host
    for host in db1 db2; do
        printf '%s\n' "restore_command = 'false $1'" "app.license = '$1'" >"volume/$host/data/planted.conf"
        "$bin/psql" -qX -h $host.test -U postgres -c 'SELECT pg_reload_conf()' >/dev/null
    done
}

# A server rejects every reload from then on.
plant_misspelled() {
    printf '%s\n' "primary_connifo = 'host=a password=sesame-conninfo'" "ssl_pasphrase_comand = 'echo sesame-bare'" |
        tee -a volume/db1/data/postgresql.conf >>volume/db2/data/postgresql.conf
}

certify() { ordeal_gives "$1" "$2" certify --profile profile.yaml -t topology.yaml -o certificate -v; }
verify() { ordeal_gives "$1" "$2" verify certificate -t topology.yaml; }

# Starts a run, and kills its orchestrator. Sets app.license to SECRET meanwhile.
kill_run() { # DIRECTORY SECRET
    sed 's/pause: 3s/pause: 60s/' one.yaml >long.yaml
    "$programs/ordeal" run long.yaml -t topology.yaml -o "$1" >out 2>&1 &
    until grep -qs '"phase":"method"' "$1/journal.ndjson"; do
        kill -0 $! || fail "the run has ended: $(<out)"
        sleep 0.1
    done
    kill -KILL $!
    wait $! 2>/dev/null || true
    plant "$2"
}

echo "include 'planted.conf'" | tee -a volume/db1/data/postgresql.conf >>volume/db2/data/postgresql.conf
plant sesame1
printf '%s\n' 'schema: ordeal/scenario-1' 'title: One' 'workload: { kind: ledger, clients: 1, rate: 50/s }' \
    'baseline: { for: 1s }' 'method: [{ pause: 3s }]' 'recovery: { settle: 0s }' 'checks: { durability: {} }' >one.yaml
printf 'schema: ordeal/profile-1\ntitle: One\nscenarios: [./one.yaml]\n' >profile.yaml
load="[/usr/bin/env, TOKEN=sesame-load, sh, -c, 'printenv TOKEN; while echo ordeal: transactions=1; do sleep 0.2; done']"
echo "load: { wal-rate: 2kB/s, programs: [{ name: app, command: $load }] }" >>topology.yaml
allow_load() { echo "load-commands: [$load]" >>state-app/policy.yaml; } # after each start of the agents
allow_load
