#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: fast
# The lint rule `scenarios` fails for a new scenario until a test runs it. In a tree of its own.
set -euo pipefail
. tests/support/assertions.sh
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp -r --parents scenarios topologies/*.yaml tests/{lint/scenarios,{release,soak}/parts,support/outcomes.py} "$work"
cd "$work"
install -D /bin/true tests/release/scripts

finds() { ! tests/lint/scenarios >found && grep -q "$1" found || fail "not found: $1; $(<found)"; }
has_part() { grep -q 'scenario.sh build new$' <<<"$(tests/soak/parts)"; }

cp scenarios/{baseline,new}.yaml
printf '%s\n' '#!/bin/sh' '# tier: full' '# run_as_documented new' 'ordeal run new' >tests/mention.sh
echo 'scenarios: [new]' >scenarios/untested-profile.yaml
finds 'scenarios/new.yaml has no test'

sed -i '/^| `quorum-17` /a | `edited` | `new` | works |' scenarios/README.md
finds 'edited is not a shipped lab'
finds 'no test can assert the outcome "works"'

sed -i 's/`edited` | `new` | works/`quorum` | `new` | pass/' scenarios/README.md
tests/lint/scenarios && has_part || fail "a listed scenario has no test"
echo 'run_as_documented new' >>tests/mention.sh
! has_part || fail "the soak repeats what a script runs"

has_profile() { grep -q 'profile.sh build smoke$' <<<"$(tests/soak/parts)"; }
! has_profile || fail "the soak repeats a profile of the release check"
install /bin/true tests/release/parts
has_profile || fail "a profile that left the release check has no test"

sed -i /outcomes.py/d tests/soak/parts
finds 'tests/soak/parts does not print'
