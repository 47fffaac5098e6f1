#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 1200 s
# limit: 3600 s
# alone: its hosts use both CPUs, and it judges times
# From Patroni's default settings to a PASS of the profile standard, with nothing but the change that doctor prints.
. tests/support/staging.sh "$1"
. tests/support/unarchived.sh
topology=$root/runner/site/topology.yaml
is_asynchronous() { [ -z "$(staging sql 'SHOW synchronous_standby_names')" ]; }
is_settled() { site doctor >"$work/out" 2>&1 && ! grep -E 'advises|Cannot be certified' "$work/out"; }

STAGING_SHAPE=unarchived staging_up
start_archiving
for key in ttl loop_wait retry_timeout synchronous_mode synchronous_mode_strict postgresql.use_pg_rewind; do
    defaults+=(--set "$key=null")
done
expect 0 patronictl edit-config "${defaults[@]}"
until_ok 30 is_asynchronous

# shellcheck disable=SC2119
init_site
expect 0 site deploy --yes
expect 0 site doctor
cat "$work/out"
says '^Cannot be certified: asynchronous replication'
sed -n '/^Ordeal advises/,/^# Set this in/{//!p}' "$work/out" >"$work/block"
durability=$(sed -n 's/^  durability: \([a-z-]*\) #.*/\1/p' "$work/out")
[ "$durability" = quorum ] || fail "the advised durability is $durability"

expect 0 staging on pg-02 runuser -u postgres -- sh -ec "$(<"$work/block")"
sed -i "s/^  durability: .*/  durability: $durability/" "$topology"
until_ok 60 is_settled

# The hosts have neither swap nor a limit on their memory.
expect 0 site certify -o certificate --without 'swap,oom=the hosts share the memory of one machine'
cat "$work/out"
says '^PASS with 2 waivers'
