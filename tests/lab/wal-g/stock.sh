#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 50 s
# limit: 3600 s
# With PostgreSQL's default settings and the real WAL-G, the reported RPO is that of a restore by hand.
# The soak adds a failover, and `disaster`, which fails with these settings and names the cause.
#
# usage: tests/lab/wal-g/stock.sh BUILD [CASE...]
. tests/support/lab.sh "$1" "t-stock-$$"
. tests/support/wal_g.sh
topology=$labs/$lab/topology.yaml

case_disaster() {
    expect 1 "$ordeal" run disaster -t "$topology" -o "$work/disaster"
    says '^FAIL .*archive_timeout is off'
}

# No archive_timeout completes the segments that the checks wait for.
case_failover() { expect 0 "$ordeal" run archive-and-primary-kill -t "$topology" -o "$work/failover"; }

restore_by_hand() { # prints how many of the workload's transactions the archive has
    # shellcheck disable=SC2016
    on c1 setpriv --reuid postgres --regid postgres --init-groups --reset-env sh -ec '
        cd /var/tmp; PATH=$PATH:$2
        $1 backup-fetch /var/tmp/hand LATEST
        chmod 700 hand; touch hand/recovery.signal; : >hand/postgresql.auto.conf
        echo "local all all trust" >hand/pg_hba.conf
        printf "restore_command = \047%s wal-fetch %%f %%p\047\nhot_standby = off\n" "$1" >hand/postgresql.conf
        pg_ctl -s -D hand -l hand/log -o "-k /var/tmp -h 127.0.0.1" start
        until pg_isready -q -h /var/tmp; do pg_ctl -D hand status >/dev/null; sleep 0.2; done
        psql -XAt -h /var/tmp -U ordeal_admin ordeal -c "SELECT count(DISTINCT (client, seq)) FROM ordeal.journal WHERE client <= 8"
        pg_ctl -s -D hand stop; rm -r hand' sh "$walg --config $config" "$pg_bin"
}

# The load fills a segment. The checks `archive` and `integrity` would switch the next one afterward.
case_rpo() {
    sed 's/rows: 2/rows: 20/; s/^  integrity:/  restore:/' scenarios/baseline.yaml >"$work/rpo.yaml"
    sed -i 's/^baseline:.*/baseline: { for: 15s }/' "$work/rpo.yaml"
    expect 0 "$ordeal" run "$work/rpo.yaml" -t "$topology" -o "$work/rpo"
    says "restored $(restore_by_hand) of [0-9]+ acknowledged commits.* were not archived yet; archive_timeout is off"
    says 'restored [1-9]'
    echo "table: $(unwrapped "$work/out" | grep -o 'restored [0-9]* of.* yet')"
}

lab_up -t topologies/lab-stock.yaml
run_cases rpo + failover disaster -- "${@:2}"
