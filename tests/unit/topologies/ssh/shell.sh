#!/bin/bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 60 s
# sudo, login shells, large transfers and lost connections.
# shellcheck disable=SC2016,SC2317 # scripts are expanded remotely; cases are called through check
# shellcheck source=tests/support/sshd.sh
. "$(dirname "$0")/../../../support/sshd.sh"
server 127.0.0.1:22 -h $work/host_ed25519 -o PermitRootLogin=yes
server 127.0.0.1:2222 -h $work/host_ed25519 -o RekeyLimit=1M
host=deploy@127.0.0.1 asker=asker@127.0.0.1
echo "Defaults logfile=$work/sudo.log, loglinelen=0, timestamp_timeout=0" >>/etc/sudoers
account asker /bin/sh 'ALL=(ALL) ALL'
account once /bin/sh 'ALL=(ALL) ALL'
account outsider /bin/sh
account limited /bin/sh 'ALL=(ALL) NOPASSWD: /usr/bin/true'
account seated /bin/sh 'ALL=(ALL) NOPASSWD: ALL'
account recorded /bin/sh 'ALL=(ALL) ALL'
account barred /usr/sbin/nologin
printf '%s\n' 'Defaults:seated requiretty' 'Defaults:once passwd_tries=1' \
    'Defaults:recorded use_pty, log_output, lecture=always, pwfeedback' >>/etc/sudoers
sed -i 's/^root:[^:]*:/root:*:/' /etc/shadow
sed -i "s|^root:.*|root:x:0:0::$work/homes:/bin/sh|" /etc/passwd
head -c 50000000 /dev/urandom >large
head -c 15000000 large >medium

with_password() { ORDEAL_SUDO_PASSWORD=$1 "${@:2}"; }
sudo_calls() { grep -c "$1" sudo.log; }

asks_once() {
    exits_with 0 'sudo password for*uid=0*uid=0*uid=0' on_terminal "$password" -- "$remote_run" $asker,$host,$asker id &&
        ! grep -qF "$password" out
}

tries_once() {
    : >sudo.log
    with_password wrong refuses "wrong sudo password for $asker" $asker,$asker,$asker &&
        [ "$(grep -c 'was not tried here' out)" = 2 ] || return
    for _ in {1..500}; do grep -q 'incorrect password' sudo.log && break || sleep 0.01; done
    [ "$(sudo_calls 'incorrect password')" = 1 ] && grep -q ' 1 incorrect password' sudo.log
}

one_login() {
    : >sudo.log && : >sshd.log
    "$remote_run" -n 5 $host true && [ "$(sudo_calls COMMAND=)" = 1 ] && [ "$(grep -c Accepted sshd.log)" = 1 ]
}

check "one login and one sudo" one_login
check_both "a password" with_password "$password" logs_in $asker
check "a password on the terminal" asks_once
check "a password that is not needed" exits_with 0 uid=0 on_terminal -- "$remote_run" $host id
check "no password" refuses "sudo on $asker needs a password*ORDEAL_SUDO_PASSWORD" $asker
check "a wrong password" tries_once
check "a wrong password, one try allowed" with_password wrong refuses "wrong sudo password" once@127.0.0.1
check "no rights" with_password "$password" refuses "not in the sudoers file*ALL=(root) ALL" outsider@127.0.0.1
check "other rights" with_password "$password" refuses "not allowed to execute" limited@127.0.0.1
check "requiretty" refuses 'must have a tty*!requiretty' seated@127.0.0.1
check "sudo that records output" with_password "$password" exits_with 0 "$(md5sum <medium)" \
    "$remote_run" -f medium recorded@127.0.0.1 md5sum
check "no leak" with_password "$password" exits_with 1 '' "$remote_run" $asker \
    'cat /proc/[0-9]*/environ /proc/[0-9]*/cmdline /run/test/*.log 2>/dev/null | grep -a "touc[h] /run"'
check "the password was never executed" test ! -e executed
check_both "no shell" refuses 'This account is currently not available' barred@127.0.0.1
check "one host's failure" refuses 'Connection refused*uid=0' $host:9,$host

