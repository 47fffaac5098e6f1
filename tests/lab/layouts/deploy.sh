#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 70 s
# deploy does not wait for a delayed standby, and says when Ordeal's roles will reach it.
. tests/support/staging.sh "$1"

delay() { # TIME
    staging on pg-03 python3 -c 'import sys, yaml
c = yaml.safe_load(open(sys.argv[1]))
c["tags"] = {"nofailover": True, "nosync": True}
c["postgresql"]["recovery_conf"] = {"recovery_min_apply_delay": sys.argv[2]}
yaml.safe_dump(c, open(sys.argv[1], "w"))' /etc/patroni/patroni.yml "$1"
    staging on pg-03 curl -fsS -X POST http://pg-03:8008/reload >/dev/null
    until_ok 60 shows "$1"
}
shows() { [ "$(staging on pg-03 runuser -u postgres -- psql -XAtc 'SHOW recovery_min_apply_delay')" = "$1" ]; }

staging_up
delay 1h
staging healthy
init_site

for _ in first again; do
    expect 0 site deploy --yes
    says "warning: pg-03 is a delayed standby and gets Ordeal's roles within 1h"
done
expect 4 site run baseline
says 'pg-03.*ordeal_admin'

delay 0
until_ok 30 site status
expect 0 site deploy --yes
! grep warning "$work/err" || fail "still a warning"
