#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 180 s
# limit: 1800 s
# Defects of a Patroni cluster and its proxy are found and named; beside each, what must pass.
#
# usage: tests/lab/patroni_defects.sh BUILD [CASE...]
. tests/support/lab.sh "$1" "t-defects-$$"
. tests/support/patroni.sh

scenario() { # NAME RECOVERY CHECKS; the steps come from stdin
    cat >"$work/$1.yaml" <<YAML
schema: ordeal/scenario-1
title: $1
baseline: { for: 3s }
method:
$(cat)
recovery: { timeout: $2, settle: 1s }
checks: { single-writer: {}, $3 }
YAML
}

need_lab() { [ -e "$topology" ] || lab_up -t topologies/lab-patroni.yaml; }
found() { echo "table: $1: $(report_of "$run" | sed -n 1p | cut -c-300)"; }
check_is() { holds "[c['verdict'] for c in r['checks'] if c['name'] == '$1'] == ['$2']"; }
configure() { patronictl edit-config --force -q -s "$1"; }
sync_set_is() { [ "$(sql "$(leader)" 'SHOW synchronous_standby_names')" = "$1" ]; }
is_healthy() { "$ordeal" run baseline -t "$topology" -o "$(mktemp -d -p "$work")"; }

case_state_unknown() {
    need_lab
    on n2 pkill -STOP -x patroni
    run_expecting 4 unknown baseline
    says 'the state of Patroni on n2 is unknown'
    found "Patroni does not answer"
    on n2 pkill -CONT -x patroni
    patronictl pause --wait >/dev/null
    run_expecting 4 paused baseline
    says 'Patroni is paused'
    found "paused"
    patronictl resume --wait >/dev/null
}

case_proxy_down() {
    need_lab
    on lb pkill -STOP -x haproxy
    run_expecting 3 proxy-down-before baseline
    says 'endpoint 10.77.0.12:5000'
    found "HAProxy down before the run"
    on lb pkill -CONT -x haproxy
    scenario proxy-down recovery-limit 'failover-time: { max: 5s }' <<YAML
  - { fault: process.freeze, target: { role: proxy, process: haproxy }, for: 8s }
YAML
    run_expecting 1 proxy-down "$work/proxy-down.yaml"
    reported "$run" 'endpoint 10.77.0.12:5000'
    found "HAProxy down"
}

proxy_config=/var/lib/ordeal/haproxy.cfg
edit_proxy() { # SED-ARGUMENT...
    on lb sed -i.right "$@" "$proxy_config"
    on lb pkill -KILL -x haproxy
}
restore_proxy() {
    on lb mv "$proxy_config.right" "$proxy_config"
    on lb pkill -KILL -x haproxy
    until_ok 60 is_healthy
}

case_proxy_stale() {
    need_lab
    edit_proxy -e "/^    server /{/server $(leader) /!d}" -e 's/ check port .*//'
    scenario proxy-stale 30s 'failover-time: { max: 10s }' <<<'  - { switchover: yes, expect: { failover: any } }'
    run_expecting 1 proxy-stale "$work/proxy-stale.yaml"
    reported "$run" 'endpoint 10.77.0.12:5000.*(old primary|standby|read-only)'
    found "HAProxy keeps the old primary"
    restore_proxy
}

# No defect: the topology need not list the etcd hosts for a partition to cut them.
case_unlisted_dcs() {
    need_lab
    sed '/roles: \[dcs\]/d' "$topology" >"$work/unlisted.yaml"
    run_expecting 0 unlisted primary-partition "$work/unlisted.yaml"
    holds 'f["happened"]'
}