for shell in bash dash zsh fish tcsh; do
    [ -x "/usr/bin/$shell" ] || { echo "not run: login shell $shell: it is not installed" && continue; }
    account "u$shell" "/usr/bin/$shell" 'ALL=(ALL) ALL'
    mkdir -p "homes/u$shell/.config/fish"
    echo 'printf "noise without an end"' |
        tee "homes/u$shell"/{.bashrc,.zshenv,.tcshrc,.config/fish/config.fish} >/dev/null
    check "login shell $shell" with_password "$password" exits_with 0 '<uid=0' \
        "$remote_run" "u$shell@127.0.0.1" 'echo "<$(id)"'
done

uploads() { exits_with 0 "$(md5sum <large)*$(md5sum <large)" "$remote_run" -f large "$1,$1" md5sum; }
echoes() { "$remote_run" -f medium "$1" cat 2>out | cmp - medium; }

# Both hosts must have read some of their input before either reads the rest.
uploads_together() {
    mkdir -p started && exits_with 0 '' "$remote_run" -t 10000 -f medium $host,$host \
        'head -c 5000000 >/dev/null; touch "$1/$$"; until [ "$(ls "$1" | wc -l)" = 2 ]; do sleep 0.01; done' $work/started
}

# The script ends its own SSH session, the nearest sshd among its ancestors, during the input.
loses_connection() {
    exits_with 255 'unreachable: the SSH connection to' "$remote_run" -f large $host '
        echo $$ >"$1/script"; p=$$
        until grep -q ^sshd /proc/$p/comm; do p=$(cut -d" " -f4 /proc/$p/stat); done
        kill -KILL $p; cat >/dev/null; touch "$1/finished"' $work || return
    timeout 10 tail --pid "$(<script)" -s 0.01 -f /dev/null && [ ! -e finished ]
}

ends_with_parent() {
    rm -f script
    "$remote_run" $host 'echo $$ >"$1"; exec sleep 60' $work/script &
    until [ -s script ]; do sleep 0.01; done
    local child
    child=$(pgrep -P $!)
    kill -KILL $! && wait $! 2>/dev/null
    timeout 10 tail --pid "$child" -s 0.01 -f /dev/null
}

check_both "50 MB to two hosts" uploads $host
check_both "both directions" echoes $host
check_both "new session keys on the way" echoes $host:2222
check "uploads at the same time" uploads_together
check "much on stderr" exits_with 0 $'x\nend' "$remote_run" $host 'yes x | head -c 1000000 >&2; echo end >&2'
check "too much output" exits_with 255 'wrote more than 16 MiB' "$remote_run" $host yes
check "no progress" exits_with 255 'made no progress for 200 ms*is closed' "$remote_run" -n 2 -t 200 $host 'sleep 60'
check "slow progress" exits_with 0 '' "$remote_run" -t 2000 $host 'for i in 1 2 3 4 5 6; do sleep 0.5; echo; done'
check_both "a lost connection" loses_connection
check_both "the child ends with its parent" ends_with_parent
check "twenty hosts" logs_in -J $host:2222 "$(printf "$host,%.0s" {1..19})$host"

mount --bind /bin/bash "$(realpath /bin/sh)"
check "bash as /bin/sh" with_password "$password" echoes $asker
check "bash as /bin/sh, a failure" exits_with 1 'failed: a script exited with code 1' "$remote_run" $host 'false; true'
check "bash as /bin/sh, a daemon" exits_with 0 '' "$remote_run" -t 5000 $host 'setsid sleep 60 </dev/null >/dev/null 2>&1 &'

# A file size limit of 0 fails every write to a file, as a full disk does.
echo 'ulimit -f 0' >homes/deploy/.bashrc
sed -i '/logfile=/d' /etc/sudoers && echo 'Defaults:deploy rlimit_fsize=user' >>/etc/sudoers
check "no room for any file" exits_with 0 "limit 0*$(md5sum <medium)" "$remote_run" -f medium $host '{ echo "limit $(ulimit -f)"; md5sum; } >&2'

mkdir -p sbin/{upper,work} && mknod sbin/upper/sudo c 0 0 # hides the file
mount -t overlay -o lowerdir=/usr/bin,upperdir=sbin/upper,workdir=sbin/work none /usr/bin
check "no sudo" refuses "sudo is not installed on $host" $host
check "root needs none" logs_in root@127.0.0.1
finish
