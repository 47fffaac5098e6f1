# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154,SC2034
# What the shapes spilo and docker share. Each member is the container pg, with 1 GiB of memory and
# its data below the host's /srv/pg. The hosts have cgroup v1 and /dev/kmsg, and neither PostgreSQL,
# Python, WAL-G nor a user postgres. On them, /usr/local/sbin/create-pg creates the container.
#
# A shape sets engine, image_kind, storage, data and config, and defines add_shape and services.
STAGING_INIT=plain
home=/srv/pg
owner=5101
etcd_hosts=10.92.0.1:2379,10.92.0.2:2379,10.92.0.3:2379
mapfile -t hierarchies < <(findmnt -no TARGET -t cgroup)
[ ${#hierarchies[@]} -gt 0 ] || die "shapes with containers need cgroup v1"

confined=("${confined[@]/,-syslog/}")
node_mounts+='cp -a /dev/kmsg dev'
mount_cgroups="mount -t tmpfs -o mode=755 tmpfs /sys/fs/cgroup
$(findmnt -no FSTYPE,FS-OPTIONS,TARGET -t cgroup,cgroup2 | awk '{ print "mount --mkdir -t", $1, "-o", $2, $1, $3 }')"

# The DCS still lists a member that has just been restarted as streaming.
is_healthy() { is_synchronous && api pg-01 health && api pg-02 health && api pg-03 health; }

sql_on() { # HOST STATEMENT [DATABASE]
    on_host "$1" "$engine" exec -u postgres pg psql -XAtq -v ON_ERROR_STOP=1 -d "${3:-postgres}" -c "$2"
}

# The files that the container has written, and its limits.
describe_shape() { # HOST
    local layer
    layer=$(on_host "$1" "$engine" inspect -f '{{.GraphDriver.Data.UpperDir}}' pg)
    on_host "$1" find "$layer" -name __pycache__ -prune -o ! -type d -printf 'container file /%P %m %U\n' | sort
    on_host "$1" "$engine" exec pg sh -c 'find /dev/shm -iname "*ordeal*"; cat /run/postgres.yml 2>/dev/null
        cd /sys/fs/cgroup; grep . memory/memory.*limit_in_bytes memory/memory.swappiness cpu/cpu.cfs_quota_us' | sed 's/^/container /'
}

add_container() { # HOST NAME ARGUMENT...
    put "$1" "/usr/local/sbin/create-$2" 700 <<SCRIPT
#!/bin/bash
exec $engine create --name $2 --pull never --restart $(option RESTART) --cap-drop MKNOD --dns 127.0.0.1 $(printf '%q ' "${@:3}")
SCRIPT
}

add_member() { # HOST ARGUMENT...
    add_container "$1" pg --memory 1g --workdir /home/postgres \
        -e "PATH=/usr/local/bin:/usr/sbin:/usr/bin:$bin" "${@:2}"
}

# An import would copy the image for each host, so an empty image gets the shared files as its layer.
make_database_root() {
    local bare engines image
    bare=$("$here/bare-root" openssh-server sudo)
    engines=$("$here/container-files" engines)
    image=$("$here/container-files" "$image_kind")
    mount_root "$1" "$bare:$engines"
    echo "$bare" >"$root/$1/lower"
    add_logins "$1"
    mkdir -m 710 "$root/$1/storage"
    among_hosts mount --mkdir --bind "$root/$1/storage" "$root/$1/root$storage"
    among_hosts mount --mkdir --bind -o ro "$image" "$root/$1/root$storage/layer"
    add_shape "$1"
    add_plain_init "$1" <<INIT
start_container() {
    if [ -z "\$($engine images -q localhost/member)" ]; then
        tar -C /mnt -c . | $engine import - localhost/member
        layer=\$($engine image inspect -f '{{.GraphDriver.Data.UpperDir}}' localhost/member)
        rmdir "\$layer" && ln -s $storage/layer "\$layer"
    fi
    $engine container inspect "\$1" >/dev/null 2>&1 || "create-\$1"
    $engine start "\$1"
}
mount --mkdir -o noinit_itable $(cat "$root/$1/device") $home
chown $owner:$owner $home
$(services "$1")
start_container pg
INIT
}
