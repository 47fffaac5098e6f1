#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 65 s
# A whole run on real servers and agents that have host names, long node names with capitals, an
# application name of their own and no data checksums.
# Then commands meet a host name that does not resolve.
long=$(printf 'x%.0s' {1..56})
primary=PG_1.a-$long standby=PG_2.a-$long client=_C.1.a-$long
. tests/support/loopback_cluster.sh "$@"
scenario=$programs/baseline.yaml

sed 's/db1.test/typo.test/' topology.yaml >typo.yaml
sed 's/app.test/192.0.2.1/' topology.yaml >mixed.yaml

ordeal_gives 0 'agent answers' status -t topology.yaml
ordeal_gives 0 'data checksums are off' run "$scenario" -t topology.yaml -o run
ordeal_gives 0 'checked only in part' report run --verbose
output_has "not checked: checksums on $primary"

ordeal_gives 0 typo.yaml validate typo.yaml
ordeal_gives 0 'not resolve host name typo.test' status -t typo.yaml
[ "$(grep -c 'agent answers' out)" -eq 2 ] || { cat out; exit 1; }
ordeal_gives 4 "$primary at typo.test:7432: could not resolve host name" run "$scenario" -t typo.yaml -o refused
ordeal_gives 4 'resolves to the loopback address 127.0.0.1' run "$scenario" -t mixed.yaml -o mixed
ordeal_gives 5 'could not resolve host name typo.test' recover -t typo.yaml
ordeal_gives 5 '2 of 3 nodes' halt -t typo.yaml
