# SPDX-License-Identifier: MIT
# shellcheck shell=sh
# usage: probe_storage.sh DATA_DIRECTORY [PROTECTED_PATH...]
# Prints the file systems of the data directory and of pg_wal, the disks below them, and the file
# systems of paths that no fault may affect. Run by probe.c, which defines `record`.

column() { df --output="$1" "$2" | tail -n 1; }

# Btrfs gives each subvolume a device number of its own, so the source identifies it better.
file_system() { # PATH
    if [ "$(column fstype "$1")" = btrfs ]; then column source "$1"; else stat -L -c %d "$1"; fi
}

attribute() { # DEVICE FILE...: the first that exists, without padding
    device=$1
    shift
    for file; do
        [ -r "$device/device/$file" ] || continue
        read -r value <"$device/device/$file" || true
        printf '%s\n' "$value"
        return
    done
}

# Follows partitions, RAID and device-mapper devices down to the disks.
disks() ( # VOLUME DIRECTORY_IN_SYS
    device=$(readlink -e "$2") || return 0
    [ ! -e "$device/partition" ] || device=${device%/*}
    set -- "$1" "$device"/slaves/*
    volume=$1
    shift
    if [ ! -e "$1" ]; then
        record disk "$volume" "${device##*/}" "$(attribute "$device" model)" \
            "$(attribute "$device" firmware_rev rev)"
        return 0
    fi
    for below; do disks "$volume" "$below"; done
)

volume() { # NAME PATH
    path=$(readlink -e "$2") || return 0
    source=$(column source "$path")
    record volume "$1" "$(column target "$path")" "$(column fstype "$path")" "$(file_system "$path")"
    case $path/ in # a named volume of Docker or Podman, wherever the engine has its storage
    */volumes/*/_data/*) record protected "${path%/*/_data*}" "$(file_system "${path%/*/_data*}")" ;;
    esac
    number=$(stat -c %d "$path")
    block=/sys/dev/block/$((number >> 8 & 0xfff)):$((number & 0xff | number >> 12 & 0xfff00))
    [ -e "$block" ] || [ ! -b "$source" ] || block=/sys/class/block/$(basename "$(readlink -f "$source")")
    disks "$1" "$block"
}

volume data "$1"
container=$(container_of "$1")
if [ -z "$container" ]; then
    volume wal "$1/pg_wal"
elif wal=$(container_host_path "$container" "$(container_inner_path "$container" "$1")/pg_wal"); then
    volume wal "$wal"
fi
shift
for protected; do
    existing=$protected
    until [ -e "$existing" ]; do existing=$(dirname "$existing"); done
    record protected "$protected" "$(file_system "$existing")"
done
