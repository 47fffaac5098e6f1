#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 30 s
# The policy of one standby stops the faults of other nodes that can harm the application's data or the archive.
. tests/support/lab.sh "$1" "t-consent-$$"
topology=$labs/$lab/topology.yaml

policy() { printf 'schema: ordeal/policy-1\ntarget: yes\n%s\n' "$2" | on "$1" install -m 600 /dev/stdin /var/lib/ordeal/agent/policy.yaml; } # NODE LINE
inject() { expect "$1" "$ordeal" inject "${@:2}" -t "$topology"; } # CODE ARGUMENT...

lab_up -t topologies/lab-archive.yaml
policy n3 'faults: [process.*, network.*]'
inject 4 postgres.cancel-commit --target c1 --for 9s --with sessions=all
says 'n3: the policy of this node does not allow postgres.cancel-commit'
inject 4 postgres.connect-storm --target c1 --for 3s --with 'query=SELECT 2'
says 'n3: the policy'
sed 's/sessions: ordeal/sessions: all/' scenarios/cancelled-commits.yaml >"$work/cancel.yaml"
expect 4 "$ordeal" run "$work/cancel.yaml" -t "$topology" -o "$work/run"
says 'n3: step .* affects this node'
expect 0 "$ordeal" plan "$work/cancel.yaml" -t "$topology"
says '^cannot +step .* affects n3'

policy n3 'longest: 2s'
inject 4 postgres.locks --target c1 --for 9s --with table=public.orders
says 'n3: .* allows at most 2s'

policy n3 'protected: [/mnt]'
inject 4 archive.command --target n1 --for 9s --with kind=cut
says 'n3: archive.command affects /mnt'

policy n3 "protected: [$pg_data]"
inject 4 postgres.cancel-commit --target c1 --for 9s --with sessions=all --risk-all-data
says "n3: postgres.cancel-commit affects $pg_data"

policy n3 ''
topology=$(as_external) inject 4 node.crash --target role=database,mode=all --for 1s
says 'Give --risk-all-data'
inject 0 node.crash --target role=database,mode=all --for 1s
