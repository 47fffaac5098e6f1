#!/bin/bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 40 s
# Host keys, destinations, jump hosts and configuration files.
# shellcheck disable=SC2016,SC2317 # scripts are expanded remotely; cases are called through check
# shellcheck source=tests/support/sshd.sh
. "$(dirname "$0")/../../../support/sshd.sh"
keygen -t ecdsa -f host_ecdsa
keygen -t rsa -b 2048 -f host_rsa
keygen -t ed25519 -f other
keygen -t ed25519 -f ca
ssh-keygen -q -s ca -h -I test -n 127.0.0.1 host_ed25519.pub
keys=(-h "$work/host_ed25519" -h "$work/host_ecdsa" -h "$work/host_rsa")
echo 'Permission denied (so says the banner)' >banner
server 127.0.0.1:22 "${keys[@]}" -c $work/host_ed25519-cert.pub
server 127.0.0.1:2222 "${keys[@]}"
server 127.0.0.1:2223 "${keys[@]}" -o Ciphers=chacha20-poly1305@openssh.com
server 127.0.0.2:22 -h $work/host_ed25519 -o Banner=$work/banner
host=deploy@127.0.0.1
offered="ssh-ed25519 $(fingerprint host_ed25519)"
good=$(<host_ed25519.pub) bad=$(<other.pub)

# knowing LINE...: replaces the user's known_hosts.
knowing() { printf '%s\n' "$@" >"$HOME/.ssh/known_hosts"; }

follows_hint() {
    refuses "the SSH host key of \[127.0.0.1\]:2222 is unknown: $offered" $host:2222 &&
        eval "$(grep -o 'ssh-keyscan [^`]*' out)" 2>/dev/null && logs_in $host:2222
}

knowing "# nothing"
check_both "unknown" refuses "the SSH host key of 127.0.0.1 is unknown: $offered*ssh-keygen -lf" $host
check "nothing was added" test "$(<"$HOME/.ssh/known_hosts")" = "# nothing"
check_both "another file" logs_in -k known $host
cp known /etc/ssh/ssh_known_hosts
check_both "the system's file" logs_in $host
rm /etc/ssh/ssh_known_hosts
check "the hint" follows_hint
knowing "# first" "127.0.0.1 $bad"
check_both "changed" refuses "127.0.0.1 has changed: $offered*known_hosts:2*ssh-keygen -R" $host
knowing "127.0.0.1 $good" "@revoked * $good"
check_both "revoked" refuses "is revoked: $offered" $host:2222
knowing "garbage" "127.0.0.1 ssh-ed25519 !!" "127.0.0.1 $bad" "  127.0.0.1	$good a comment"$'\r'
check_both "damaged lines and several keys" logs_in $host
knowing "[127.0.0.1]:2222 $good" && ssh-keygen -qH -f "$HOME/.ssh/known_hosts" >/dev/null 2>&1
check_both "hashed, with a port" logs_in $host:2222
check_both "the default port" logs_in -p 2222 $host
check_both "the key of another port" refuses "is unknown" $host
knowing "127.0.?.*,!127.0.0.2 $good"
check_both "a pattern" logs_in $host
check_both "a negated pattern" refuses "is unknown" deploy@127.0.0.2
knowing "127.0.0.1 $(<host_ecdsa.pub)"
check_both "known by ECDSA" logs_in $host
knowing "127.0.0.1 $(<host_rsa.pub)"
check "known by RSA" logs_in $host
knowing "@cert-authority 127.0.0.* $(<ca.pub)"
check "known by a certificate" logs_in $host
check "a certificate without ssh" without_ssh refuses "is needed for a host certificate" $host
knowing "@cert-authority * $good"
check "an authority's key is no host key" refuses "is unknown" $host:2222
fresh_home ed25519 id_ed25519
check "ciphers that libssh2 lacks" logs_in $host:2223
check_both "a name in capitals, and a banner" logs_in deploy@INNER

if ip -6 address show lo | grep -q ::1; then
    server '[::1]:22' -h $work/host_ed25519
    check_both "IPv6" logs_in 'deploy@::1,deploy@[::1],deploy@[::1]:22'
    check "an IPv6 jump host" logs_in -J 'deploy@[::1]:22' deploy@inner
fi
for destination in -oProxyCommand=id deploy@-v -l@inner 'a b' 'inner;id' inner:0 inner:x '[::1' '[::1]x' @inner ''; do
    check "destination $destination" refuses 'invalid * in SSH destination' -- "$destination"
done
check "an option as a jump host" refuses 'jump host: invalid host name' -J inner,-v $host
check_both "a closed port" refuses 'could not connect to 127.0.0.1 port 9: Connection refused*firewall' $host:9
echo 'hosts: files' >/etc/nsswitch.new && sed -i -e '/^hosts:/d' -e '$r /etc/nsswitch.new' /etc/nsswitch.conf
check_both "an unknown name" refuses 'could not resolve host name nowhere*--ssh-config' nowhere
nft 'add table ip t; add chain ip t c { type filter hook input priority 0; }; add rule ip t c tcp dport 7 drop'
check "no answer" without_ssh refuses 'could not connect to 127.0.0.1 port 7: Connection timed out' $host:7

through_jump() {
    : >sshd.log
    logs_in "$@" && [ "$(grep -c 'Accepted publickey' sshd.log)" = 2 ]
}

check "a jump host" through_jump -J $host:2222 deploy@inner
check "two jump hosts" logs_in -J $host,$host:2222 deploy@inner
check "the jump host as a destination" logs_in -J $host $host
check "the second jump host as a destination" through_jump -J $host,$host:2222 $host:2222
check "a jump host without ssh" without_ssh refuses 'is needed for a jump host' -J $host deploy@inner
check "a closed jump host" refuses 'could not connect to 127.0.0.1 port 9' -J $host:9 deploy@inner
check "a closed port behind it" refuses 'the jump host could not connect to deploy@inner:9' -J $host deploy@inner:9
check "a refusing jump host" refuses '127.0.0.1 refused the SSH login of user nemo' -J nemo@127.0.0.1 deploy@inner
fresh_home && knowing
check "key and known hosts apply to it" through_jump -i ed25519 -k known -J $host deploy@inner
fresh_home ed25519 id_ed25519
cat >"$HOME/.ssh/config" <<END
StrictHostKeyChecking no
Host alias
    HostName inner
    ProxyJump $host:2222
Host *
    User deploy
    RequestTTY force
    RemoteCommand exit
    LogLevel QUIET
    ExitOnForwardFailure yes
    LocalForward 127.0.0.1:22 127.0.0.1:9
    PermitLocalCommand yes
    LocalCommand touch $work/executed
END
check "the user's configuration" through_jump alias
check "no local command" test ! -e executed
check "a configuration without ssh" without_ssh refuses "is needed for the configuration file $HOME/.ssh/config" alias
check "an empty configuration" without_ssh logs_in -F /dev/null $host
knowing "inner $good"
check "an unknown jump host" refuses "\[127.0.0.1\]:2222 is unknown: $offered" alias
knowing "127.0.0.1 $good"
check "an unknown host behind it" refuses "inner is unknown: $offered" alias
install -m 666 "$HOME/.ssh/config" config && fresh_home ed25519 id_ed25519
check "another configuration" through_jump -F config alias
printf 'User deploy\nNonsense yes\n' >config
check "a wrong configuration" refuses 'config: line 2: Bad configuration option: nonsense' -F config inner
check "a missing configuration" refuses 'could not read SSH configuration file nowhere' -F nowhere inner
finish
