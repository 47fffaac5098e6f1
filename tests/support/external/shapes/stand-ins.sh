# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154
# The default cluster with a shared archive, which WAL-G fills through a wrapper, an environment file
# and envdir. Each program of the cluster is a stand-in that postgres can change: it appends
# "NAME USER_ID GROUP_IDS CGROUP" to ROOT/shared/calls, and then does the real program's work.

recorder() { # NAME
    # shellcheck disable=SC2016
    printf 'echo "%s $(id -u) $(id -G | tr " " ,) $(sed -n s/^0:://p /proc/self/cgroup)" >>/srv/shared/calls\n' "$1"
}

stand_in() { # HOST PATH COMMAND
    { echo '#!/bin/bash'; recorder "${2##*/}"; echo "$3"; } | put "$1" "$2" 755
    in_root "$1" chown postgres "$2"
}

# The real programs keep their names and their directory, by which Ordeal knows a postmaster.
wrap() { # HOST PATH
    in_root "$1" mv "$2" "$2 real"
    in_root "$1" ln -s "$2 real" "/opt/real/${2##*/}"
    stand_in "$1" "$2" "exec /opt/real/${2##*/} \"\$@\""
}

# shellcheck disable=SC2016
add_stand_ins() { # HOST
    local program
    install -d -o postgres "$root"/shared/{,archive}
    (umask 0 && : >>"$root/shared/calls")
    among_hosts mount --mkdir --bind "$root/shared" "$root/$1/root/srv/shared"
    in_root "$1" mkdir /opt/real
    put "$1" /usr/local/bin/wal-g 755 <"$(command -v wal-g)"
    for program in "$bin"/* /usr/local/bin/wal-g /usr/bin/{pgbackrest,etcd} /usr/sbin/{haproxy,pgbouncer}; do
        [ -L "$program" ] || wrap "$1" "$program"
    done
    stand_in "$1" /usr/local/bin/envdir 'for file in "$1"/*; do export "${file##*/}=$(<"$file")"; done; exec "${@:2}"'
    put "$1" /etc/wal-g/env/WALG_FILE_PREFIX <<</srv/shared/archive
    { recorder environment-file; echo 'export PGHOST=/var/run/postgresql'; } | put "$1" /etc/wal-g/environment
    printf '%s\n' '#!/bin/sh' '. /etc/wal-g/environment' 'exec envdir /etc/wal-g/env wal-g wal-push "$1"' |
        put "$1" /usr/local/bin/push-wal 755
}

# shellcheck disable=SC2016
add_shape() { # HOST
    add_stand_ins "$1"
    wrap "$1" /usr/local/bin/patronictl
    stand_in "$1" /usr/local/bin/python3-patroni \
        "PYTHONPATH=\$(echo /opt/patroni/lib/*/site-packages) exec -a \"\$0\" /opt/patroni/bin/python3 \"\$@\""
    in_root "$1" sed -i '1c#!/usr/local/bin/python3-patroni' /usr/local/bin/patroni
    in_root "$1" sed -i 's|shared_buffers: 32MB|&, archive_mode: "on", archive_command: /usr/local/bin/push-wal %p|' \
        /etc/patroni/patroni.yml
}

# The client restores the archive, so it needs the same programs.
make_client_root() {
    overlay_this_machine "$1"
    add_stand_ins "$1"
    in_root "$1" chown postgres: "$home"
    add_plain_init "$1" </dev/null
}
