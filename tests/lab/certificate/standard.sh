#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 330 s
# limit: 3000 s
# alone: it swaps, which other labs would take for their own lack of memory
# The profile `standard` gives a complete certificate on lab-archive, in at most 20 minutes.
# The archiver is WAL-G if it is installed, and otherwise pgBackRest.
#
# usage: tests/lab/certificate/standard.sh BUILD [MANAGER]
. tests/support/lab.sh "$1" "t-certify-$$"
. tests/support/certificate.sh

archiver=wal-g
command -v wal-g >/dev/null || archiver=pgbackrest

manager=${2-manual}
lab_up -t topologies/lab-archive.yaml --manager "$manager"
began=$SECONDS
certify 0
echo "table: $manager, $archiver: $((SECONDS - began)) s"
[ $((SECONDS - began)) -le 1200 ] || fail "$manager: more than 20 minutes"
[ "$(wc -l <"$work/out")" -le 40 ] || fail "the first page has more than 40 lines: $(cat "$work/out")"
states '{gap["name"] for gap in c["not_tested"] if gap["cause"] != "outside-profile"} == {"archive-rate"}'
states '[row["kind"] for row in c["failures"] if row["scenarios"]] == ["crash", "lost-node", "all-nodes"]'
states "c['archiver'].startswith('$archiver ')"
states 'all(one["rto"]["resumed"] and one["rpo"]["transactions"] == 0 for one in s.values() if one["verdict"] == "pass")'
! grep 'not judged' "$work/out" || fail "a row does not say when the service was back"
states 'c["nearly_idle"] and all(one["conditions"]["load"] == "nearly-idle" for one in s.values() if one["verdict"] == "pass")'
states 'all(n["data_bytes"] and n["cores"] for n in s["primary-oom"]["conditions"]["servers"])'
verify 0 -t "$topology"
says 'the cluster is unchanged'
! grep -rqF -e "$(on n1 sh -c 'awk 1 /var/lib/ordeal/secrets/*')" -e 'PRIVATE KEY' "$certificate" ||
    fail "the certificate's directory has a secret"
expect 0 "$ordeal" lab down --name "$lab"
expect 0 env PYTHONPATH=tests/support /usr/bin/python3 -B tests/reports/certificate_pages.py "$certificate"
