#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 90 s
# How commands reach agents through SSH: the choice of the way, failed logins, and lost connections.
# One sshd and two agents run in namespaces of this script; there is no database.
# A variant of tests/lab/staging/ssh_only.sh, with the failed logins of ../ssh/hosts.sh and keys.sh.
[ "$$" -eq 1 ] || exec unshare --net --mount --pid --fork --kill-child --mount-proc "$0" "$@"
. tests/support/lab.sh "$1" unused
trap 'status=$?; rm -rf "$work"; exit $status' EXIT
programs=$(dirname "$(realpath "$ordeal")")
export HOME=$work
unset SSH_AUTH_SOCK

connect_runner() {
    mount -t tmpfs tmpfs /run
    mkdir /run/sshd
    ip link set lo up
    ip netns add runner
    ip link add node type veth peer name runner netns runner
    ip addr add 10.9.0.1/24 dev node
    ip addr add 10.9.0.2/24 dev node
    ip link set node up
    ip -n runner addr add 10.9.0.254/24 dev runner
    ip -n runner link set runner up
}

# The login script writes to the stream, without a final newline.
start_sshd() {
    local key
    for key in host user stranger; do ssh-keygen -q -t ed25519 -N '' -f "$work/$key"; done
    echo "10.9.0.1,10.9.0.2 $(cat "$work/host.pub")" >"$work/known_hosts"
    mkdir "$work/bin"
    ln -s "$programs/ordeald" "$work/bin"
    [ ! -d /opt/ordeal ] || mount -t tmpfs tmpfs /opt/ordeal
    cat >"$work/sshd_config" <<END
HostKey $work/host
AuthorizedKeysFile $work/user.pub
StrictModes no
PidFile none
DisableForwarding yes
ForceCommand printf 'Welcome'; PATH=$work/bin:/usr/bin:/bin; eval "\$SSH_ORIGINAL_COMMAND"
END
    /usr/sbin/sshd -f "$work/sshd_config" -E "$work/sshd.log"
    until_ok 10 grep -q 'Server listening' "$work/sshd.log"
}

start_agent() { # NUMBER
    mkdir -p "$work/n$1"
    printf 'schema: ordeal/policy-1\ntarget: yes\n' >"$work/n$1/policy.yaml"
    "$programs/ordeald" --node "n$1" --listen "10.9.0.$1:7432" --ca "$work/pki/ca.crt" --certificate "$work/pki/n$1.crt" \
        --key "$work/pki/n$1.key" --state "$work/n$1" 2>"$work/n$1.log" &
    agents[$1]=$!
    until_ok 10 grep -qs listening "$work/n$1.log"
}

topology() { # VIA [SSH_KEYS]; without the keys, there is no ssh section
    cat >"$work/topology.yaml" <<END
schema: ordeal/topology-1
name: tunnel
control:
  { ca: pki/ca.crt, certificate: pki/orchestrator.crt, key: pki/orchestrator.key, via: $1,
    network-namespace: /run/netns/runner }
${2:+ssh: { user: root, $2 \}}
database: { version: 15, data: /none, superuser: { user: a }, workload: { user: b } }
nodes:
  - { name: n1, address: 10.9.0.1, roles: [database] }
  - { name: n2, address: 10.9.0.2, roles: [client] }
END
}

firewall() { # RULE for the runner's packets
    nft "table inet firewall; delete table inet firewall
        table inet firewall { chain in { type filter hook input priority 0; iif node $1; }; }"
}

cli() { "$ordeal" "$@" -t "$work/topology.yaml"; }
logins() { grep -c 'Accepted publickey' "$work/sshd.log" || true; }
relays() { pgrep -f '^ordeald --relay' || true; }
no_relays() { [ -z "$(relays)" ]; }
has_relays() { [ "$(relays | wc -l)" -eq "$1" ]; }
has_reconnected() { [ "$(grep -c reconnected "$work/n1.log")" -eq "$1" ]; }
is_isolated() { nft list tables | grep -q ordeal_; }
good='key: user, known-hosts: known_hosts'

