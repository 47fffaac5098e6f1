#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 140 s
# A container under Podman is restarted during a memory limit, and then ordeal is killed. Nothing
# remains of the fault. docker.sh restarts a container during a partition.
. tests/support/containers.sh "$1" spilo

has_limit() { [ "$(inside pg-02 cat /sys/fs/cgroup/memory/memory.limit_in_bytes)" = $(($1 << 20)) ]; } # MIB

deploy_shape spilo
hold memory.limit --target pg-02 --with memory=400MiB
has_limit 400 || fail "the container does not have the fault's limit"
restart_container pg-02
kill_holder
until_ok 60 no_fault
has_limit 1024 || fail "the container does not have its own limit"
staging healthy

# A restart keeps Ordeal's pg_hba rules.
expect 0 inside pg-02 grep ordeal_replication pgdata/pgroot/data/pg_hba.conf
expect 0 site status
says 'the cluster is healthy'
expect 0 site recover
leaves_nothing
