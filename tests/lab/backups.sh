#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 15 s
# A lab that makes base backups on a schedule keeps as many as it was told to.
. tests/support/lab.sh "$1" "t-backups-$$"
. tests/support/archive.sh
sed "s#TOOL#wal-g#; s#PROGRAM }#$PWD/tests/doubles/wal-g, backups: { every: 1s, keep: 2 } }#" "$work/lab.yaml" >"$work/now.yaml"
lab_up -t "$work/now.yaml"
backups() { find "$labs/$lab/archive/basebackups_005" -name '*_backup_stop_sentinel.json' -printf '%f\n' | sort; }
first=$(backups | head -n 1)
moved_on() { [ "$(backups | wc -l)" -ge 2 ] && ! backups | grep -qx "$first"; }
until_ok 30 moved_on
[ "$(backups | wc -l)" -le 3 ] || fail "more than two are kept, and one that was just made: $(backups)"
