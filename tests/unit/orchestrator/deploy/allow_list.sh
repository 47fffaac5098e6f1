#!/bin/bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 50 s
# The list that deploy writes is enough for a run with each archiver. For an entry that is missing,
# deploy, doctor and run print the same lines, and those lines are the remedy.
# The hosts are mount and PID namespaces: a server, a client and a power node.
# shellcheck disable=SC2317 # cases are called through check
double=$(realpath tests/doubles/wal-g)
# shellcheck source=tests/support/sshd.sh
. "$(dirname "$0")/../../../support/sshd.sh"
bin=$(pg_config --bindir)
policy=/var/lib/ordeal/policy.yaml
cp "$build"/ordeal{,d,-*} "$double" bin
chmod 755 . bin
"$support/hide-neighbors" "$support"
unset TMPDIR

start_host() { # NUMBER
    mkdir "etc$1" "overlay$1"
    # shellcheck disable=SC2016 # expanded in the namespace
    unshare --mount --pid --fork --mount-proc sh -ec 'mount -t overlay -o "lowerdir=/etc,upperdir=$PWD/etc$0,workdir=$PWD/overlay$0" none /etc
        mount -t tmpfs -o mode=755 none /opt; mount -t tmpfs -o mode=755 none /var/lib
        exec /usr/sbin/sshd -D -f /dev/null -o "ListenAddress 127.0.0.$0" -o PidFile=none -o StrictModes=no \
            -o "AuthorizedKeysFile=$PWD/authorized" -o UsePAM=no -h "$PWD/host_ed25519"' "$1" &
    local parent=$!
    echo "127.0.0.$1 $(<host_ed25519.pub)" >>"$HOME/.ssh/known_hosts"
    until ss -Hltn | grep -qF " 127.0.0.$1:22 "; do sleep 0.01; done
    hosts[$1]=$(pgrep -P $parent)
}
on() { nsenter -t "${hosts[$1]}" -m -p "${@:2}"; }
as_postgres() { on 11 setpriv --reuid postgres --regid postgres --init-groups "$@"; }
ordeal() { bin/ordeal "$@" -t topology.yaml; }
for number in 11 12 13; do start_host $number; done

install -d -o postgres pg pg/wal-g pg/pgbackrest
printf 'WALG_FILE_PREFIX: %s\nPGHOST: /tmp\nPGPORT: 5432\nPGUSER: postgres\n' $work/pg/wal-g >wal-g.conf
printf '%s\n' '[global]' "repo1-path=$work/pg/pgbackrest" start-fast=y log-level-file=off compress-type=lz4 \
    '[main]' "pg1-path=$work/pg/data" pg1-socket-path=/tmp >pgbackrest.conf
as_postgres "$bin/initdb" -N -k -A trust -D $work/pg/data >/dev/null
printf '%s\n' 'local all,replication all trust' 'host all all 127.0.0.0/8 scram-sha-256' >pg/data/pg_hba.conf
printf '%s\n' "listen_addresses = '127.0.0.11'" "unix_socket_directories = '/tmp'" 'archive_mode = on' \
    >>pg/data/postgresql.conf
as_postgres "$bin/pg_ctl" -sw -D $work/pg/data -l $work/pg/log start

archive_with() { # TOOL PROGRAM ARGUMENTS_OF_ARCHIVE_COMMAND
    as_postgres "$bin/psql" -qX -h /tmp -c "ALTER SYSTEM SET archive_command = '$2 $3 %p'" \
        -c 'SELECT pg_reload_conf()' >/dev/null
    cat >topology.yaml <<END
schema: ordeal/topology-1
name: listed
promise: { durability: local }
ha: { manager: observe }
ssh: { user: deploy }
control: { ca: pki/ca.crt, certificate: pki/orchestrator.crt, key: pki/orchestrator.key }
database:
  version: $(<pg/data/PG_VERSION)
  data: $work/pg/data
  bin: $bin
  superuser: { user: ordeal_admin, password-file: /etc/ordeal/admin.pass }
  workload: { user: ordeal_load, password-file: /etc/ordeal/load.pass, database: ordeal }
archive: { tool: $1, program: $2, config: $work/$1.conf, files: $work/pg/$1 }
power: { "off": [/bin/echo, $power_password, "{node}"], "on": [/bin/echo, "{node}"] }
nodes:
  - { name: db, address: 127.0.0.11, roles: [database] }
  - { name: app, address: 127.0.0.12, roles: [client] }
  - { name: bmc, address: 127.0.0.13, roles: [power] }
END
}

