#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 170 s
# limit: 1800 s
# The packages pass lintian, install into a bare Debian root, run the main job there, and go away.
. tests/support/lab.sh "$1" "t-deb-$$"
. tests/support/bare_host.sh

expect 0 tests/support/prebuild "$1" deb

host_up
cp build/ordeal_*.deb "$host/root/ordeal.deb"
cp build/ordeal-agent_*.deb "$host/root/agent.deb"

# The agent alone: complete, and neither enabled nor started.
expect 0 in_host apt-get install -y --no-install-recommends /root/agent.deb
expect 0 in_host ordeald --version
in_host sh -c 'ldd /usr/lib/ordeal/*' | grep 'not found' && fail "the agent lacks a library"
grep -q '/usr/lib/ordeal/ordeald' "$host/lib/systemd/system/ordeald.service" || fail "the unit has another program"
[ -z "$(find "$host/etc/systemd" -name ordeald.service)" ] || fail "the unit is enabled"
grep -E "deb-systemd-invoke +(re)?start|_dh_action=(re)?start" "$host/var/lib/dpkg/info/ordeal-agent.postinst" &&
    fail "the installation starts the agent"

# Without what it recommends, the orchestrator works and says what a lab lacks.
expect 0 in_host apt-get install -y --no-install-recommends /root/ordeal.deb
expect 0 in_host ordeal validate smoke
expect 4 in_host ordeal lab up --name "$lab"
says '/usr/lib/ordeal/setup/lab-setup deps'
expect 0 in_host apt-get purge -y ordeal ordeal-agent

expect 0 in_host apt-get install -y /root/ordeal.deb /root/agent.deb
main_job
expect 0 in_host apt-get purge -y ordeal ordeal-agent
[ -z "$(left_in_host etc usr var/lib)" ] || fail "left: $(left_in_host etc usr var/lib)"
