# SPDX-License-Identifier: MIT
"""Evaluates the runs of tests/fixtures/runs, and compares with the result.json recorded in them.

usage: recorded_runs.py ORDEAL
"""
import glob
import html
import json
import os
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
from fnmatch import fnmatch

from junitparser import Error, Failure, JUnitXml

WORDING = {"text", "reasons", "weaknesses", "unjudged", "warnings", "limitations"}
ANY = object()
# What is evaluated differently today: a pattern for RUN.KEY.KEY, and today's value or ANY. A check
# goes by its name, as in "oom.checks.failover-time.value". Each entry must match a difference.
CHANGED = {
    "*.ledger.aborted": ANY,  # docs/run-directory.md gives the reason
    # An error covers the whole interval, and the time at which the fault took effect.
    "*.details.time_error_ms": ANY,
    "*.new_connections.resolution_ms": ANY,
    "*.single-writer.resolution": ANY,  # two intervals of the probes
    "too-slow.reason": ANY,  # names the largest phase
    "*.details.phases.*": ANY,  # they have the times of `time_spent`
    "*.failover.phases.*": ANY,
    # Its load workers were stopped, which is no outage.
    "stalled.checks.failover-time.verdict": "pass",
    "stalled.reason": ANY,
    "stalled.outages": [],
    "stalled.*.outage_union_ms": 486.21,
    "stalled.*.new_connections.outage_ms": 744.908,
    # Normal service that relapses within 10 s counts as poor time.
    "oom.*.brownout.at_least_ms": 1725.431,
    "patroni.*.brownout.at_least_ms": 6243.527,
    "too-slow.*.brownout.at_least_ms": 86.669,
    "*.brownout.resolution_ms": 300.0,
    # The killed standby streamed again on its timeline, so the gap in the probes hides no writer.
    "stalled.checks.single-writer.verdict": "pass",
    "stalled.verdict": "pass",
    "stalled.exit_code": 0,
}


def differences(then, now, path):
    if path.endswith(".checks"):  # newer checks come last, and do not count in an older run
        now = now[:len(then)] + [check for check in now[len(then):] if check["counts"]]
    if path.endswith(".time_series.series"):  # there are more of them today
        now = [series for series in now if series["name"] in {old["name"] for old in then}]
    if path.endswith(".failover.phases") and then:
        assert abs(sum(then.values()) - sum(now.values())) < 0.01, path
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


def read_words(run, name):
    with open(os.path.join(run, name)) as file:
        text = file.read()
    if name.endswith((".html", ".xml")):
        text = re.sub(r"(?s)<(script|style).*?</\1>|<[^>]*>", " ", text)
    return " ".join(html.unescape(text).replace("\\", "").split())


def check_wording(run, result, *causes):
    """No report has JSON or a cut word, and a summary states each failure once."""
    for name in "summary.txt", "report.txt", "report.md", "junit.xml", "report.html":
        found = re.search(r'[{[]"|\w\.\.\.', read_words(run, name))
        assert not found, (run, name, found.string[max(found.start() - 60, 0):found.end() + 60])
    failures = result["reasons"] + [check["text"] for check in result["checks"]
                                    if check["counts"] and check["verdict"] in ("fail", "inconclusive")]
    for name in "summary.txt", "report.md":
        text = read_words(run, name)
        for failure in failures:
            assert text.count(failure[:50]) <= 1, (failure, text)
        for cause in causes:
            assert text.count(cause) == 1, (cause, text)


def check_not_recovered(passed):
    """Differences as release 1.1 records them: as JSON, of at most 400 bytes."""
    def changed(section, what, before, after):
        before, after = (json.dumps(state, separators=(",", ":"))[:400] for state in (before, after))
        return {"class": section, "change": "changed", "key": "x", "what": what, "before": before,
                "after": after, "ours": False, "remedy": None}

    error = ('could not connect to 10.77.0.3 port 5432 as ordeal_admin: connection to server at '
             '"10.77.0.3", port 5432 failed: Connection refused; Is the server running on that '
             'host and accepting TCP/IP connections?')
    stopped = changed("postgres", f"could not check PostgreSQL ({error})", {"answer": "answers"},
                      {"answer": error})
    role = changed("roles", "role app", {"limit": 5, "login": True}, {"limit": 5, "login": False})
    rule = changed("nft", 'nft rule [{"drop":null}]', {"set": []}, {"set": ["192.0.2.1"] * 99})
    timeout = {"event": "recovery.timeout", "ms": 30000, "whose": "Patroni",
               "text": "the cluster is not healthy: n3: data directory is missing",
               "missing": [{"node": "n3", "text": "data directory is missing"}]}
    for index, (left, recovery, causes) in enumerate([
            ({"n3": [stopped]}, timeout, ["did not recover: n3", "directory is missing", "refused"]),
            ({"n2": [changed("roles", f"role r{i}", {"limit": 1}, {"limit": 2}) for i in range(12)],
              "n3": [role]}, None, ["role r0", "role app"]),
            ({"n2": [stopped], "n3": [role]}, None, ["refused", "from login true to login false"]),
            ({"n3": [rule]}, None, ["nft rule (drop null): changed from set none", "192.0.2.1, ..."])]):
        run = shutil.copytree(passed, f"{passed}-{index}")
        with open(os.path.join(passed, "journal.ndjson")) as old, \
                open(os.path.join(run, "journal.ndjson"), "w") as new:
            for event in map(json.loads, old):
                if event["event"] == "residue" and event["node"] in left:
                    event |= {"clean": False, "differences": left[event["node"]]}
                elif event["event"] == "recovered" and recovery:
                    event = {"seq": event["seq"], "t": event["t"]} | recovery
                print(json.dumps(event), file=new)
        result = report(run)
        assert result["verdict"] == "not-recovered" and causes[0] in result["reason"], result["reason"]
        check_wording(run, result, *causes)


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
        check_wording(os.path.join(work, name), result)
        verdicts.add(result["verdict"])
    problems = list(unexpected(found))
    assert not problems, "\n".join(problems)
    assert verdicts == {"pass", "fail", "inconclusive", "aborted"}, verdicts
    check_certificate(work)
    check_not_recovered(os.path.join(work, "pass"))
    check_hostile_text(os.path.join(work, "aborted"))
    check_cut_samples(os.path.join(work, "pass"))
    check_foreign_samples(os.path.join(work, "fail"), os.path.join(work, "archive"))
    check_unreadable(os.path.join(work, "partition"))