cat >scenario.yaml <<END
schema: ordeal/scenario-1
title: Archive and restore
workload: { kind: ledger, clients: 2, rate: 50/s }
baseline: { for: 1s }
method: [{ fault: process.freeze, target: db, with: { process: checkpointer }, for: 2s }]
recovery: { settle: 0s }
checks: { durability: {}, archive: {}, restore: { at: method } }
END

same_lines() { diff <(grep '^  - ' advice) <(grep '^  - ' printed); }
lacks() { [ -e "$2" ] && ! grep -rq "$@"; }
lines_of() { awk -v node="$1:" '/^[^ ]/ { here = $0 == node } here && /^  - /' advice; }

power_password=first-secret
archive_with wal-g $work/bin/wal-g "--config $work/wal-g.conf wal-push"
check 'the plan has the list' exits_with 4 '- power-node: "db"*nothing was changed' ordeal deploy
check 'deploy' exits_with 0 'bmc: ready*Next: *ordeal doctor -t ' ordeal deploy --yes
check 'a power node is no target' on 13 grep -qx 'target: no' $policy
check 'only root reads the policy' test "$(on 13 stat -c %a $policy)" = 600
check 'doctor' exits_with 0 'wal-g lists no base backup*archive_timeout is off' ordeal doctor
cp out printed
check 'doctor finds a list' lacks no-allow-list printed
check 'a run with WAL-G' exits_with 0 '' ordeal run scenario.yaml -o wal-g
as_postgres "$bin/psql" -qX -h /tmp -c "ALTER SYSTEM SET archive_timeout = '30min'" -c 'SELECT pg_reload_conf()' >/dev/null
check 'doctor states the RPO' exits_with 0 'allows an RPO of 30m*Next: *ordeal run smoke -t ' ordeal doctor
cp out printed
check 'and finds the archive in order' lacks 'backup]\|backup-list\|archiver]\|archive-timeout' printed
archive_with wal-g $work/bin/wal-g '--version; false'
as_postgres "$bin/psql" -qX -h /tmp -c "SELECT pg_create_restore_point('p'), pg_switch_wal()" >/dev/null
has_failed() { [ "$(as_postgres "$bin/psql" -AtX -h /tmp -c 'SELECT failed_count > 0 FROM pg_stat_archiver')" = t ]; }
for _ in {1..200}; do if has_failed; then break; else sleep 0.05; fi; done
check 'doctor finds a failing archiver' exits_with 0 'archiver fails on 0000*"archive_rpo_ms": 1800000' ordeal doctor --json

power_password=second-secret
pgbackrest=(/usr/bin/pgbackrest "--config=$work/pgbackrest.conf" --stanza=main)
as_postgres "${pgbackrest[@]}" stanza-create >/dev/null
archive_with pgbackrest "${pgbackrest[0]}" "${pgbackrest[*]:1} archive-push"
for number in 11 12 13; do on $number sed -i '1i# Reviewed.' $policy; done
on 11 cat $policy >before
check 'a later deploy' exits_with 0 'db: deployed, but not ready' ordeal deploy --yes
cp out advice
check '--yes extends no edited list' cmp before <(on 11 cat $policy)
check 'doctor names the lines' exits_with 4 'not-listed*Next: *ordeal doctor -t ' ordeal doctor
cp out printed
check 'the same as deploy' same_lines
check 'a run is refused' exits_with 4 'does not list' ordeal run scenario.yaml -o refused
cp out printed
check 'with the same lines' same_lines
check 'no argument is in the run directory' lacks second-secret refused

# Like a list of 1.1, these allow no listing of WAL.
lines_of db | grep -v repo-ls | on 11 tee -a $policy >/dev/null
lines_of app | grep -v repo-ls | on 12 tee -a $policy >/dev/null
lines_of bmc | on 13 tee -a $policy >/dev/null
check 'a run with pgBackRest, after the lines are added' exits_with 0 '' ordeal run scenario.yaml -o pgbackrest
check 'the run has read the directory' lacks archive-origin pgbackrest
check 'deploy still names the listings' exits_with 0 'To check which cluster wrote*repo-ls' ordeal deploy --yes

on 12 sh -c "sed '/^allow:/,\$d' $policy >/tmp/policy && cat /tmp/policy >$policy"
on 13 rm $policy
check 'doctor says what no list means' exits_with 0 "on app, bmc: the orchestrator's key is root" ordeal doctor
check 'deploy prints a whole list' exits_with 0 "app:*key is root here*allow:*bmc:*key is root" ordeal deploy --yes
check 'and gives a deployed power node no policy' on 13 test ! -e $policy
check 'undeploy' exits_with 0 '' ordeal undeploy --yes
finish
