#!/bin/bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 30 s
# Logins with every kind of key, with and without a passphrase or an agent.
# shellcheck disable=SC2016,SC2317 # scripts are expanded remotely; cases are called through check
# shellcheck source=tests/support/sshd.sh
. "$(dirname "$0")/../../../support/sshd.sh"
server 127.0.0.1:22 -h $work/host_ed25519 -o TrustedUserCAKeys=$work/ca.pub
server 127.0.0.2:22 -h $work/host_ed25519
host=deploy@127.0.0.1
phrase='open "sesame" $x'
keygen -t rsa -b 2048 -f rsa
keygen -t rsa -b 2048 -m PEM -f rsa_pem
keygen -t ecdsa -f ecdsa
keygen -t ecdsa -m PEM -f ecdsa_pem
keygen -t ed25519 -N "$phrase" -a 1 -f locked
keygen -t ecdsa -N other -a 1 -f locked_ecdsa
keygen -t rsa -b 2048 -N "$phrase" -a 1 -f locked_rsa
keygen -t ed25519 -N "$phrase" -a 1 -Z aes256-gcm@openssh.com -f locked_gcm
cat rsa*.pub ecdsa*.pub locked*.pub >>authorized
rm ./*_pem.pub
keygen -t ed25519 -f stranger
keygen -t ed25519 -N "$phrase" -a 1 -f locked_stranger
keygen -t ed25519 -f ca
keygen -t ed25519 -f certified
ssh-keygen -q -s ca -I test -n deploy certified.pub

with_phrase() { ORDEAL_SSH_PASSPHRASE=$1 "${@:2}"; }

# with_agent KEY COMMAND...
with_agent() {
    export SSH_AUTH_SOCK=$work/agent
    ssh-add -qD && SSH_ASKPASS_REQUIRE=force SSH_ASKPASS=$work/tell ssh-add -q "$1" && "${@:2}"
    local code=$?
    unset SSH_AUTH_SOCK
    return $code
}
printf '#!/bin/sh\necho %s\n' "'$phrase'" >tell && chmod +x tell
ssh-agent -a $work/agent >/dev/null

# types ANSWER... -- ARGUMENT...: the login works, and the passphrase is not shown.
types() { exits_with 0 'uid=0(root)' on_terminal "$@" id && ! grep -qF "$phrase" out; }

# No local or remote process has the passphrase in its arguments or environment.
keeps_secret() {
    printf 'SendEnv *\n' >config
    with_phrase "$phrase" exits_with 0 searched "$remote_run" "$@" -i locked $host \
        'if cat /proc/[0-9]*/environ /proc/[0-9]*/cmdline 2>/dev/null | grep -a "sesam[e]"; then
             exit 1; fi; echo searched'
}

# sshd penalizes a connection that ends without a login.
ssh-keygen -q -s ca -I test -h -n 127.0.0.3 host_ed25519.pub
echo "127.0.0.3 $(<host_ed25519.pub)" >>known
server 127.0.0.3:22 -h $work/host_ed25519 -c $work/host_ed25519-cert.pub -o LogLevel=VERBOSE
connects_once() {
    : >sshd.log
    logs_in deploy@127.0.0.3 && [ "$(grep -c '^Connection from' sshd.log)" = 1 ]
}

check_both "a default key" logs_in $host
check_both "ECDSA" logs_in -i ecdsa $host
check_both "ECDSA in PEM" logs_in -i ecdsa_pem $host
check "RSA" logs_in -i rsa $host
check "RSA in PEM" logs_in -i rsa_pem $host
check "a certificate" logs_in -i certified $host
check "a certificate without ssh" without_ssh refuses \
    'ssh is not installed, and is needed for certificate certified-cert.pub*openssh-client' -i certified $host
check "no backend" without_ssh without_helper refuses "ssh is not installed*ordeal-ssh does not run" $host
check_both "a refused key" refuses '127.0.0.1 refused the SSH login of user deploy*authorized_keys' -i stranger $host
check_both "an unknown user" refuses 'refused the SSH login of user nemo' nemo@127.0.0.1
check_both "the default user" logs_in -l deploy 127.0.0.1
check "a missing key" refuses 'could not read SSH key nowhere: No such file' -i nowhere $host
install -m 600 known no_key
check "a file that is no key" refuses 'refused*Load key "no_key"' -i no_key $host
install -m 644 rsa readable
check "a key that others may read" without_helper refuses 'too open*chmod 600' -i readable $host
cp -p ed25519 'odd %h "name"'
check_both "an odd file name" logs_in -i 'odd %h "name"' $host

check "a passphrase" without_ssh with_phrase "$phrase" logs_in -i locked $host
check "a passphrase of ECDSA" without_ssh with_phrase other logs_in -i locked_ecdsa $host
for key in locked locked_rsa locked_gcm; do
    check "$key: from the environment" with_phrase "$phrase" logs_in -i $key $host
    check "$key: asked once" types "$phrase" -- "$remote_run" -i $key $host,$host
    check "$key: wrong" with_phrase no refuses "the passphrase for SSH key $key is wrong" -i $key $host
    check "$key: missing" refuses "$key needs a passphrase*ORDEAL_SSH_PASSPHRASE" -i $key $host
done
check "a passphrase without ordeal-ssh" without_helper refuses 'add it to ssh-agent' -i locked $host
check "Ctrl-C at the prompt" exits_with 130 'Passphrase for locked' on_terminal $'\003' -- "$remote_run" -i locked $host id
check "no leak, libssh2" keeps_secret
check "no leak, ssh" keeps_secret -F config
fresh_home
printf 'IdentityFile %s\n' $work/locked >config
check "a locked key in a configuration" types "$phrase" -- "$remote_run" -F config $host,$host
fresh_home locked_stranger id_ed25519
cp -p ecdsa "$HOME/.ssh/id_ecdsa"
check "no question for a key that is not accepted" types -- "$remote_run" $host
cp -p locked_ecdsa "$HOME/.ssh/id_ecdsa"
check "a question for the key that is" types other -- "$remote_run" $host
fresh_home stranger id_ed25519
cp -p rsa "$HOME/.ssh/id_rsa"
check "RSA after a refused key" connects_once
fresh_home ed25519 id_ed25519
echo "@cert-authority * $(<ca.pub)" >"$HOME/.ssh/known_hosts"
check "a host that is known by its CA" connects_once

account operator1 /bin/sh
HOME=$work/homes/operator1 fresh_home locked_rsa id_rsa
chown -R operator1 homes/operator1
as_operator() { HOME=$work/homes/operator1 setpriv --reuid operator1 --regid operator1 --clear-groups "$@"; }
check "a local user who is not root" with_phrase "$phrase" exits_with 0 'uid=0' \
    as_operator "$remote_run" -J $host deploy@inner id

fresh_home
check "no key at all" refuses 'no key in ssh-agent or ~/.ssh' $host
check_both "an agent" with_agent ed25519 logs_in $host
check "RSA in an agent" with_agent rsa logs_in $host
check "a certificate in an agent" with_agent certified logs_in $host
check_both "an agent that holds the locked key" with_agent locked types -- "$remote_run" -i locked $host
check_both "only the named key" with_agent ed25519 refuses 'refused' -i stranger $host
finish
