#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# limit: 3600 s
# The same server runs out of its host's memory with vm.overcommit_memory 0 and 2. The first run
# crashes and names the setting, and the second one stays up.
#
# usage: tests/vm/run BUILD tests/lab/overcommit.sh
grep -qwF ordeal.vm=1 /proc/cmdline || { echo "it runs only in the machine of tests/vm/run" && exit 77; }
. tests/support/lab.sh "$1" "t-overcommit-$$"

cat >"$work/lab.yaml" <<'END'
schema: ordeal/lab-1
name: overcommit
promise: { durability: quorum, failover: 120s }
ha: { manager: manual, fence: control, management-network: yes, detect: 120s, promote: safe }
database:
  port: 5432
  settings: { shared_buffers: 16MB, huge_pages: "off", jit: "off", max_connections: 40 }
nodes:
  - { name: n1, zone: a, roles: [database], volumes: { system: 320MiB, data: 640MiB } }
  - { name: n2, zone: b, roles: [database], volumes: { system: 320MiB, data: 640MiB } }
  - { name: c1, zone: a, roles: [client], volumes: { system: 320MiB } }
  - { name: p1, zone: a, roles: [power] }
END

# The sessions are by far the largest processes, so that the OOM killer takes no other.
cat >"$work/ramp.yaml" <<'END'
schema: ordeal/scenario-1
title: Sessions outgrow the host
workload: { kind: ledger, clients: 1, rate: 2/s }
probes: { interval: 1s, connections: 1, direct-interval: 1s }
baseline: { for: 5s }
method:
  - name: ramp
    fault: postgres.connections
    target: { role: client }
    with: { connections: 8, step: 4, hold: 1s, fill: 30%, reach: exhaustion }
    for: 60s
recovery: { timeout: 120s, settle: 5s }
checks:
  recovery: { max: 120s }
END

run_as() {
    expect 0 env LD_LIBRARY_PATH="$resident" "$resident/ordeal" run "$work/ramp.yaml" \
        -t "$labs/$lab/topology.yaml" -o "$work/$1"
    unwrapped "$work/out" | sed -n "s/^  result  */summary: $1: /p"
}

# Filling memory is slow here, and reserving huge pages is not.
leave_mib() {
    swapoff -a
    sync
    sysctl -q vm.drop_caches=3
    sysctl -q vm.nr_hugepages="$(awk -v mib="$1" '/^MemAvailable/ { print int(($2 / 1024 - mib) / 2) }' /proc/meminfo)"
}

# Committed_AS in KiB, when the first run had 200 MiB left. It includes Ordeal's own processes.
safe_commit_limit() {
    find "$work/heuristic" -name n1-kernel.ndjson -exec \
        sed -n 's/.*"available":\([0-9]*\).*"committed":\([0-9]*\).*/\1 \2/p' {} + |
        awk '$1 < 200 * 1024 && !found++ { print $2 } END { exit !found }'
}

lab_up -t "$work/lab.yaml"
( # with a trap of its own: other tests follow in this machine
    sysctl vm.{nr_hugepages,overcommit_memory,overcommit_ratio,admin_reserve_kbytes} >"$work/sysctl.conf"
    swap=$(swapon --show=NAME --noheadings)
    resident=$(mktemp -dp /run)
    trap 'sysctl -qp "$work/sysctl.conf"; xargs -r swapon <<<"$swap"; rm -r "$resident"' EXIT
    # The orchestrator belongs on another host. On a tmpfs, this kernel cannot evict its code while it renews leases.
    { echo "$ordeal" && ldd "$ordeal" | grep -o '/[^ ]*'; } | xargs cp -t "$resident"
    leave_mib 550

    sysctl -q vm.overcommit_memory=0
    run_as heuristic
    says '^  result .*the OOM killer ended .* on n1'
    says 'vm.overcommit_memory = 0'

    # The orchestrator and the clients share this kernel. Root's reserve keeps the limit from them.
    reserve=$((1 << 20))
    limit=$(safe_commit_limit)
    sysctl -q vm.overcommit_kbytes=$((limit + reserve)) vm.admin_reserve_kbytes=$reserve vm.overcommit_memory=2
    run_as strict
    says '^  result .*refused [0-9]+ allocations? and stayed up'
    ! unwrapped "$work/out" | grep -E 'OOM|overcommit_memory' || fail "a warning about a server that stayed up"
)
