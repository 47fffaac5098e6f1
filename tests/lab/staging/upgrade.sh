#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 360 s
# limit: 1800 s
# What earlier releases have deployed can be removed, and can be upgraded with its own topology,
# policies and certificates.
# The latest release also gets the longest steps: removal without an upgrade, a certificate that
# must still verify after the upgrade, --renew and a failover.
#
# usage: tests/lab/staging/upgrade.sh BUILD [release:COMMIT...]
. tests/support/staging.sh "$1"
. tests/support/releases.sh

latest=${releases[-1]}

offer_tls() {
    local host key=/var/lib/postgresql/server.pem
    for host in pg-01 pg-02 pg-03; do
        staging on "$host" sh -ec "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes \
            -subj /CN=db -keyout - 2>/dev/null | install -m 600 -o postgres /dev/stdin $key"
    done
    expect 0 staging on pg-01 patronictl -c /etc/patroni/patroni.yml edit-config --force \
        -p ssl=on -p ssl_cert_file=$key -p ssl_key_file=$key
    for host in pg-01 pg-02 pg-03; do
        until_ok 30 staging on "$host" grep -q '^ssl = ' "/var/lib/postgresql/$pg_version/staging/postgresql.conf"
    done
}

owned_by_workload() {
    staging sql "SELECT count(*) FROM pg_shdepend WHERE deptype = 'o' AND refobjid = 'ordeal_load'::regrole"
}

rules_without_tls() {
    staging sql "SELECT count(*) FROM pg_hba_file_rules WHERE type = 'host' AND user_name[1] ~ '^ordeal_'"
}

certify_failover() {
    printf 'schema: ordeal/profile-1\ntitle: Short\nscenarios: [primary-kill]\n' >"$root/runner/short.yaml"
    expect 0 site certify --profile short.yaml -o certificate \
        --without swap,oom,multixact,connection-storm,node-kill,archive
}

server_start() { staging sql 'SELECT pg_postmaster_start_time()'; }

# A run is refused, and all that the upgrade needs works with the old agents.
works_before_upgrade() {
    expect 4 site run baseline -o refused
    says 'the agent has release 1\.'
    says 'Run `ordeal deploy -t [^ ]*topology.yaml`'
    expect 0 site status
    says 'no fault is active'
    expect 0 site halt --reason upgrade
    expect 0 site resume
    expect 5 site recover
    says 'pg-01 +0 undone, 0 failed'
    started=$(server_start)
}

case_release() { # COMMIT
    local commit=$1 scenario=baseline host
    build_release "$commit"
    ordeal=$released init_site
    if [[ $commit == @(c409a125|"$latest") ]]; then # up to 1.1, the roles and rules differ
        ordeal=$released expect 0 site deploy --yes
        expect 0 site undeploy --yes
        is_as before
    fi

    ordeal=$released expect 0 site deploy --yes
    [ "$commit" != "$latest" ] || ordeal=$released certify_failover
    if [[ $commit == @(6f6187e4|1db0f6c6|c409a125) ]]; then # 1.2 corrected the owners and the rules
        (($(owned_by_workload) > 0 && $(rules_without_tls) > 0)) || fail "$commit left nothing to correct"
    fi
    [ "$commit" != "$latest" ] || works_before_upgrade
    expect 0 site deploy --yes
    for host in "${hosts[@]}"; do
        says "$host: ready"
        [ "$(staging on "$host" /opt/ordeal/ordeald --version)" = "$("${ordeal}d" --version)" ] ||
            fail "$host has the agent of $commit"
    done
    [ "$(owned_by_workload)" = 0 ] || fail "the workload's role still owns something"
    [ "$(rules_without_tls)" = 0 ] || fail "a rule does not require TLS"
    if [ "$commit" = "$latest" ]; then
        [ "$(server_start)" = "$started" ] || fail "the upgrade has restarted PostgreSQL"
        expect 0 site verify certificate
        evaluates_as_recorded "$root/runner/certificate/runs/01-primary-kill" durability failover-time
        expect 0 site deploy --yes --renew
        scenario=primary-kill
    fi
    expect 0 site run "$scenario" -o "results-$commit"
    expect 0 site undeploy --yes
    is_as before
    rm -r "$root/runner/site"
    staging healthy
}

staging_up
offer_tls
snapshot before
run_cases release:{6f6187e4,1db0f6c6,c409a125,85985b58} "release:$latest" -- "${@:2}"
