#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 100 s
# Under Patroni, the profile `archive` passes without `disaster`, even with --strict, and says that it was skipped.
. tests/support/lab.sh "$1" "t-walg-patroni-$$"

sed 's/^database:/archive: { tool: auto }\n&/' topologies/lab-patroni.yaml >"$work/lab.yaml"
lab_up -t "$work/lab.yaml"
grep -vE -e '- (archive-(behind.*|point-in-time|outage|hang)|backup-killed)$' scenarios/archive.yaml >"$work/part.yaml"
expect 0 "$ordeal" run --strict "$work/part.yaml" -t "$labs/$lab/topology.yaml" -o "$work/run"
says '^archive-and-primary-kill +pass'
says '^disaster +skipped.* with HA manager patroni Ordeal cannot restore it'
