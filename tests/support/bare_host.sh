# SPDX-License-Identifier: MIT
# A copy of a minimal Debian root as a host of its own, sourced after tests/support/lab.sh. It has
# its own mounts, and shares the kernel, the devices and the network, which apt needs.
host=$(mktemp -d -p /var/tmp)
holder=

in_host() { # COMMAND...: as root, in a directory that has nothing of Ordeal
    local http_proxy
    http_proxy=$(with_proxies printenv http_proxy) || true
    nsenter --target "$holder" --mount --uts env -i --chdir=/home DEBIAN_FRONTEND=noninteractive HOME=/root \
        PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \
        ${http_proxy:+"http_proxy=$http_proxy"} "$@"
}

host_down() {
    if [ -n "$holder" ]; then
        in_host ordeal lab down --name "$lab" >/dev/null 2>&1 || true
        kill "$holder" || true
        wait "$holder" 2>/dev/null || true
    fi
    rm -rf --one-file-system "$host"
}
trap 'status=$?; last_words $status; host_down; rm -rf "$work"; exit $status' EXIT

host_up() {
    local bare
    bare=$(tests/support/external/bare-root)
    cp -a "$bare/." "$host"
    cp /etc/resolv.conf /etc/hosts "$host/etc"
    apt-config dump Acquire::Check-Valid-Until >"$host/etc/apt/apt.conf.d/validity"
    # debootstrap leaves out the security suite, which is the only one of Debian 12 that has clang-22.
    # shellcheck disable=SC2016
    apt-get indextargets --format 'deb $(REPO_URI) $(CODENAME) main' "Codename: ${bare##*/bare-}-security" |
        sort -u >>"$host/etc/apt/sources.list"
    echo force-unsafe-io >"$host/etc/dpkg/dpkg.cfg.d/no-sync"
    printf '#!/bin/sh\nexit 101\n' >"$host/usr/sbin/policy-rc.d" # no service on the shared network
    chmod 755 "$host/usr/sbin/policy-rc.d"
    # shellcheck disable=SC2016
    unshare --mount --uts sh -ec 'mount --bind "$1" "$1"; cd "$1"
        for shared in dev proc sys; do mount --rbind /$shared $shared; done
        pivot_root . mnt; umount --lazy /mnt; touch /run/ready; exec sleep infinity' sh "$host" &
    holder=$!
    until_ok 10 test -e "$host/run/ready"
    expect 0 in_host apt-get update
}

in_clone() { in_host make -C /root/clone "$@"; }
clone() { # what a clone would have if all changes were committed
    mkdir "$host/root/clone"
    git ls-files -z --cached --others --exclude-standard |
        tar --null --files-from=- --ignore-failed-read -c | tar -x -C "$host/root/clone"
}

main_job() {
    expect 0 in_host ordeal lab up --name "$lab"
    expect 0 in_host ordeal run primary-kill
    grep -q '"verdict": "pass"' "$host"/home/runs/*-primary-kill/result.json || fail "no result in runs/"
    expect 0 in_host ordeal lab down
    says "lab $lab is down"
}

left_in_host() { # DIRECTORY...: prints what is called like Ordeal
    (cd "$host" && find "$@" -name '*ordeal*')
}
