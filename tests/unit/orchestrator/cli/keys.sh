#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: fast
# Keys get neither into git nor, by the manual's recipes, to pull requests.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

git init -q "$work"
mkdir "$work/own"
printf 'notes' >"$work/own/.gitignore"
for pki in "$work/pki" "$work/own"; do
    "$1/ordeal" pki init "$pki" >/dev/null
    "$1/ordeal" pki issue "$pki" n1 --role agent >/dev/null
    cp "$pki/ca.key" "$pki/ca.key.old"
done
git -C "$work" add -A
git -C "$work" ls-files --error-unmatch pki/ca.crt pki/n1.crt >/dev/null
if git -C "$work" grep --cached -l 'PRIVATE KEY'; then exit 1; fi
[ "$(cat "$work/own/.gitignore")" = $'notes\n*.key*' ]

/usr/bin/python3 - <<'PYTHON'
import re, yaml
page = open("docs/ci.md").read()
github, gitlab = map(yaml.safe_load, re.findall(r"```yaml\n(.*?)```", page, re.S))
assert set(github[True]) == {"schedule", "workflow_dispatch"}  # YAML 1.1 reads "on" as true
assert github["jobs"]["ordeal"]["environment"]
assert all("== $CI_DEFAULT_BRANCH &&" in rule["if"] for rule in gitlab["ordeal"]["rules"])
PYTHON
