#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# limit: 2400 s
# The profiles smoke and patroni pass on a fresh lab-patroni, as the README shows.
. tests/support/lab.sh "$1" "t-profiles-$$"
. tests/support/patroni.sh

lab_up -t topologies/lab-patroni.yaml
for profile in smoke patroni; do
    run_expecting 0 "$profile" "$profile"
    sed 's/^/table: /' "$work/out"
done
