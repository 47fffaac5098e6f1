# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154
# The emulated machine of staging.sh, which sources this. It is a Debian host as the packages leave
# it: kernel, systemd, and the unit of Patroni. Only Patroni's program is that of the other members.
machine=pg-03
machine_packages=(systemd-sysv udev dbus linux-image-cloud-amd64 openssh-server sudo postgresql patroni lvm2
    nftables iproute2 procps e2fsprogs systemd-oomd)
machine_files=$root/$machine

is_machine() { [ "$1" = "$machine" ] && [ "$(cat "$root/options/MACHINE" 2>/dev/null)" = yes ]; }

make_drive() { # NAME SIZE COMMAND...
    truncate -s "$2" "$machine_files/$1.img"
    "${@:3}" "$machine_files/$1.img" >/dev/null
    echo "UUID=$(blkid -p -o value -s UUID "$machine_files/$1.img")"
}

add_machine_files() {
    put "$machine" /etc/fstab <<FSTAB
/dev/vda / ext4 defaults 0 0
$(make_drive data 4G mkfs.ext4 -q -E "root_owner=$(in_root "$machine" id -u postgres):$(in_root "$machine" id -g postgres)") $home ext4 noinit_itable 0 0
$(make_drive swap 1G mkswap -q) none swap sw 0 0
FSTAB
    printf '[Match]\nName=eth0\n[Network]\nAddress=%s/24\nLinkLocalAddressing=no\n' "$(address_of "$machine")" |
        put "$machine" /etc/systemd/network/eth0.network
    put "$machine" /root/.ssh/authorized_keys 600 <"$root/runner/.ssh/id_ed25519.pub"
    tr -d - </proc/sys/kernel/random/uuid | put "$machine" /etc/machine-id
    among_hosts cp -a "$venv" "$machine_files/root/opt/patroni"
    sed '1c#!/opt/patroni/bin/python3' "$venv/bin/patroni" | put "$machine" /usr/bin/patroni 755
    patroni_yml "$machine" | put "$machine" /etc/patroni/config.yml 600
    in_root "$machine" chown -R postgres: /etc/patroni
    in_root "$machine" rm -rf /etc/postgresql/$pg_version "$home/$pg_version" # as pg_dropcluster would
    in_root "$machine" chown root: "$home"
    in_root "$machine" systemctl -q enable systemd-networkd.service patroni.service
    in_root "$machine" systemctl -q disable systemd-oomd.service systemd-oomd.socket
    in_root "$machine" systemctl -q mask apt-daily.timer apt-daily-upgrade.timer dpkg-db-backup.timer fstrim.timer \
        e2scrub_reap.service
}

make_machine() {
    local image
    image=$("$here/bare-root" "${machine_packages[@]}")
    mount_root "$machine" "$image"
    add_logins "$machine"
    add_machine_files
    truncate -s 6G "$machine_files/root.img"
    among_hosts mkfs.ext4 -q -E lazy_itable_init=0 -d "$machine_files/root" "$machine_files/root.img"
    ln -s "$image"/boot/vmlinuz-* "$machine_files/kernel"
    ln -s "$image"/boot/initrd.img-* "$machine_files/initrd"
    do_firmware 0 data swap
    in_switch ip tuntap add tap0 mode tap
    in_switch ip link set tap0 master br0 up
    mkdir -p "$root/bmc"
    mkfifo "$root/bmc"/{request,reply}
    setsid "$0" "$root" bmc </dev/null >>"$machine_files/log" 2>&1 &
    echo $! >"$machine_files/holder"
}

do_firmware() { echo "$*" >"$machine_files/firmware"; } # SECONDS DRIVE DRIVE

# Boots whenever the machine resets itself. Its drives are named in the order in which they are given.
do_emulate() {
    local seconds drives drive options
    while read -r seconds drives <"$machine_files/firmware"; do
        sleep "$seconds"
        options=()
        for drive in $drives; do
            options+=(-drive "file=$machine_files/$drive.img,format=raw,if=none,id=$drive,cache=unsafe"
                -device "nvme,drive=$drive,serial=$drive")
        done
        in_switch qemu-system-x86_64 -accel tcg -m 2048 -smp 1 -nodefaults -display none -no-reboot \
            -chardev "file,id=console,path=$machine_files/console.log,append=on" -serial chardev:console \
            -drive "file=$machine_files/root.img,format=raw,if=virtio,cache=unsafe" "${options[@]}" \
            -netdev tap,id=net,ifname=tap0,script=no,downscript=no -device virtio-net-pci,netdev=net,romfile= \
            -device virtio-rng-pci -kernel "$machine_files/kernel" -initrd "$machine_files/initrd" \
            -append 'console=ttyS0 quiet root=/dev/vda rw net.ifnames=0 noresume mitigations=off'
    done
}

machine_is_on() { [ -s "$machine_files/emulator" ] && kill -0 -- "-$(cat "$machine_files/emulator")" 2>/dev/null; }
machine_is_off() { ! machine_is_on; }

machine_on() {
    machine_is_on && return
    setsid "$0" "$root" emulate </dev/null >>"$machine_files/log" 2>&1 &
    echo $! >"$machine_files/emulator"
    wait_for "the power of $machine" machine_is_on
}

# What the machine had not written to its drives is lost.
machine_off() {
    machine_is_on || return 0
    kill -KILL -- "-$(cat "$machine_files/emulator")"
    wait_for "the end of $machine" machine_is_off
    rm "$machine_files/emulator"
}

# The power switch, which the command /usr/local/bin/power on app-01 reaches through two pipes.
do_bmc() {
    local word
    while :; do
        read -r word <"$root/bmc/request" || continue
        if [ "$word" = on ]; then machine_on; else machine_off; fi
        echo "$word" >"$root/bmc/reply"
    done
}

add_power_command() { # HOST
    mkdir -p "$root/bmc"
    among_hosts mount --mkdir --bind "$root/bmc" "$root/$1/root/srv/bmc"
    put "$1" /usr/local/bin/power 755 <<SCRIPT
#!/bin/sh
[ "\$2" = $machine ] || { echo "\$2 has no power switch" >&2; exit 1; }
exec flock /srv/bmc sh -c 'echo "\$1" >/srv/bmc/request; read -r word </srv/bmc/reply' sh "\$1"
SCRIPT
}

on_machine() { # COMMAND...
    in_switch ssh -F none -i "$root/runner/.ssh/id_ed25519" -o "UserKnownHostsFile=$root/runner/.ssh/known_hosts" \
        -o BatchMode=yes -o ConnectTimeout=30 -o KexAlgorithms=curve25519-sha256 "root@$(address_of "$machine")" \
        "cd /; $(printf '%q ' "$@")"
}

machine_snapshot() {
    # shellcheck disable=SC2016
    on_machine sh -c 'find /etc /opt /usr/local /var/lib /var/log /var/tmp /tmp /run /dev/shm /sys/fs/cgroup -iname "*ordeal*"
        find /etc /run/systemd/system /run/systemd/system.control -type f -exec md5sum {} + 2>/dev/null
        ps -e -o comm= | grep ordeal; nft list tables; dmsetup ls
        systemctl list-units --plain --no-legend --state=failed' | sort
    database_state "$machine"
}
