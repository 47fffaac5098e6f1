#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: unit
# `ordeal validate -t` finds the mistakes that the scenario and the topology alone show.
set -euo pipefail
ordeal=$(realpath "$1/ordeal")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
failures=0

topology() { # [LINE]: follows the section database
    cat >"$work/topology.yaml" <<YAML
schema: ordeal/topology-1
name: small
ha: { manager: observe }
control: { ca: ca.crt, certificate: orchestrator.crt, key: orchestrator.key }
nodes:
  - { name: db1, address: 127.0.0.11, roles: [database], volumes: { data: /data } }
  - { name: db2, address: 127.0.0.12, roles: [database] }
  - { name: app, address: 127.0.0.13, roles: [client] }
database:
  version: 15
  data: /data
  superuser: { user: postgres }
  workload: { user: load }
${1-}
YAML
}

expect() { # CODE TEXT FILE...
    local status=0 output
    output=$("$ordeal" validate -t "$work/topology.yaml" "${@:3}" 2>&1) || status=$?
    [[ $status == "$1" && $output == *"$2"* ]] || { echo "not \"$2\": exit $status: $output" && failures=1; }
}

step() { # CODE TEXT STEP [LINE]
    printf 'schema: ordeal/scenario-1\ntitle: T\nmethod:\n  - { %s }\n%s\n' "$3" "${4-}" >"$work/s.yaml"
    expect "$1" "$2" "$work/s.yaml"
}

topology
fill='fault: disk.fill, for: 5s'
step 4 's.yaml:4:5: step step-1: node app does not run PostgreSQL' \
    'fault: process.kill, target: { role: client, process: postmaster }'
step 0 valid 'fault: process.kill, target: { role: client, process: pgbouncer }'
step 4 'has no daemon' 'fault: process.kill, target: { role: primary, process: manager }'
step 4 'role dcs' 'fault: process.kill, target: { role: dcs, process: etcd }'
step 4 'no power driver' 'fault: node.crash, target: primary, for: 5s'
step 4 'no volume "wal"' "$fill, target: primary, with: { volume: wal }"
step 4 'db2 has no volume "data"' "$fill, target: db2"
step 0 valid "$fill, target: db2, optional: yes"
step 0 valid "$fill, target: primary"
step 0 valid 'action: failover'
step 4 'unknown key duration, expected one of' 'fault: disk.fill, target: db1, duration: 5s'
step 4 'unknown key params, expected one of' "$fill, target: db1, params: {}"
step 4 'restore needs an archive' 'pause: 1s' 'checks: { restore: {} }'

printf 'schema: ordeal/profile-1\ntitle: P\nscenarios: [baseline, disk-full-wal]\n' >"$work/p.yaml"
expect 4 'disk-full-wal.yaml:' "$work/p.yaml"
expect 0 valid smoke standard full

topology 'archive: { tool: wal-g, program: /a }'
expect 0 valid "$work/s.yaml"
topology 'archive: { tool: wal-g, program: /a, accept-until: 2020-12-30 }'
expect 4 'a time of day' baseline
topology '  container-data: /inside'
expect 4 'only under Patroni' baseline
printf 'schema: ordeal/topology-1\nname: u\nconnection: { url: "postgres://a@db.test/x" }\n' >"$work/topology.yaml"
step 0 valid 'fault: postgres.connect-storm, target: client, for: 10s, with: { clients: 20 }'
exit $failures
