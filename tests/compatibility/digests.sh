#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 40 s
# Release 1.4 stored digests without a key. Its runs and certificates are still compared and resumed.
released=${RELEASE_CACHE:-/var/cache/ordeal/releases}/d7835ebb/build/ordeal
git cat-file -e d7835ebb 2>/dev/null || { echo "not run: this clone does not have the commit d7835ebb" && exit 0; }
[ -x "$released" ] || tests/support/prebuild "$1" d7835ebb || exit
agents=${released%/*}
. tests/support/planted.sh "$@"

plant_misspelled
programs=$agents certify 2 'one pass'
programs=$agents kill_run killed sesame1
upgrade_agents
allow_load
ordeal_gives 3 '' recover killed -t topology.yaml
grep -q '"event":"run.end".*"clean":true' killed/journal.ndjson || fail "the nodes are not clean"

verify 2 'the cluster is unchanged'
certify 2 'one pass'
[ ! -e certificate/unfinished ] || fail "the finished run was repeated"
! grep -l "$(sha256sum <topology.yaml | cut -c1-16)" certificate/certificate.* || fail "a digest has no key"
verify 2 'the cluster is unchanged'
sed -i s/sesame-load/sesame-other/ topology.yaml
verify 2 'CHANGED since it was tested: load:'
certify 4 'the topology file has changed'
