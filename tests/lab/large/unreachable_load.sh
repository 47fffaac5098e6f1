#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 90 s
# alone: it saturates the host
# A variant of stated_load.sh: a WAL rate that is out of reach gives exit code 2, and no fault is injected.
. tests/support/lab.sh "$1" "t-unreached-$$"
. tests/support/consumers.sh

lab_up -t topologies/lab-patroni.yaml
{ cat "$topology"; echo 'load: { wal-rate: 10GB/s }'; } >"$work/loaded.yaml"
run_expecting 2 missed backend-kill "$work/loaded.yaml"
holds 'r["reason"].startswith("the load was not reached") and "MiB/s of WAL" in r["reason"] and r["faults"] == []'
