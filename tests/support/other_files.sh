# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154,SC2016
# For lab tests of node.erase, sourced after lab.sh: files on the members' data volumes that no rebuild brings back.

# A stopped cluster, an old archive and a user's files, some of them inside the data directory.
plant_files() { # NODE...
    local node
    for node; do
        on "$node" sh -ec 'cd "$0/.."; mkdir -p ../old/wal_005 ../home; own="$0/key-of-$2 $0/scripts"
            setpriv --reuid postgres --regid postgres --init-groups "$1/initdb" -N -A trust -D reports >/dev/null
            mkdir "$0/scripts"; for file in ../old/wal_005/000000010000000000000001.lz4 ../home/notes "$0/key-of-$2" "$0/scripts/$2"
            do head -c 999 /dev/urandom >"$file"; done
            chown -R 1234:4321 ../home; chmod 2710 ../home; chgrp -R postgres $own; chmod 640 "$0/key-of-$2"; chown postgres "$0/scripts"
            sync -f .' "$pg_data" "$pg_bin" "$node"
        list_files "$node" >"$work/files-of-$node"
    done
}

# After any failover, Patroni's pg_rewind replaces the files in the data directory with those of the new primary.
keep_only_outer_files() { # NODE...
    local node
    outer_only=yes
    for node; do
        on "$node" rm -r "$pg_data/key-of-$node" "$pg_data/scripts"
        list_files "$node" >"$work/files-of-$node"
    done
}

list_files() { # NODE
    local inner=("$pg_data/key-of-$1" "$pg_data/scripts/$1")
    [ -z "${outer_only-}" ] || inner=()
    on "$1" sh -c 'cd "$0/.." && { find "$@" -printf "%p %y %U %G %m\n"; find "$@" -type f -exec cksum {} +; } | sort' \
        "$pg_data" reports ../old ../home "${inner[@]}"
}

has_files() { list_files "$1" | diff "$work/files-of-$1" - && ! on "$1" sh -c 'ls -d "$0"/../../ordeal-aside.*' "$pg_data" 2>/dev/null; }

files_are_back() { # NODE...
    local node
    for node; do has_files "$node" || fail "$node lacks some of its files"; done
}
