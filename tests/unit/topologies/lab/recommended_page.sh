#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: unit
# The page that users copy from has the settings of the lab that passes the profile full.
set -euo pipefail
. tests/support/assertions.sh
page=$(sed -E 's/^ *//; s/ = /: /' docs/recommended.md)
sized='checkpoint_timeout|max_wal_size|wal_keep_size|max_slot_wal_keep_size'
settings=$(sed -nE '/^ha:/,/^nodes:/s/^(    |  net)([a-z_.0-9]+: .*)/\1\2/p' topologies/lab-recommended.yaml |
    sed 's/^ *//' | grep -vE '^(min_wal_size|shared_buffers|max_connections|log_checkpoints):')
[ "$(wc -l <<<"$settings")" -gt 20 ] || fail "the lab's settings were not found"

while read -r name value; do
    if [[ $name =~ ^($sized): ]]; then
        grep -q "^|.*\`${name%:}\`.*|[^|]* ${value}[, ][^|]*|$" <<<"$page" || fail "the table lacks $name $value"
    else
        grep -qxF "$name $value" <<<"$page" || fail "the page lacks $name $value"
    fi
done <<<"$settings"
