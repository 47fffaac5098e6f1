#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 300 s
# limit: 1800 s
# What earlier releases have deployed can be removed, and can be upgraded with its own topology,
# policies and certificates. A second argument names one release.
#
# EXTENT=full: longer runs after the upgrade; removal without an upgrade, and --renew, also before 1.1.
. tests/support/staging.sh "$1"
. tests/support/releases.sh

declare -A scenarios=([6f6187e4]=baseline [1db0f6c6]=baseline [c409a125]=primary-kill)
! in_full || scenarios=([6f6187e4]=standby-loss [1db0f6c6]=primary-kill [c409a125]=ci)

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

run_and_certify() {
    ! in_full || expect 0 site run baseline -o results-before
    printf 'schema: ordeal/profile-1\ntitle: Short\nscenarios: [primary-kill]\n' >"$root/runner/short.yaml"
    expect 0 site certify --profile short.yaml -o certificate \
        --without swap,oom,multixact,connection-storm,node-kill,archive
}

with_all_steps() { in_full || [ "$commit" = c409a125 ]; }

staging_up
offer_tls
snapshot before
for commit in ${2-6f6187e4 1db0f6c6 c409a125}; do
    build_release "$commit"
    ordeal=$released init_site
    if with_all_steps; then
        ordeal=$released expect 0 site deploy --yes
        expect 0 site undeploy --yes
        is_as before
    fi

    ordeal=$released expect 0 site deploy --yes
    [ "$commit" != c409a125 ] || ordeal=$released run_and_certify
    [ "$(owned_by_workload)" -gt 0 ] && [ "$(rules_without_tls)" -gt 0 ] || fail "$commit left nothing to correct"
    expect 0 site deploy --yes
    for host in "${hosts[@]}"; do
        says "$host: ready"
        [ "$(staging on "$host" /opt/ordeal/ordeald --version)" = "$("${ordeal}d" --version)" ] ||
            fail "$host has the agent of $commit"
    done
    [ "$(owned_by_workload)" = 0 ] || fail "the workload's role still owns something"
    [ "$(rules_without_tls)" = 0 ] || fail "a rule does not require TLS"
    if [ "$commit" = c409a125 ]; then
        expect 0 site verify certificate
        evaluates_as_recorded "$root/runner/certificate/runs/01-primary-kill" durability failover-time
    fi
    ! with_all_steps || expect 0 site deploy --yes --renew
    expect 0 site run "${scenarios[$commit]}" -o "results-$commit"
    expect 0 site undeploy --yes
    is_as before
    rm -r "$root/runner/site"
    staging healthy
done
