#!/bin/bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 150 s
# A profile passes through SSH under the rules of `ufw limit ssh`, and retries do not keep a block up.
# shellcheck disable=SC2317 # cases are called through check
# shellcheck source=tests/support/deploy_hosts.sh
. "$(dirname "$0")/../../../support/deploy_hosts.sh"

connect() { # COUNT
    for _ in $(seq "$1"); do (: <>/dev/tcp/192.0.2.2/22) 2>/dev/null || true; done
}

forget_connections() { on 2 sh -c 'echo / >/proc/net/xt_recent/DEFAULT'; }

# However long the first scenario takes, the login of the second one is over the limit.
use_up_limit() {
    until grep -q 'phase prepare' out; do sleep 0.1; done
    while grep -q 'phase prepare' out && ! grep -q '== 2/2' out; do connect 6 && sleep 1; done
}

for number in 1 2 3; do # the files of other tests would count as leftovers
    for path in /tmp /var/tmp; do on $number mount -t tmpfs none $path; done
done
check 'deploy' gives 0 'db1: ready' deploy --yes
sed -i 's/^control: {/& via: ssh,/; s/name: db2,/& application-name: walreceiver,/' topology.yaml
rule=(iptables -A INPUT -p tcp --dport 22 -m conntrack --ctstate NEW -m recent)
on 2 "${rule[@]}" --set
on 2 "${rule[@]}" --update --seconds 30 --hitcount 6 -j REJECT

for name in one two; do
    printf '%s\n' 'schema: ordeal/scenario-1' 'title: T' 'workload: { clients: 2, rate: 50/s }' 'baseline: { for: 1s }' \
        'recovery: { settle: 1s }' 'method: [{ pause: 1s }]' 'checks: { durability: {} }' >$name.yaml
done
printf '%s\n' 'schema: ordeal/profile-1' 'title: P' 'scenarios: [one.yaml, two.yaml]' >profile.yaml
use_up_limit &
check 'a profile waits for the block to end' gives 0 'db2 rejects SSH connections*rate limit' run profile.yaml

connect 6
check 'a new command names the limit' gives 4 'Connection refused*ufw limit ssh' plan one.yaml

has_relay() { on 2 pgrep -f '^ordeald --relay' >relay; }
returns() {
    local deadline=$((SECONDS + 65)) # 20 s of retries, the pause, and a login
    until has_relay; do [ $SECONDS -lt $deadline ] && sleep 0.5 || return 1; done
}

forget_connections
bin/ordeal inject process.freeze -t topology.yaml --target role=primary,process=checkpointer --for 2m >injected 2>&1 &
eventually grep -q active injected
connect 6
has_relay
on 2 kill "$(<relay)"
eventually not has_relay
check 'a lost connection returns' returns
kill $!
wait $! || true
finish
