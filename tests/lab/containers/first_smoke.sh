#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 350 s
# limit: 3600 s
# A new user of Spilo does only what init, deploy and doctor print. Then two scenarios of smoke pass
# at the first attempt, although a container was recreated since the last deploy.
. tests/support/containers.sh "$1" spilo

STAGING_SHAPE=spilo staging_up
init_site
unwrap
says 'app-01, which lacks /'
read -ra missing < <(sed -En 's/,//g; s/.*which lacks ([^;]+);.*/\1/p' "$work/out")
expect 0 site deploy --yes
run_doctor
says '^warning \[archive-list-only\].*remove list-only, and run `ordeal deploy'

copy_to_client "${missing[@]}"
staging runner sed -i '/^  list-only:/d' site/topology.yaml
expect 0 site undeploy --yes
expect 0 site deploy --yes
run_doctor
says '^Missing for some scenarios: restore-locale$'
says '^warning \[restore-locale\] on app-01: .*en_US.UTF-8'
expect 0 staging on app-01 sh -ec "$(printed_commands restore-locale)"
nothing_is_missing

recreate_container pg-02
run_doctor
says '^Missing for some scenarios: replication-login$'
says '^warning \[replication-login\] on pg-02: .*`ordeal deploy'
part_of_smoke_passes 'baseline, archive-and-primary-kill'
says '^archive-and-primary-kill +pass '
