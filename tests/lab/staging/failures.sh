#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 200 s
# What can go wrong in deploy and undeploy gives a clear error, and the next attempt succeeds. Also RSA keys, a jump
# host, existing policies, upgrades and the renewal of certificates.
. tests/support/staging.sh "$1"

STAGING_SUDO=password staging_up
export ORDEAL_SUDO_PASSWORD=deploy-secret
home=$root/runner
policy=/var/lib/ordeal/policy.yaml
printf 'schema: ordeal/policy-1\ntarget: yes\nfaults: [process.*]\n' >"$work/policy"
staging on pg-03 sh -c "mkdir /var/lib/ordeal && cat >$policy" <"$work/policy"
snapshot before
init_site

refused() { # PATTERN [OPTION...]
    expect 4 site deploy --yes "${@:2}"
    says "$1"
    says 'nothing was changed'
}
agent_of() { staging on "$1" sh -c 'cat /proc/[0-9]*/stat' 2>/dev/null | awk '$2 == "(ordeal-guardian)" { print $1, $22 }'; }
has_file() { [ -e "$root/$1/changes$2" ]; }

# --- before anything changes ---
expect 4 site deploy <<<no
says 'allow ALL FAULTS'
expect 4 site deploy </dev/null
says 'Use --yes'

cp "$home/.ssh/known_hosts" "$work/known_hosts"
grep -v '^pg-02' "$work/known_hosts" >"$home/.ssh/known_hosts"
refused "^pg-02: .*$(ssh-keygen -lf "$root/pg-02/ssh_host_ed25519_key.pub" | cut -d' ' -f2 | tr + .)"
cat "$work/known_hosts" >"$home/.ssh/known_hosts"

ORDEAL_SUDO_PASSWORD=wrong refused '^pg-01: .*sudo.*password'

staging off app-01
refused '^app-01: '
says '1 of 4 hosts failed'
staging on app-01

staging on app-01 mount -t tmpfs -o size=8m,mode=755 tmpfs /opt
refused '^app-01: not enough disk space for /opt/ordeal'
staging on app-01 mount -o remount,size=200m,noexec /opt
refused '^app-01: .*noexec'
staging on app-01 umount /opt

staging on app-01 touch /etc/cron.d/ordeald
refused '^app-01: /etc/cron.d/ordeald exists, and deploy did not create it'
staging on app-01 rm /etc/cron.d/ordeald

staging runner sh -c 'sed s/deploy@app-01/deploy@pg-03/ site/topology.yaml >site/twice.yaml'
expect 4 user deploy --yes -t site/twice.yaml
says '^app-01: SSH leads to the same host as for pg-03'

other_agent() { # SED_SCRIPT: a copy of the programs with ordeald changed by it
    rm -rf "$home/other"
    mkdir -p "$home/other/lib"
    cp "${ordeal%/*}"/{ordeald,ordeal-guardian,ordeal-queue,ordeal-http} "$home/other"
    touch "$home/other/lib/libpq.so.5"
    LC_ALL=C sed -i "$1" "$home/other/ordeald"
}
other_agent '1s/^\(.\{18\}\)\x3e/\1\xb7/; t; 1s/^\(.\{18\}\)\xb7/\1\x3e/'
refused "^pg-01: the host's architecture is $(uname -m), but the agent is for" --agent other
other_agent 's/GLIBC_2\.34/GLIBC_2.99/'
refused "^pg-01: the host's C library is glibc .*, but ordeald needs glibc 2.99" --agent other

same_as before || fail "a refused deploy changed a host"
[ ! -e "$home/site/pki" ] || fail "a refused deploy created a CA"

# --- part of the way ---
staging on app-01 mount -t tmpfs -o nr_inodes=12,mode=755 tmpfs /opt # full only after the check
expect 4 site deploy --yes
says '^app-01: could not write /opt/ordeal/.*No space left on device'
says 'pg-01: ready'
says 'run the command again'
staging on app-01 mount -o remount,nr_inodes=1000 /opt
expect 0 site deploy --yes
expect 0 site undeploy --yes
staging on app-01 umount /opt
is_as before

interrupt() { # SIGNAL CONDITION...: send it to deploy once the condition holds
    "$cluster" "$root" runner "$ordeal" deploy --yes -t site/topology.yaml >"$work/out" 2>"$work/err" &
    local pid=$!
    until_ok 60 "${@:2}"
    kill "-$1" "$pid" || fail "deploy ended before it could be interrupted"
    wait "$pid" 2>/dev/null || true
}
interrupt TERM has_file app-01 /opt/ordeal/ordeald.new
says 'interrupted; some hosts may be changed in part'
staging on app-01 touch /etc/ordeal/ordeald.conf.new # as a moment later
expect 0 site undeploy --yes
is_as before
interrupt KILL has_file app-01 /opt/ordeal/ordeald.new
interrupt KILL has_file pg-01 /var/lib/ordeal/journal
interrupt KILL has_file pg-01 /etc/ordeal/admin.pass
expect 0 site deploy --yes -i .ssh/id_rsa
says 'pg-03: ready; its own policy was kept'
cmp "$work/policy" "$root/pg-03/changes$policy" || fail "an existing policy was changed"
says '^pg-03:$'
says "The orchestrator's key is root here"
expect 0 site doctor
says 'no-allow-list.* pg-03: '

