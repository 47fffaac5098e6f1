#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 150 s
# The proxy and the DCS belong to the cluster: a certificate describes them, and a run shows elections.
. tests/support/lab.sh "$1" "t-proxy-$$"
. tests/support/patroni.sh
. tests/support/doctor.sh
. tests/support/certificate.sh

lab_up -t topologies/lab-patroni.yaml
config=/var/lib/ordeal/haproxy.cfg
on lb cp $config $config.saved

# The node starts HAProxy again. It is ready once its checks have found the standbys.
has_checked() {
    on lb python3 -c 'import socket, sys
s = socket.socket(socket.AF_UNIX); s.connect("/run/haproxy.sock"); s.send(b"show stat\n")
rows = s.makefile().read()
sys.exit("L7OK" not in rows or "INI," in rows)' 2>/dev/null
}
restart_proxy() {
    local pid
    pid=$(on lb pgrep -x haproxy)
    on lb kill -KILL "$pid"
    until_ok 30 on lb test ! -e "/proc/$pid"
    until_ok 30 has_checked
}

case_described() { # F11
    diagnose 0
    shows 'not found("proxy-routes") and not unchecked("proxy-routes")'
    profile proxy-restart
    certify 0 --profile "$work/profile.yaml" --without swap,oom,multixact,connection-storm,node-kill,archive
    states 'p["proxy"]["verdict"] == "pass" and p["zone"]["verdict"] == "not-tested"'
    verify 0 -t "$topology"
    says '^the cluster is unchanged'

    on lb sed -i -E '0,/server n3/{/server n3/d}; s/inter [0-9]+ fastinter/inter 20s fastinter/' $config
    verify 2 -t "$topology"
    says 'lb.services.lines.haproxy has `listen primary: default-server inter 20s.*instead of .*server n3'
    diagnose 0 # HAProxy has not read that file
    shows 'not found("proxy-routes") and not unchecked("proxy-routes")'
    on lb sed -i 's/inter 20s/inter 1s/' $config
    restart_proxy
    on lb cp $config.saved $config # nor this one
    diagnose 4
    shows 'found("proxy-routes") == ["n3"]'
    restart_proxy

    on lb sed -i 's/expect status 200/expect status 503/' $config
    on e2 sh -c 'echo "election-timeout: 5000" >>/var/lib/ordeal/etcd/etcd.yml'
    verify 2 -t "$topology"
    says 'lb.services.haproxy.other_lines: its hidden value has changed'
    says 'e2.services.lines.etcd also has `election-timeout=5000`'
    on lb cp $config.saved $config
    on e2 sed -i /election-timeout/d /var/lib/ordeal/etcd/etcd.yml

    verify 2 -t "$(edited 's/roles: \[proxy\]/roles: [client]/')"
    says 'the proxy: no node of the topology has that role'
}

case_election() { # F12
    local node leader=
    for node in e1 e2 e3; do
        ! on $node curl -s 127.0.0.1:2379/metrics | grep -x 'etcd_server_is_leader 1' >/dev/null || leader=$node
    done
    cat >"$work/election.yaml" <<END
schema: ordeal/scenario-1
title: Lose the primary and the leader of etcd
workload: { clients: 2, rate: 50/s }
baseline: { for: 3s }
method:
  - { name: primary, fault: node.isolate, target: primary, for: until-failover, expect: { failover: yes } }
  - { fault: node.isolate, target: $leader, at: primary + 8s, for: 10s }
checks: { failover-time: { max: 90s } } # the election restarts the 30 s of the leader lock
END
    run_expecting 0 election "$work/election.yaml"
    holds "[e for e in f['dcs_elections'] if e['leader'] != '$leader']"
    says 'DCS without a leader [0-9.]+ s'
    says 'missed the predicted time: etcd elected a leader [0-9]+ s after the fault'
    grep -q '"lane": *"dcs"' "$run/report.html" || fail "the timeline has no election"
}

run_cases described election -- "${@:2}"