# Holds the startup processes of both standbys, which end streaming, from shortly before the leader
# lock expires. The standby that Patroni promotes goes on at once, and the other a second later.
follow_late() { # STANDBY STANDBY
    local data node
    data=$(sql "$1" 'SHOW data_directory')
    until_ok 60 grep -q '"fault.injected"' "$work/follows-late/journal.ndjson"
    sleep 10
    for node; do on "$node" pkill -STOP -f 'postgres: .*startup'; done
    is_promoted() { for node; do ! on "$node" test -e "$data/promote" || return 0; done && false; }
    until_ok 30 is_promoted "$@"
    on "$node" pkill -CONT -f 'postgres: .*startup'
    sleep 1
    for node; do on "$node" pkill -CONT -f 'postgres: .*startup' || true; done
}

case_standby_follows_late() {
    need_lab
    # shellcheck disable=SC2046 # two names
    follow_late $(printf '%s\n' n1 n2 n3 | grep -vx "$(leader)") &
    run_expecting 1 follows-late patroni-freeze
    wait $!
    check_is durability fail
    found "Patroni frozen, and a standby follows late"
}

case_not_strict() {
    need_lab
    configure synchronous_mode_strict=false
    run_expecting 1 not-strict both-standbys-loss
    check_is durability fail
    reported "$run" 'synchronous_mode_strict'
    found "not strict, both standbys lost"
    run_expecting 0 no-loss both-standbys-loss "$(promising no-loss)"
    reported "$run" 'without a synchronous standby'
}

case_asynchronous() {
    need_lab
    configure synchronous_mode_strict=false
    configure synchronous_mode=false
    until_ok 20 sync_set_is ''
    run_expecting 4 async-refused baseline
    says "synchronous_mode is off"
    found "asynchronous under the promise quorum"
    scenario loss recovery-limit 'durability: { rpo: 1s }' <<YAML
  - { name: cut, fault: network.partition, target: primary, with: { peers: { role: standby, mode: all } }, for: 5s }
  - { fault: node.crash, target: primary, at: cut + 3s, for: until-failover }
YAML
    configure maximum_lag_on_failover=104857600
    run_expecting 1 loss "$work/loss.yaml" "$(promising local)"
    check_is durability fail
    holds 'r["ledger"]["lost"] > 500 and r["rpo"]["ms"] > 2000'
    reported "$run" 'asynchronous replication'
    found "asynchronous, commits lost"
    run_expecting 1 two-writers patroni-freeze "$(promising local)"
    check_is single-writer fail
    found "asynchronous, Patroni frozen"
    expect 0 "$ordeal" lab down --name "$lab" # later cases need synchronous replication
}

case_watchdog() {
    expect 0 "$ordeal" lab down --name "$lab"
    sed -e 's/watchdog: no/watchdog: yes/; s/durability: quorum/durability: local/; /synchronous_mode/d' \
        topologies/lab-patroni.yaml >"$work/lab.yaml"
    lab_up -t "$work/lab.yaml"
    expect 0 "$ordeal" plan patroni-freeze -t "$topology"
    says 'host will be reset'
    on n1 sh -c 'cd /var/lib/ordeal/agent && cp policy.yaml /tmp && echo "faults: [process.*]" >>policy.yaml'
    run_expecting 4 no-reboot patroni-freeze
    says 'must allow node.reboot'
    on n1 cp /tmp/policy.yaml /var/lib/ordeal/agent
    run_expecting 0 watchdog patroni-freeze
    journal_has '"event":"ha.fence","node":"n1".*"path":"watchdog"'
    check_is single-writer pass
}

case_keepalives_lost() {
    local node
    need_lab
    run_expecting 0 over-tcp patroni-restart-and-switchover
    for node in n1 n2 n3; do
        on $node sed -i -E 's/("?use_unix_socket"?: *)false/\1true/' /var/lib/ordeal/patroni/patroni.yml
    done
    run_expecting 5 over-socket patroni-restart-and-switchover
    reported "$run" 'tcp_keepalives_idle.*changed from 2 to 0'
    found "Patroni on a Unix socket"
}

run_cases state-unknown asynchronous + proxy-down proxy-stale unlisted-dcs standby-follows-late \
    not-strict watchdog keepalives-lost -- "${@:2}"
