#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: unit
# `ordeal validate` finds the errors in a topology's load.programs without a scenario.
set -euo pipefail
ordeal=$(realpath "$1/ordeal")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

expect() { # CODE TEXT PGBENCH
    local status=0 output
    cat >"$work/topology.yaml" <<YAML
schema: ordeal/topology-1
name: loaded
kind: external
ha: { manager: observe }
control: { ca: ca.crt, certificate: orchestrator.crt, key: orchestrator.key }
database:
  version: 15
  data: /data
  superuser: { user: postgres, password-file: /password }
  workload: { user: load, password-file: /password, database: app }
endpoint: { hosts: [db1, db2] }
nodes:
  - { name: db1, address: 127.0.0.11, zone: a, roles: [database] }
  - { name: db2, address: 127.0.0.12, zone: b, roles: [database] }
  - { name: app, address: 127.0.0.13, zone: a, roles: [client] }
load: { programs: [{ name: app, pgbench: { $3 } }] }
YAML
    output=$("$ordeal" validate "$work/topology.yaml" 2>&1) || status=$?
    [[ $status == "$1" && $output == *"$2"* ]] || { echo "$3: exit $status: $output"; exit 1; }
}

echo 'SELECT 1' >"$work/one.sql"
expect 0 ': valid' 'scripts: one.sql'
expect 4 'could not open script' 'scripts: missing.sql'
expect 4 'unknown key' 'scripts: one.sql, speed: 5'
