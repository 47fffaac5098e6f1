#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: fast
# Every program is compiled and linked with hardening flags. A warning stops the build only on
# request, and not because a user's pipeline sets CI.
set -euo pipefail

for program in "$1"/ordeal "$1"/ordeald "$1"/ordeal-{guardian,http,queue,redfish,s3,ssh}; do
    headers=$(readelf -Wld "$program")
    for wanted in 'Flags:.* NOW PIE' GNU_RELRO 'GNU_STACK.* RW '; do
        grep -q "$wanted" <<<"$headers" || { echo "$program lacks $wanted" && exit 1; }
    done
    readelf -W --dyn-syms "$program" | grep __stack_chk_fail >/dev/null
done

# The compiler's macros tell what is in effect, whether it got -fhardened or the parts of that.
compile=$(env -i PATH="$PATH" CI=true make -snB build/lib/base/file.o | sed -n 's/ -MMD .*//p')
macros=$($compile -dM -E -x c /dev/null)
for wanted in __SSP_STRONG__ '_FORTIFY_SOURCE [23]' __PIE__ '__CET__|__ARM_FEATURE_BTI_DEFAULT'; do
    grep -qE "define ($wanted)" <<<"$macros" || { echo "$wanted is not defined by: $compile" && exit 1; }
done
for wanted in -Wformat=2 -fstrict-flex-arrays=3 '-fhardened|-fstack-clash-protection' \
    '-fhardened|-ftrivial-auto-var-init=zero'; do
    grep -qE -e "$wanted" <<<"$compile" || { echo "$wanted is not in: $compile" && exit 1; }
done
[[ $compile != *-Werror* ]] || { echo "a warning would stop: $compile" && exit 1; }
[[ $(env -i PATH="$PATH" make -nB WERROR=1 build/lib/base/file.o) == *' -Werror '* ]]
