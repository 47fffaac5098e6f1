#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 90 s
# In a minimal Debian root, scripts/install-packages starts and enables no service, not even that of a
# dependency, and leaves the host's own services and policy as they are.
. tests/support/lab.sh "$1" unused
. tests/support/bare_host.sh

host_up
cp scripts/install-packages "$host/root"
policy=$host/usr/sbin/policy-rc.d
enabled() { in_host find /etc -type l \( -path '/etc/systemd/*' -o -path '/etc/rc?.d/S*' \) | sort; }

# Only the download has a network. A service that starts is seen, and ends with the namespaces.
install_offline() { # PACKAGE...
    local before
    before=$(enabled)
    expect 0 in_host apt-get install -y --download-only --no-install-recommends "$@"
    expect 0 in_host PACKAGES="$*" RUNLEVEL=2 unshare --net --pid --fork --mount-proc \
        sh -ec '/root/install-packages; exec cat /proc/[0-9]*/comm >/root/running'
    [ "$(<"$host/root/running")" = cat ] || fail "running: $(<"$host/root/running")"
    diff <(echo "$before") <(enabled) || fail "the enabled services have changed"
}

echo 'Acquire::Retries "0";' >"$host/etc/apt/apt.conf.d/offline"
expect 0 in_host apt-get install -y --no-install-recommends cron
printf '#!/bin/sh\nexit 0\n' | tee "$work/policy" >"$policy"
install_offline openssh-server uuid-runtime logrotate
says 'disabled: logrotate.timer .*ssh .*uuidd.socket'
cmp "$work/policy" "$policy" || fail "the host's policy is not back"

# The host has a unit of its own under the name of a package's.
printf '[Service]\nExecStart=/bin/true\n[Install]\nWantedBy=multi-user.target\n' >"$host/etc/systemd/system/pgbouncer.service"
in_host ln -s /etc/systemd/system/pgbouncer.service /etc/systemd/system/multi-user.target.wants
rm "$policy"
install_offline systemd pgbouncer
says 'disabled: .*postgresql'

expect 1 in_host PACKAGES=ordeal-no-such-package /root/install-packages
[ ! -e "$policy" ] || fail "a policy is left"
