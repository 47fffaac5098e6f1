#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 190 s
# limit: 2400 s
# From init to undeploy, with a spare HAProxy, a long archive_timeout and WALG_PREFETCH_DIR.
. tests/support/staging.sh "$1"
. tests/support/shapes.sh

find_proxies() { if has_endpoint pg-02; then used=pg-02 spare=pg-03; else used=pg-03 spare=pg-02; fi; }

deploy_shape autobase
says '^0 errors, .* 0 not checked'
find_proxies
expect 0 site run proxy-restart --seed 1
says "process.kill on $used "
says 'kept pg-01 as primary'
find_proxies
sed "s/role: proxy/node: $spare/" scenarios/proxy-restart.yaml >"$root/runner/spare.yaml"
expect 2 site run spare.yaml
says 'no connection of the clients led through it'

if command -v wal-g >/dev/null; then
    expect 0 site run archive-hang
    says 'archive_timeout is 30m'
fi
leaves_nothing
