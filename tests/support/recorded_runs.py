# SPDX-License-Identifier: MIT
"""Evaluates the runs of tests/fixtures/runs, and compares with the result.json recorded in them.

usage: recorded_runs.py ORDEAL
"""
import glob
import json
import os
import shutil
import subprocess
import sys
import tarfile
import tempfile
from fnmatch import fnmatch

from junitparser import Error, Failure, JUnitXml

WORDING = {"text", "reasons", "weaknesses", "unjudged", "warnings"}
ANY = object()
# What is evaluated differently today: a pattern for RUN.KEY.KEY, and today's value or ANY. A check
# goes by its name, as in "oom.checks.failover-time.value". Each entry must match a difference.
CHANGED = {
    "*.ledger.aborted": ANY,  # docs/run-directory.md gives the reason
    # The limitation of failover-time has one more sentence.
    "oom.limitations.2": ANY,
    "patroni.limitations.2": ANY,
    "stalled.limitations.3": ANY,
    "too-slow.limitations.3": ANY,
    # An error covers the whole interval, and the time at which the fault took effect.
    "*.details.time_error_ms": ANY,
    "*.new_connections.resolution_ms": ANY,
    "*.single-writer.resolution": ANY,  # two intervals of the probes
    "too-slow.reason": ANY,  # names the largest phase
    # Its load workers were stopped, which is no outage.
    "stalled.checks.failover-time.verdict": "pass",
    "stalled.reason": ANY,
    "stalled.outages": [],
    "stalled.*.outage_union_ms": 486.21,
    "stalled.*.new_connections.outage_ms": 744.908,
    "stalled.*.brownout.resolution_ms": 833.16,
}


def differences(then, now, path):
    if path.endswith(".checks"):  # newer checks come last, and do not count in an older run
        now = now[:len(then)] + [check for check in now[len(then):] if check["counts"]]
    if isinstance(then, dict) and isinstance(now, dict):
        for key in then:
            if key not in now:
                raise AssertionError(f"{path}.{key} is gone")
            if key not in WORDING:
                yield from differences(then[key], now[key], f"{path}.{key}")
    elif isinstance(then, list) and isinstance(now, list) and len(then) == len(now):
        for index, (old, new) in enumerate(zip(then, now)):
            yield from differences(old, new, f"{path}.{old['name'] if path.endswith('.checks') else index}")
    elif then != now:
        yield path, then, now


def unexpected(found):
    for path, then, now in found:
        if not any(fnmatch(path, pattern) and value in (ANY, now) for pattern, value in CHANGED.items()):
            yield f"{path} was {then!r}, is {now!r}"
    for pattern in CHANGED:
        if not any(fnmatch(path, pattern) for path, _, _ in found):
            yield f"{pattern} has not changed"


def report(run):
    done = subprocess.run([sys.argv[1], "report", run, "--json"], stdout=subprocess.PIPE)
    result = json.loads(done.stdout)
    assert done.returncode == result["exit_code"], (run, done.returncode)
    return result


def check_junit(run, result):
    document = JUnitXml.fromfile(os.path.join(run, "junit.xml"))
    counts = document.tests, document.failures, document.errors, document.skipped
    document.update_statistics()
    assert counts == (document.tests, document.failures, document.errors, document.skipped), run
    cases = {case.name: case.result for suite in document for case in suite}
    kinds = {name: [type(one) for one in found] for name, found in cases.items()}
    assert kinds.pop("verdict") == {0: [], 1: [Failure]}.get(result["exit_code"], [Error]), run
    counted = {check["name"]: check["verdict"] for check in result["checks"] if check["counts"]}
    assert kinds.keys() == counted.keys(), (run, kinds)
    for name, verdict in counted.items():
        assert kinds[name] == {"pass": [], "fail": [Failure], "inconclusive": [Error]}[verdict]
    return cases["verdict"]


def check_hostile_text(run):
    """What a node or an operator says stays text."""
    path = os.path.join(run, "journal.ndjson")
    with open(path) as journal:
        *lines, end = journal
    end = json.loads(end) | {"reason": '</error>]]> & "q" \x01\x1b\uffff gr\u00fc\u00df'}
    with open(path, "w") as journal:
        journal.writelines(lines + [json.dumps(end) + "\n"])
    verdict = check_junit(run, report(run))
    assert verdict[0].message == '</error>]]> & "q" ??? gr\u00fc\u00df', verdict[0].message


def check_cut_samples(run):
    """These runs have synchronous_standby_names only in their samples."""
    for path in glob.glob(os.path.join(run, "samples", "*.ndjson")):
        with open(path) as file:
            lines = file.readlines()
        with open(path, "w") as file:
            file.writelines(lines[:3])
    result = report(run)
    assert result["verdict"] == "inconclusive"
    space, = (check for check in result["checks"] if check["name"] == "space")
    assert space["verdict"] == "inconclusive" and "cut off" in space["text"], space


def check_foreign_samples(run, other):
    shutil.copytree(os.path.join(other, "samples"), os.path.join(run, "samples"), dirs_exist_ok=True)
    space, = (check for check in report(run)["checks"] if check["name"] == "space")
    assert space["verdict"] == "inconclusive" and "belong to run" in space["text"], space


def check_unreadable(run):
    """The JUnit file of the earlier report must not stay green."""
    open(os.path.join(run, "journal.ndjson"), "w").close()
    assert subprocess.run([sys.argv[1], "report", run], stderr=subprocess.DEVNULL).returncode == 4
    assert JUnitXml.fromfile(os.path.join(run, "junit.xml")).errors == 1


def check_certificate(work):
    """Its run opens, and no file that the signature covers is rewritten."""
    with tarfile.open("tests/fixtures/certificate.tar.xz") as tar:
        tar.extractall(work)
        assert report(os.path.join(work, "certificate", "runs", "01-primary-kill"))["defects"] == []
        assert report(os.path.join(work, "certificate"))["runs"][0]["verdict"] == "pass"
        for member in filter(tarfile.TarInfo.isfile, tar):
            assert os.path.getmtime(os.path.join(work, member.name)) == member.mtime, member.name


with tempfile.TemporaryDirectory() as work:
    verdicts, found = set(), []
    for archive in sorted(glob.glob("tests/fixtures/runs/*.tar.xz")):
        name = os.path.basename(archive).removesuffix(".tar.xz")
        with tarfile.open(archive) as tar:
            tar.extractall(work)
        with open(os.path.join(work, name, "result.json")) as file:
            recorded = json.load(file)
        result = report(os.path.join(work, name))
        found += differences(recorded, result, name)
        differs = result["verdict"] != recorded["verdict"]
        assert result["recorded_verdict"] == (recorded["verdict"] if differs else None), name
        assert result["defects"] == [], result["defects"]
        check_junit(os.path.join(work, name), result)
        verdicts.add(result["verdict"])
    problems = list(unexpected(found))
    assert not problems, "\n".join(problems)
    assert verdicts == {"pass", "fail", "inconclusive", "aborted"}, verdicts
    check_certificate(work)
    check_hostile_text(os.path.join(work, "aborted"))
    check_cut_samples(os.path.join(work, "pass"))
    check_foreign_samples(os.path.join(work, "fail"), os.path.join(work, "archive"))
    check_unreadable(os.path.join(work, "partition"))
