#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 120 s
# With agents, an action that only makes a request. This script acts as the service.
scenario=$(<scenarios/failover.yaml)
. tests/support/loopback_cluster.sh "$@"

echo "$scenario" >failover.yaml
sed -i 's/durability: quorum/&, failover: 1s/' topology.yaml
echo 'actions: [{ name: failover, run: [touch, requested], watch-for: 8s }]' >>topology.yaml

restart() { # SECONDS
    on_node db1 "${as_postgres[@]}" "$bin/pg_ctl" -sw -D "$work/node/data" stop
    sleep "$1"
    start_server db1 127.0.0.11
}

ordeal_gives 2 'no failover began within 1s' run failover.yaml -t topology.yaml --wait-for-failover 1s --watch-for 0s
output_has 'no standby was promoted after action failover'

# The first restart comes after failover-limit, 12 s. The second comes during the watch.
rm requested
{
    until [ -e requested ]; do sleep 0.1; done
    sleep 22
    restart 0
    until grep -q '"recovered"' late/journal.ndjson; do sleep 0.1; done
    sleep 3.5
    restart 6
} &
ordeal_gives 1 'exceeds the limit' run failover.yaml -t topology.yaml -o late --watch-for 1m --watch-limit 12s
output_has 'restarted db1 in place'
output_has 's after the last action'
python3 -c 'import json
result = json.load(open("late/result.json"))
assert result["failover"]["outage_ms"] > 6000 and len(result["outages"]) >= 2, result["outages"]'