# --- --yes extends no edited list ---
staging runner sh -c '{ cat site/topology.yaml; echo "logs: { postgresql: /var/log/other.log }"; } >site/logs.yaml'
staging on pg-01 cat $policy >"$work/written"
staging on pg-01 sed -i '1i# Reviewed.' $policy
staging on pg-01 cat $policy >"$work/listed"
expect 0 user deploy --yes -t site/logs.yaml
says '^pg-01: deployed, but not ready'
says '^  - log: "/var/log/other.log"'
cmp "$work/listed" "$root/pg-01/changes$policy" || fail "a list was changed"
expect 4 user run baseline -t site/logs.yaml
says 'pg-01: the policy .* does not list log: "/var/log/other.log"'

# --- consent that was withdrawn ---
staging on pg-01 sed -i 's/^target: .*/target: no/' $policy
expect 0 site deploy --yes
says '^pg-01: deployed, but not ready'
says 'has .target: yes'
staging on pg-01 tee $policy <"$work/written" >/dev/null

# --- again, upgrade, renew ---
first=$(agent_of pg-01)
[ -n "$first" ] || fail "no agent"
expect 0 site deploy </dev/null
[ "$(agent_of pg-01)" = "$first" ] || fail "an agent was restarted for nothing"

# Only a login shows the address of a proxy that is no node, so the plan is empty.
sed 's/:5000/:5001/' "$root/app-01/haproxy.cfg" >"$home/haproxy.cfg"
"$cluster" "$root" runner /usr/sbin/haproxy -db -f haproxy.cfg >/dev/null 2>&1 &
proxy=$!
staging runner sh -c "sed '/^endpoint:/,/^\$/{s/app-01/runner/; s/5000/5001/}' site/topology.yaml >site/proxy.yaml"
until_ok 20 staging on pg-01 pg_isready -h runner -p 5001
snapshot deployed
expect 4 user deploy -t site/proxy.yaml </dev/null
says 'needs the rule host ordeal ordeal_load 10.92.0.254/32'
is_as deployed
expect 0 user deploy -t site/proxy.yaml <<<yes
kill "$proxy"

password=$(staging on app-01 cat /etc/ordeal/replication.pass)
staging sql 'DROP ROLE ordeal_replication'
expect 0 site deploy --yes
[ "$(staging on app-01 cat /etc/ordeal/replication.pass)" != "$password" ] || fail "a new role got an old password"
! grep 'TAKE OVER' "$work/out" || fail "the CA is the same"

staging on pg-02 sh -c 'echo old >/opt/ordeal/ordeal-http; echo old >/opt/ordeal/lib/libold.so'
expect 0 site deploy --yes
says 'upgrade the agent'
cmp "${ordeal%/*}/ordeal-http" "$root/pg-02/changes/opt/ordeal/ordeal-http" || fail "not upgraded"
! has_file pg-02 /opt/ordeal/lib/libold.so || fail "a file of the old version was left"
[ "$(agent_of pg-01)" = "$first" ] || fail "an agent that was current was restarted"

expect 0 user pki issue site/pki pg-01 --role agent --days 3
expect 0 site status
says 'warning: certificate .*pg-01.crt expires within 3 days'
expect 0 site deploy --yes
says 'issue 1 certificate '
cmp "$home/site/pki/pg-01.crt" "$root/pg-01/changes/etc/ordeal/agent/agent.crt" || fail "not renewed"
expect 0 site status
! grep warning "$work/err" || fail "still a warning"

# --- not during a fault ---
site inject process.freeze --target pg-02 --with process=walreceiver --for 60s >"$work/inject" 2>&1 &
until_ok 30 grep -q ': active' "$work/inject"
refused '^pg-02: fault process.freeze is active' --renew
expect 4 site undeploy --yes
says '^pg-02: fault process.freeze is active'
expect 0 site halt
wait $! || true
expect 0 site resume

# --- from another runner, without the CA, through a jump host ---
rm -r "$home/site/pki"
staging firewall bastion
expect 0 site deploy --yes --jump deploy@bastion
says 'create a CA'
says 'TAKE OVER an agent that was deployed with another CA'
# A line that a power loss cut short is no active fault.
staging on pg-01 tee -a /var/lib/ordeal/journal <<<'1 0badc0de open 1234 boot 0 {"uid":"1234","fault":"disk.fi' >/dev/null
expect 0 site undeploy --yes --ssh-config jump.config
says 'keep /var/lib/ordeal/policy.yaml'
is_as before
