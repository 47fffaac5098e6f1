#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: fast
# The command line as a user meets it: help, slips, exit codes, manual page, completion.
set -uo pipefail
ordeal=$1/ordeal
failed=0

expect() { # CODE TEXT ARGUMENT...: exit code and a text in the output
    local code=$1 text=$2 output status
    shift 2
    output=$("$ordeal" "$@" 2>&1)
    status=$?
    if [ "$status" -ne "$code" ] || [[ $output != *"$text"* ]]; then
        echo "ordeal $*: exit $status (expected $code), output lacks \"$text\":"
        echo "$output"
        failed=1
    fi
}

expect 64 'usage: ordeal COMMAND'
expect 0 'not recovered' help --all
expect 0 'ordeal 1.6.0+' --version
expect 64 'Did you mean "ordeal run"' rnu
expect 64 'lists the commands' qqqqqqqq
expect 0 'usage: ordeal COMMAND' help
expect 0 'usage: ordeal run' help run
expect 0 'usage: ordeal lab up' help lab up
expect 0 'lab status' help lab
expect 0 'pki issue' pki --help
expect 64 'lab status' lab
expect 64 'Did you mean "ordeal lab status"' lab stauts
expect 64 'Did you mean "ordeal lab"' lba up
expect 64 'Did you mean "ordeal help"' hlep
expect 64 'unknown command "qqqqqqqq"' help qqqqqqqq
expect 4 'no-such-file.yaml' validate scenarios/baseline.yaml -- no-such-file.yaml
expect 4 'could not open --help' validate -- --help
expect 64 'too many arguments' lab down x -- y
expect 64 'Did you mean --name' lab up --nmae x
expect 64 'needs a value' lab up --name
expect 64 'option --output needs a value' run smoke -o --strict -t no-such-file.yaml
expect 4 'could not open no-such-file.yaml' validate -tno-such-file.yaml smoke
expect 64 'unknown option -topology' validate -topology no-such-file.yaml smoke
expect 0 ': valid' validate - <scenarios/baseline.yaml
expect 4 'this is a lab file' validate -t topologies/lab-quorum.yaml smoke
expect 64 '--target can be given only once' inject process.kill --target a --target b -t no-such-file.yaml
expect 64 'semicolon' run smoke --set 'work_mem=64kB, jit=off' -t no-such-file.yaml
expect 64 'an argument is missing' run
expect 64 'too many arguments' lab down x y
mapfile -t many < <(yes scenarios/baseline.yaml | head -n 200)
expect 0 'scenarios/primary-kill.yaml: valid' validate "${many[@]}" scenarios/primary-kill.yaml
expect 4 'no-such-file.yaml' validate "${many[@]}" no-such-file.yaml
mapfile -t many < <(yes -- -v | head -n 200)
expect 64 'an argument is missing' run "${many[@]}"
expect 0 'usage: ordeal lab power' lab power --help
expect 0 '.TH ORDEAL 1' --manual
expect 0 'complete -F _ordeal ordeal' --completion
bash -n <("$ordeal" --completion) || failed=1
"$ordeal" --help >/dev/full 2>/dev/null && { echo 'a full stdout goes unnoticed'; failed=1; }
exec {closed}> >(:)
wait $!
"$ordeal" lab power --help >&"$closed" || { echo 'a closed pipe is an error'; failed=1; }
"$ordeal" help --all | grep -E '.{101}' && { echo 'the overview is too wide'; failed=1; }
for name in run replay compare-servers recover; do
    expect 0 '-v, --verbose' "$name" --help
done
expect 64 '--rounds-max: 2 is not a number from 3 to 1000' compare-servers a b -v --rounds 3 --rounds-max 2
expect 64 'unknown fault proces.kill, did you mean process.kill?' inject proces.kill
manual=$("$ordeal" --manual | tr -d '\\')
# every command of the table answers --help and stands in the manual page
while read -r name; do
    read -ra words <<<"$name"
    expect 0 "usage: ordeal $name" "${words[@]}" --help
    "$ordeal" "${words[@]}" --help | grep -E '.{101}' && { echo "help of $name is too wide"; failed=1; }
    grep -q "^.SS ordeal $name" <<<"$manual" || { echo "$name is not in the manual page"; failed=1; }
done < <("$ordeal" help --all | sed -n 's/^  \([a-z][a-z-]*\( [a-z]\+\)\?\)  .*/\1/p')
exit $failed
