#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 200 s
# Healthy forms of archive_command from public set-ups, on a server that writes WAL all the while. Each
# one archives, and six calls of doctor give the same answer and no finding.
command -v wal-g >/dev/null || { echo 'not run: wal-g is not installed'; exit 0; }
[ -z "${LOOPBACK_WORK-}" ] || install "$(command -v wal-g)" "$LOOPBACK_WORK/bin/wal-g"
sources=$PWD
. tests/support/loopback_cluster.sh "$@"
# shellcheck source=tests/support/archive_trial.sh
. "$sources/tests/support/archive_trial.sh"

install -d -o postgres "$shared"/{wal-g,env}
echo "WALG_FILE_PREFIX: $shared/wal-g" >wal-g.yaml
echo "$shared/wal-g" >"$shared/env/WALG_FILE_PREFIX"
wal_g="$programs/wal-g --config $work/wal-g.yaml"
script() { install /dev/stdin "$programs/$1"; }

sql 'CREATE TABLE written (at timestamptz)'
echo 'INSERT INTO written VALUES (now()) \watch 0.1' | ask db1 >/dev/null &

healthy() { # OUTCOME COMMAND
    archive_with "$2"
    really_archives
    for _ in 1 2 3 4 5 6; do
        ask db1 -c 'SELECT pg_switch_wal()' >/dev/null
        answers "$1 $1"
    done
    echo "table: $1: $2"
}

# github.com/vitabaks/postgresql_cluster, pull request 394, sets a plain call of either archiver.
healthy sound "$wal_g wal-push %p"
healthy sound "$pgbackrest archive-push %p"

# github.com/zalando/spilo, issue 1098: a limit for an upload that hangs.
healthy sound "/usr/bin/timeout 600 $wal_g wal-push %p"

# github.com/zalando/spilo, issue 819: the settings are in a directory. The script does what envdir does.
script envdir <<'END'
#!/bin/sh
for file in "$1"/*; do export "${file##*/}=$(cat "$file")"; done
shift
exec "$@"
END
healthy sound "$programs/envdir \"$shared/env\" $programs/wal-g wal-push \"%p\""

# PostgreSQL's manual, "Continuous Archiving and Point-in-Time Recovery": a script, a copy, and gzip.
script archive-wal <<END
#!/bin/bash
set -euo pipefail
$wal_g wal-push "\$1" 2>&1 | tee -a $work/node/archive.log
echo "\$(date) \$2" >>$work/node/archive.log
END
healthy sound "$programs/archive-wal \"%p\" \"%f\""
healthy unchecked "test ! -f $shared/files/%f && cp %p $shared/files/%f"
healthy unchecked "gzip -1 < %p > $shared/files/%f.gz"

# support.huaweicloud.com/intl/en-us/devg-910-dws/dws_04_0903.html: a copy that overwrites.
healthy unchecked "cp --remove-destination %p $shared/files/%f"

# docs.pgbarman.org/release/3.7.0/barman-wal-archive.1.html. The script takes the place of Barman.
script barman-wal-archive <<END
#!/bin/sh
for last; do :; done
exec cp "\$last" $shared/files/
END
healthy sound "$programs/barman-wal-archive -U barman backup.test main %p"

# postgrespro.com/docs/pg_probackup3/3.3/pbk-setting-up-continuous-wal-archiving: an archiver that Ordeal
# does not know, and that gets only the file's name. The script takes its place.
script pg_probackup3 <<END
#!/bin/sh
for last; do :; done
exec cp "pg_wal/\${last#*=}" $shared/files/
END
healthy unchecked "\"$programs/pg_probackup3\" archive-push -B \"$shared\" --instance=main --wal-file-name=%f"
