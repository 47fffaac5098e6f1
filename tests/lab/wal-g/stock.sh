#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 50 s
# limit: 3600 s
# With PostgreSQL's default settings and the real WAL-G, the reported RPO is that of a restore by hand.
# EXTENT=full: of the profiles `standard` and `archive`, only `disaster` fails.
#
# usage: tests/lab/wal-g/stock.sh BUILD [CASE...]
. tests/support/lab.sh "$1" "t-stock-$$"
. tests/support/wal_g.sh
topology=$labs/$lab/topology.yaml

profile() { # EXIT-CODE NAME
    expect "$1" "$ordeal" run "$2" -t "$topology" -o "${KEEP-$work}/$2"
    sed -n '/^$/q; s/^/table: /p' "$work/out"
}

standard() { profile 0 standard; }

archive() {
    profile 1 archive
    [ "$(grep -cE '^(archive|backup)[a-z-]* +pass ' "$work/out")" = 6 ] || fail "another scenario did not pass"
    says 'disaster +fail .*archive_timeout is off'
}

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
rpo() {
    sed 's/rows: 2/rows: 20/; s/^  integrity:/  restore:/' scenarios/baseline.yaml >"$work/rpo.yaml"
    sed -i 's/^baseline:.*/baseline: { for: 15s }/' "$work/rpo.yaml"
    expect 0 "$ordeal" run "$work/rpo.yaml" -t "$topology" -o "$work/rpo"
    says "restored $(restore_by_hand) of [0-9]+ acknowledged commits.* were not archived yet; archive_timeout is off"
    says 'restored [1-9]'
    echo "table: $(unwrapped "$work/out" | grep -o 'restored [0-9]* of.* yet')"
}

lab_up -t topologies/lab-stock.yaml
cases=(rpo)
! in_full || cases+=(standard archive)
[ $# -le 1 ] || cases=("${@:2}")
for case in "${cases[@]}"; do "$case"; done
