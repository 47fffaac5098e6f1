#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 170 s
# limit: 1800 s
# In a minimal Debian root that has only the tarball, an ordinary user measures a switchover through
# a connection string, deploys to a cluster of Debian 13 hosts, and tests a failover there.
. tests/support/staging.sh "$1"
bare=$root/bare
unpacked='/home/runner/my tools'

in_bare() { # COMMAND...: as the user runner, in the runner's network
    # shellcheck disable=SC2016
    nsenter --target "$(cat "$root/switch/pid")" --net --mount unshare --mount sh -ec '
        cat /etc/hosts >"$0/etc/hosts"
        for shared in dev proc; do mount --rbind /$shared "$0/$shared"; done
        exec chroot --userspec runner "$0" env -i -C /home/runner HOME=/home/runner "$@"' \
        "$bare" PATH="$unpacked/ordeal-$version/bin:/usr/bin" "$@"
}
user() { in_bare ordeal "$@"; }

expect 0 tests/support/prebuild "$1" dist
tarball=$(echo "$1"/dist/*.tar.gz)
version=$("$ordeal" --version | sed 's/.* //; s/+.*//')
STAGING_SHAPE=debian-13 staging_up
snapshot before
cp -a "$(tests/support/external/bare-root)" "$bare"
chroot "$bare" useradd --uid "$(staging runner id -u)" runner
mkdir -p "$bare$unpacked"
cp -r "$root/runner/.ssh" "$tarball"{,.sha256} "$bare/home/runner"
# The root has no HTTP client.
cat >"$bare/home/runner/switchover" <<'END'
exec 3<>/dev/tcp/pg-01/8008
printf 'POST /switchover HTTP/1.0\r\nContent-Length: 18\r\n\r\n{"leader":"%s"}' "$1" >&3
grep 'Successfully switched over' <&3
END
chroot "$bare" chown -R runner /home/runner

expect 0 in_bare sha256sum --check "${tarball##*/}.sha256"
expect 0 in_bare tar -xf "${tarball##*/}" -C "$unpacked"
[ "$(user --version)" = "$("$ordeal" --version)" ] || fail "the tarball has another version"
for library in "$bare$unpacked"/*/lib/ordeal/lib/*; do
    licenses=${library%/lib/ordeal/*}/share/doc/ordeal/licenses
    [ -s "$licenses/$(awk -v name="${library##*/}" '$1 == name { print $2 }' "$licenses/INDEX" | grep . || echo none)" ] ||
        fail "${library##*/} has no license"
done
expect 0 user scenarios smoke

init_site
expect 0 site deploy --yes
read -ra recipe < <(sed -n 's/.*`ordeal \(run [^`]*--strict[^`]*\)`.*/\1/p' README.md)
recipe[1]=primary-kill # tests/lab/ci_strict.sh runs the whole profile
expect 0 site "${recipe[@]}"
sed '/^$/Q; s/^/table: /' "$work/out"
expect 0 site undeploy --yes
is_as before

leader=$(staging primary)
expect 0 user run failover --url postgres://shop:shop-secret@app-01:5000/shop --action "failover=bash switchover $leader" \
    --watch-for 0s --yes -o by-url
says 'commits +[0-9]+ acknowledged, 0 lost'
[ "$(staging primary)" != "$leader" ] || fail "there was no switchover"