connect_runner
start_sshd
"$ordeal" pki init "$work/pki" >/dev/null
"$ordeal" pki issue "$work/pki" orchestrator --role orchestrator >/dev/null
for number in 1 2; do
    "$ordeal" pki issue "$work/pki" "n$number" --role agent >/dev/null
    start_agent "$number"
done

# ---- the choice of the way ----
topology auto "$good"
expect 0 cli resume
[ "$(logins)" -eq 0 ] || fail "a login although the ports are open"
topology ssh "$good"
expect 0 cli resume
[ "$(logins)" -eq 2 ] || fail "via: ssh made $(logins) logins to two nodes"

topology auto "$good"
for verdict in drop 'reject with tcp reset'; do
    firewall "ip daddr 10.9.0.1 tcp dport 7432 $verdict"
    expect 0 cli status
    says '^n1 .*agent answers through SSH$'
    says '^n2 .*agent answers$'
    expect 0 cli resume
    echo "table: $verdict: $(tail -n 1 "$work/out")"
done
until_ok 5 no_relays

before=$(logins)
for way in auto "direct|$good"; do
    topology "${way%|*}" "$(cut -sd'|' -f2 <<<"$way")"
    expect 0 cli status
    says '^n1 .*agent does not answer$'
done
[ "$(logins)" -eq "$before" ] || fail "a login that the topology does not ask for"

# ---- failed logins ----
firewall 'tcp dport 7432 reject with tcp reset'
: >"$work/nobody"
topology auto 'key: user, known-hosts: nobody'
expect 4 cli plan baseline
says 'Connection refused; through SSH: .*host key'
topology ssh 'key: stranger, known-hosts: known_hosts'
expect 5 cli halt
says '^n2 +NOT confirmed: through SSH: .*root'
refused=$(grep -c 'authenticating user' "$work/sshd.log")
[ "$refused" -le 4 ] || fail "$refused refused logins to two nodes in 15 s"
topology ssh "$good"
mv "$work/bin" "$work/away"
expect 4 cli plan baseline
says 'ordeald is not installed'
mv "$work/away" "$work/bin"

# ---- an agent that is down at the start is awaited within one login ----
topology auto "$good"
kill "${agents[2]}"
wait "${agents[2]}" || true
expect 0 cli status
says '^n2 .*logged in, but the agent does not answer: .*Connection refused'
until_ok 5 no_relays
before=$(logins)
cli resume >"$work/late" &
waiting=$!
until_ok 10 has_relays 2
start_agent 2
wait "$waiting" || fail "$(cat "$work/late")"
[ "$(logins)" -eq $((before + 2)) ] || fail "$(($(logins) - before)) logins while an agent was down"

# ---- a host that is down at the start is reached directly when it is back ----
firewall 'ip daddr 10.9.0.2 drop'
cli resume >"$work/late" &
waiting=$!
until_ok 10 grep -q '^n1' "$work/late"
firewall 'tcp dport 22 drop'
wait "$waiting" || fail "$(cat "$work/late")"

# ---- during an isolation: lost logins are repeated, and Ctrl-C leaves them for the undo ----
# n2 shares the network namespace of n1, and so is cut off for good.
firewall 'tcp dport 7432 drop'
until_ok 5 no_relays
set -m
"$ordeal" inject node.isolate -t "$work/topology.yaml" --target n1 --for 2m >"$work/inject" 2>&1 &
injecting=$!
set +m
until_ok 20 grep -q 'node.isolate: active' "$work/inject"
for round in 1 2 3; do
    relays | xargs kill
    until_ok 10 has_reconnected "$round"
done
is_isolated || fail "the lease expired while the logins were repeated"
[ "$(pgrep -c -P "$injecting")" -le 2 ] || fail "children are left: $(pgrep -a -P "$injecting")"
kill -INT -- "-$injecting"
wait "$injecting" || true
grep -q '^1 [0-9a-f]* closed .* agent absent' "$work/n1/journal" || fail "not undone on request: $(cat "$work/inject")"
until_ok 5 no_relays
