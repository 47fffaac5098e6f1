#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 210 s
# With asynchronous replication, the cluster of certify.sh fails for lost commits.
# It is a variant of tests/lab/certificate/asynchronous.sh.
. tests/support/containers.sh "$1" spilo
. tests/support/certificate.sh
certificate=$root/runner/certificate

is_asynchronous() { [ "$(staging sql "SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'async'")" = 2 ]; }

STAGING_SHAPE=spilo staging_up
expect 0 inside pg-01 patronictl -c postgres.yml edit-config --force -s synchronous_mode=false -s synchronous_mode_strict=false
until_ok 30 is_asynchronous
snapshot before
init_site
expect 0 site deploy --yes
profile standbys-cut-and-primary-kill
install -m 644 "$work/profile.yaml" "$root/runner"
expect 1 site certify -o certificate --profile profile.yaml
says 'lost [0-9]+ of [0-9]+ acknowledged commits'
states 'c["verdict"] == "FAIL" and c["scenarios"][0]["rpo"]["transactions"] > 0'
leaves_nothing
