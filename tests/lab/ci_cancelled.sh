#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 35 s
# The recipes in docs/ci.md leave a healthy cluster and reports when a job is cancelled
# during a fault: by a signal to its shell alone, and by SIGKILL to all of its processes.
. tests/support/lab.sh "$1" "t-ci-$$"

/usr/bin/python3 - "$work" <<'PYTHON'
import re, sys, yaml
github, gitlab = map(yaml.safe_load, re.findall(r"```yaml\n(.*?)```", open("docs/ci.md").read(), re.S))
steps = {step.get("name"): step.get("run") for step in github["jobs"]["ordeal"]["steps"]}
scripts = {"github-test": steps["Test"], "github-clean": steps["Clean up"] + steps["Summary"],
           "gitlab-test": gitlab["ordeal"]["script"][0], "gitlab-clean": "\n".join(gitlab["ordeal"]["after_script"])}
for name, script in scripts.items():
    open(f"{sys.argv[1]}/{name}", "w").write(script.replace("run ci", "run profile.yaml") + "\n")
PYTHON
printf 'schema: ordeal/profile-1\ntitle: Two\nscenarios: [primary-kill, standby-loss]\n' >"$work/profile.yaml"
lab_up
cp "$labs/$lab/topology.yaml" "$work/staging.yaml"
ordeal=$(realpath "$ordeal")
PATH=$(dirname "$ordeal"):$PATH
export GITHUB_STEP_SUMMARY=$work/summary

cancelled() { # SYSTEM SIGNAL [-]: with "-", the signal goes to the whole process group
    local shell
    rm -rf "$work/results"
    set -m
    (cd "$work" && exec bash -e "$1-test" >job.log 2>&1) &
    shell=$!
    set +m
    until_ok 60 grep -qs '"event":"fault.injected"' "$work/results/01-primary-kill/journal.ndjson"
    kill "-$2" -- "${3-}$shell"
    wait $shell || true
    expect 0 env -C "$work" bash -e "$1-clean"
    expect 0 "$ordeal" status -t "$work/staging.yaml"
    says 'the cluster is healthy'
    grep -q '^## ABORTED' "$work/results/report.md" || fail "$*: $(cat "$work/results/report.md")"
    grep -q '^| 02-standby-loss | not run' "$work/results/report.md" || fail "$*: the profile went on"
}

cancelled github TERM
cancelled gitlab KILL -
