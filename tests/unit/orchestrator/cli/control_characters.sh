#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: fast
# Control characters and invalid UTF-8 are never printed, and other text stays as it is.
set -euo pipefail
ordeal=$(realpath "$1/ordeal")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

prints() { # TEXT ARGUMENT...
    "$ordeal" "${@:2}" >output 2>&1 || true
    if ! grep -qaF -- "$1" output || LC_ALL=C grep -qaP '[\x01-\x08\x0b-\x1f\x7f\xff]|\xc2\x9b' output; then
        cat -v output
        exit 1
    fi
}

printf 'schema: ordeal/scenario-1\n"a\\e[2J\\r\\x9bé": 1\n' >key.yaml
prints 'a [2J   é' validate key.yaml
prints 'b [2J ?é' report $'b\e[2J\a\xffé'
name=$'c\e[2J.yaml'
printf 'schema: ordeal/profile-1\ntitle: t\nscenarios: [primary-kill]\n' >"$name"
prints 'c [2J.yaml' validate "$name"

# Characters of three bytes lie across the ends of stdio's buffers.
title=$(printf '€%.0s' {1..60})
names=()
for number in {1..200}; do
    cp "$name" "$title$number.yaml"
    names+=("$title$number.yaml")
done
[ "$("$ordeal" validate "${names[@]}" | grep -cF "$title")" = 200 ]
