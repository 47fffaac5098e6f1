#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 380 s
# limit: 3000 s
# From init to a certificate with its archive part, under Podman and without any edit. The profile
# has three scenarios of `standard`: a restore, an isolation and an OOM kill.
. tests/support/containers.sh "$1" spilo
. tests/support/certificate.sh
certificate=$root/runner/certificate

deploy_with_archive
says '^Not checked: failover-slow, zone-loss \(' # and nothing else; init sees neither the HAProxy of app-01 nor zones
shorten_profile standard 'archive-and-primary-kill, primary-isolated, primary-oom'
expect 0 site certify --profile short.yaml -o certificate --without swap,multixact,connection-storm
sed 's/^/table: /' "$work/out"
states 'c["verdict"] == "PASS" and c["archiver"].startswith("wal-g ")'
states 'not {"archive", "oom", "node-kill"} & {gap["name"] for gap in c["not_tested"]}'
states 's["archive-and-primary-kill"]["rpo"]["transactions"] == 0'
states '{n["memory_limit_bytes"] for n in s["primary-oom"]["conditions"]["servers"]} == {1 << 30}'
expect 0 site verify certificate --ca site/pki/ca.crt
says 'the cluster is unchanged'
# Podman's conmon records an OOM kill in its working directory, and so confirms that there was one.
markers=("$root"/pg-*/changes/oom)
host=${markers[0]#"$root/"}
expect 0 staging on "${host%%/*}" rm /oom
leaves_nothing
