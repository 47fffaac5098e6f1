#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 110 s
# A program that takes 4 s to start and reports nothing is back only when the new primary shows its commits.
. tests/support/lab.sh "$1" "t-silent-$$"

program='sleep 4; while psql -XAtqc "$0" >/dev/null; do sleep 0.1; done; exit 1'
run_with() { # EXIT_CODE NAME SQL
    cat >"$work/$2.yaml" <<END
schema: ordeal/scenario-1
title: A silent load
workload: { clients: 2, rate: 50/s, drain: 1s }
baseline: { for: 2s }
method: [{ fault: process.kill, target: { role: primary, process: everything }, expect: { writes: return } }]
recovery: { settle: 0s }
checks: { durability: {}, recovery: {} }
loads: [{ name: silent, database: shop, command: [/bin/sh, -c, '$program', '$3'] }]
END
    expect "$1" "$ordeal" run "$work/$2.yaml" -t "$topology" -o "$work/$2"
}

lab_up
topology=$labs/$lab/topology.yaml
sql n1 'CREATE DATABASE shop'
on n1 psql -XAtq -U ordeal_admin -d shop -c 'CREATE TABLE orders (id int); GRANT ALL ON orders TO ordeal_load'
on c1 sh -c 'cat >>/var/lib/ordeal/agent/policy.yaml' <<<"load-commands: [[/bin/sh, -c, '$program', '*']]"
rules() { # NODE METHOD: for the load's database
    on "$1" sed -i -e "1i host shop ordeal_load all $2" -e '/^host shop /d' "$(sql "$1" 'SHOW hba_file')"
    sql "$1" 'SELECT pg_reload_conf()' >/dev/null
}
for node in n1 n2 n3; do rules $node scram-sha-256; done

run_with 0 commits 'INSERT INTO orders VALUES (1)'
run_with 2 reads 'SELECT 1'
reason_is "$work/reads" 'load silent reported no transaction in 30 s, and no commit of it was seen; let it print'
for node in n1 n2 n3; do
    [ "$(sql $node 'SELECT pg_is_in_recovery()')" = f ] || rules $node reject
done
run_with 1 rejected 'INSERT INTO orders VALUES (1)'
reason_is "$work/rejected" 'load silent still did not work after 30 s: .*pg_hba.conf'
