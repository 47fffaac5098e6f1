#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: fast
# Every program is compiled and linked with Debian's hardening flags. A warning stops the build only
# on request, and not because a user's pipeline sets CI.
set -euo pipefail

for program in "$1"/ordeal "$1"/ordeald "$1"/ordeal-{guardian,http,queue,redfish,s3,ssh}; do
    headers=$(readelf -Wld "$program")
    for wanted in 'Flags:.* NOW PIE' GNU_RELRO 'GNU_STACK.* RW '; do
        grep -q "$wanted" <<<"$headers" || { echo "$program lacks $wanted" && exit 1; }
    done
    readelf -W --dyn-syms "$program" | grep __stack_chk_fail >/dev/null
done

compile=$(env -i PATH="$PATH" CI=true make -nB build/lib/base/file.o)
for wanted in -fstack-protector-strong -fstack-clash-protection -Wformat=2 \
    -D_FORTIFY_SOURCE=2 '-fcf-protection|-mbranch-protection'; do
    grep -qE -e "$wanted" <<<"$compile" || { echo "$wanted is not in: $compile" && exit 1; }
done
[[ $compile != *-Werror* ]] || { echo "a warning would stop: $compile" && exit 1; }
[[ $(env -i PATH="$PATH" make -nB WERROR=1 build/lib/base/file.o) == *' -Werror '* ]]
