#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 25 s
# A clean restart whose shutdown waits for a slow archive_command names that, and no other setting.
. tests/support/loopback_cluster.sh "$@"

restart() {
    on_node db1 "${as_postgres[@]}" "$bin/pg_ctl" -sw -D "$work/node/data" stop
    start_server db1 127.0.0.11
}

"$bin/psql" -qX -h db2.test -U postgres -c "ALTER SYSTEM SET wal_retrieve_retry_interval = '100ms'" \
    -c 'SELECT pg_reload_conf()' >/dev/null
sql 'ALTER SYSTEM SET archive_mode = on' "ALTER SYSTEM SET archive_command = 'test ! -e /tmp/slow || sleep 8'"
restart
sql 'CREATE TABLE standby_is_back ()'

cat >scenario.yaml <<YAML
schema: ordeal/scenario-1
title: Restart
workload: { kind: ledger, clients: 2, rate: 20/s }
baseline: { for: 2s }
method:
  - { action: restart, expect: { failover: any } }
recovery: { timeout: 1m, settle: 1s }
checks: { failover-time: { max: 1s } }
YAML
{
    until [ -e slow ]; do sleep 0.1; done
    restart
    rm slow
} &
ordeal_gives 1 '(db1 waited for the archiver before it shut down) with archive_command' \
    run scenario.yaml -t topology.yaml -o run --own-archive --watch-for 0s \
    --action 'restart=touch /tmp/slow; while [ -e /tmp/slow ]; do sleep 0.1; done'
if grep shared_buffers out; then exit 1; fi
