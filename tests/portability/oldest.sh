#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 100 s
# limit: 1800 s
# With libraries no newer than those of Ubuntu 22.04 and RHEL 9, everything builds without a
# warning, and the tests of what uses these libraries pass, as does the main job.
. tests/portability/common "$1"
command -v micromamba >/dev/null || skip "micromamba is not installed"
[ "$(uname -m)" = x86_64 ] || skip "the old libraries are for x86-64"

build_for oldest
for program in "$work"/usr/lib/ordeal/ordeal*; do
    "$(readelf -l "$program" | sed -n 's/.*interpreter: \(.*\)]/\1/p')" --list "$program" |
        grep ' => ' | grep -v ' => /var/cache/ordeal/' && fail "$program uses libraries of this host"
done
for test in "${format_tests[@]}" "${library_tests[@]}"; do "build-oldest/$test"; done
for test in topologies/archive/s3 topologies/power/redfish agents/http/http; do "tests/unit/$test.sh" build-oldest; done
same_results "$work/usr/bin/ordeal"

ordeal=$work/usr/bin/ordeal
lab_up
expect 0 "$ordeal" run primary-kill -t "$labs/$lab/topology.yaml" -o "$work/run"
