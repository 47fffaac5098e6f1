#!/bin/bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 80 s
# What init, deploy and doctor refuse of containers. Namespaces take the place of an engine, and
# sleep that of db1's postmaster.
# shellcheck disable=SC2317,SC2016 # cases are called through check, and scripts expand inside
# shellcheck source=tests/support/deploy_hosts.sh
. "$(dirname "$0")/../../../support/deploy_hosts.sh"
top=$support/../..

cat >host1/boot <<'END'
mount -t tmpfs -o mode=755 none /mnt && cd /mnt
mkdir usr dev proc sys etc volume old
for name in bin lib lib64; do ln -s usr/$name .; done
cp -a /etc/alternatives etc && cp /bin/sleep postgres
mount --rbind /usr usr && mount --rbind /dev dev && mount --bind /srv volume
mount -t proc none proc && mount -t sysfs none sys
data=/volume/data wrapper=
eval "$1"
pivot_root . old && umount -l /old && cd $data
exec setpriv --reuid 61102 --regid 61102 --clear-groups $wrapper /postgres 600
END

servers() { on 1 pgrep -xf '/postgres 600'; }
runs() { [ "$(servers | wc -l)" = "$1" ]; }
inside() { on 1 nsenter -t "$(servers)" -n "$@"; }

add_container() { # COUNT [COMMANDS]
    on 1 unshare -mpnf sh -e /srv/boot "${2-}" 2>>containers.log &
    eventually runs "$1"
}

container() { # [COMMANDS]: replaces the present ones
    local pid
    for pid in $(servers); do on 1 kill -KILL "$pid"; done
    eventually runs 0
    add_container 1 "${1-}"
}

claim() { # DATA CONTAINER_DATA [MANAGER]
    topology 'hosts: [db1, db2]' "manager: ${3:-patroni}"
    sed -i "s,^  data: .*,  data: $1${2:+\\n  container-data: $2}," topology.yaml
}

init() { bin/ordeal init deploy@192.0.2.1 "$@" --client 192.0.2.3 -o site; }
doctor() { ordeal doctor 2>&1 | tr -s ' \n' ' '; }

refused() { # REASON
    check "init: $1" exits_with 4 "$1*--url" init
    check "doctor: $1" exits_with 4 "$1*--url" doctor
}

check 'deploy on the hosts' gives 0 'db1: ready' deploy --yes
for number in 1 2 3; do
    on $number sed -i 's,^\( *- \)data-directory.*,&\n\1data-directory: /volume/data\n\1ha-process: patroni,' \
        /var/lib/ordeal/policy.yaml
done
pg_ctl 1 stop
rm -r host1/data
mkdir host1/data
printf '1\n/volume/data\n0\n5432\n' >host1/data/postmaster.pid
cp host2/data/PG_VERSION host1/data
touch host1/data/patroni.dynamic.json host1/etc-hosts
chown -R 61102 host1/data
on 1 sh -ec 'mount -t sysfs none /sys; mount -t tmpfs -o mode=755 none /usr/local/bin'
on 1 mount -t tmpfs none "$PWD/host1" # leaves /srv as the volume's only path

# as_root_on_db1 SCRIPT ARGUMENT...
as_root_on_db1() { on 1 env OUTSIDE=yes sh -euc "$(cat "$top"/lib/os/{owner,container}.sh)"$'\n'"$1" sh "${@:2}"; }
served() { as_root_on_db1 'container_or_host /srv/data "$@"' "$@"; }

overwrites() { # TEXT
    { sha256sum <host1/data/file && printf %s "$1"; } |
        served "$(<"$top/orchestrator/deploy/database/files.sh")" - overwrite /volume/data/file ${#1} &&
        cmp host1/data/file <(printf %s "$1")
}

container "export INSIDE=\"it's\""
check 'a script has its user, environment and pids' exits_with 0 "61102 it's no /volume/data postgres NoNewPrivs: 1" \
    served 'echo $(id -u) $INSIDE ${OUTSIDE-no} $1 $(cat /proc/1/comm; grep NoNew /proc/self/status)' /srv/data
ln -s /volume/boot host1/data/link
check 'a link is resolved inside' exits_with 0 /srv/boot as_root_on_db1 'container_host_path "$1" /volume/data/link' "$(servers)"
install -o 61102 /dev/null host1/data/file
check 'a file grows in place' overwrites $'one\ntwo\n\n'
check 'and shrinks' overwrites six

advice='write "data: /srv/data" and "container-data: /volume/data"'
claim /srv/data ''
check 'doctor without the key' exits_with 4 "lacks database.container-data; $advice" doctor
check 'deploy without the key' gives 4 "lacks database.container-data; $advice" deploy --yes
claim /srv/data /wrong
check 'a wrong key' exits_with 4 "database.container-data is /wrong; $advice" doctor
claim /volume/data /volume/data
check 'the inner path as data' exits_with 4 "database.data is not its path on the host; $advice" doctor

claim /srv/data /volume/data manual
refused 'supported only under Patroni'
claim /srv/data /volume/data
check 'init: a mixture' exits_with 4 '192.0.2.2: a member on the host among members in containers*--url' init 192.0.2.2
check 'doctor: a mixture' exits_with 4 'db2*a member on the host among members in containers*--url' doctor

on 1 ip link add port type veth peer name eth0 netns "$(servers)"
inside sh -ec 'ip link set eth0 up; ip address add 172.17.0.2/16 dev eth0'
on 1 nft 'table ip engine { chain ports { tcp dport 5433 dnat to 172.17.0.2:5432; }; }'
refused 'a published port that differs from the inner one (5433 for 5432)'
on 1 nft add rule ip engine ports tcp dport 5432 dnat to 172.17.0.2:5432
check 'a bridge with a further port passes' exits_with 4 'only under Patroni' init

inside ip link add eth1 type veth peer name eth2
refused 'an overlay, macvlan or ipvlan network (eth1)'

on 1 sh -c 'echo "echo 5.4.0" >/usr/local/bin/uname; chmod +x /usr/local/bin/uname'
refused 'Linux 5.6 or later, and this is 5.4.0'
on 1 rm /usr/local/bin/uname

cp -a host1/data host1/second
add_container 2 data=/volume/second
refused 'several members on one host'

container 'wrapper="unshare --user"'
refused 'a container in a user namespace'

container 'touch etc/hosts; mount --bind /srv/etc-hosts etc/hosts'
refused 'a Kubernetes pod'

container 'umount volume; cp -a /srv/data volume'
claim /volume/data /volume/data
refused "data in the container's own layer"
finish
