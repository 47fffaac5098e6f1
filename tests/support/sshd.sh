# SPDX-License-Identifier: MIT
# shellcheck shell=bash
# For tests of topologies/ssh. Sourcing this file restarts the script in its own mount, network and
# PID namespaces, where /etc is a copy, so that accounts, sudoers and servers vanish with it.
. tests/support/assertions.sh
build=$(realpath "$1")
if [ $$ != 1 ]; then
    [ "$(id -u)" = 0 ] || skip "needs root"
    [[ -x /usr/sbin/sshd && -x /usr/bin/sudo ]] || skip "needs sshd and sudo"
    exec setsid --wait unshare --mount --net --uts --pid --fork --mount-proc --kill-child "$0" "$build"
fi
set -euo pipefail
support=$(realpath "$(dirname "${BASH_SOURCE[0]}")")
unset SSH_AUTH_SOCK ORDEAL_SSH_PASSPHRASE ORDEAL_SUDO_PASSWORD
work=/run/test
mount -t tmpfs -o mode=755 none /run
mount -t tmpfs none /var/log
[ ! -d /var/lib/sudo ] || mount -t tmpfs none /var/lib/sudo
mkdir -p $work/{etc,overlay,homes} /run/sshd
mount -t overlay -o lowerdir=/etc,upperdir=$work/etc,workdir=$work/overlay none /etc
ip link set lo up
hostname localhost
printf '127.0.0.1 localhost\n127.0.0.2 inner\n' >/etc/hosts.new && mount --bind /etc/hosts.new /etc/hosts
echo 'Defaults !lecture' >/etc/sudoers
: >/etc/ssh/ssh_config
rm -f /etc/ssh/ssh_known_hosts
cd $work
export HOME=$work/client
# Programs look for ordeal-ssh in their own directory.
mkdir bin
cp "$build"/ordeal-ssh "$build"/tests/support/tools/remote_run bin
ln -s "$(command -v ssh)" bin/ssh
remote_run=$work/bin/with_own_path
printf '#!/bin/sh\nPATH=%s exec remote_run "$@"\n' $work/bin >$remote_run && chmod +x $remote_run
cases=0 failures=0 next_id=61000

keygen() { ssh-keygen -q -N '' -C '' "$@"; }

fingerprint() { ssh-keygen -lf "$1.pub" | cut -d' ' -f2; }

# account NAME SHELL [SUDOERS_RULE]; the password is $password.
password='pa$$ `touch /run/test/executed` "word\'
password_hash=$(openssl passwd -6 -stdin <<<"$password")
account() {
    next_id=$((next_id + 1))
    echo "$1:x:$next_id:$next_id::$work/homes/$1:$2" >>/etc/passwd
    echo "$1:x:$next_id:" >>/etc/group
    echo "$1:$password_hash:20000:0:99999:7:::" >>/etc/shadow
    install -d -o $next_id "$work/homes/$1"
    [ -z "${3-}" ] || echo "$1 $3" >>/etc/sudoers
}

# server ADDRESS:PORT [SSHD_OPTION...]; accepts the keys in $work/authorized, logs to $work/sshd.log.
server() {
    local address=$1
    shift
    /usr/sbin/sshd -f /dev/null -E $work/sshd.log -o "ListenAddress $address" -o PidFile=none \
        -o AuthorizedKeysFile=$work/authorized -o StrictModes=no -o UsePAM=no -o AcceptEnv='*' "$@"
    until ss -Hltn | grep -qF " $address "; do sleep 0.01; done
}

# fresh_home [KEY NAME]: a ~/.ssh with $work/known and, as NAME, that key.
fresh_home() {
    rm -rf "$HOME" && mkdir -p "$HOME/.ssh"
    cp known "$HOME/.ssh/known_hosts"
    [ $# = 0 ] || cp -p "$1" "$HOME/.ssh/$2"
}

# check NAME COMMAND...: one case.
check() {
    local name=$1
    shift
    cases=$((cases + 1))
    : >out
    "$@" || { failures=$((failures + 1)) && echo "FAIL: $name" && head -c 2000 out; }
}

# exits_with CODE PATTERN COMMAND...: it exits with that code, and its output matches the glob *PATTERN*.
exits_with() {
    local expected=$1 pattern=$2 code=0
    shift 2
    "$@" >out 2>&1 </dev/null || code=$?
    # shellcheck disable=SC2053 # a glob
    [ $code = "$expected" ] && [[ $(<out) == *$pattern* ]]
}

logs_in() { exits_with 0 'uid=0(root)' "$remote_run" "$@" id; }

# refuses PATTERN ARGUMENT...
refuses() { exits_with 255 "$1" "$remote_run" "${@:2}" id; }

# without_ssh COMMAND...: only libssh2 can log in.
without_ssh() {
    local code=0
    mv bin/ssh bin/no-ssh
    "$@" || code=$?
    mv bin/no-ssh bin/ssh
    return $code
}

# without_helper COMMAND...: only the system's ssh can log in.
without_helper() {
    local code=0
    mv bin/ordeal-ssh bin/hidden
    "$@" || code=$?
    mv bin/hidden bin/ordeal-ssh
    return $code
}

# check_both NAME COMMAND...: one case for each backend.
check_both() {
    check "$1, libssh2" without_ssh "${@:2}"
    check "$1, ssh" without_helper "${@:2}"
}

# on_terminal ANSWER... -- COMMAND...: types the answers at the prompts, and prints what is shown.
on_terminal() { python3 "$support/terminal.py" "$@"; }

finish() {
    echo "$((100 * (cases - failures) / cases))%: Checks: $cases, Failures: $failures, Errors: 0"
    [ $failures = 0 ]
}

keygen -t ed25519 -f host_ed25519
keygen -t ed25519 -f ed25519
cp ed25519.pub authorized
echo "127.0.0.1,127.0.0.2,inner,::1 $(<host_ed25519.pub)" >known
account deploy /bin/bash 'ALL=(ALL) NOPASSWD: ALL'
fresh_home ed25519 id_ed25519
