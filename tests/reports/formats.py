# SPDX-License-Identifier: MIT
"""formats.py ORDEAL"""
import json
import re
import subprocess
import tarfile
import tempfile
from pathlib import Path
from xml.etree import ElementTree

import jsonschema

from recorded import record_runs, report, unpack

MARKUP = ("<img src=x onerror=a()> ]]> &amp; *a* **b** _c_ ~~d~~ `e` [f](g) ![h](i) | \\| http://j.example "
          "www.k.example l@m.example \x1b[2J\n# n\n- o\\")


def changes(now, exit_code, baseline):
    found = json.loads(report(now, exit_code, "--baseline", baseline, "--json"))["baseline"]
    listed = {(one["scenario"], one["check"]): one["change"] for one in found["checks"] if one["change"] != "none"}
    assert found["newly_failing"] == list(listed.values()).count("newly-fails"), found
    return listed


def check_runs(good, slow, aborted):
    assert changes(slow, 1, good) == {("fail", "failover-time"): "newly-fails"}
    assert changes(good, 0, slow) == {("pass", "failover-time"): "fixed"}
    assert changes(slow, 1, slow) == {("fail", "failover-time"): "still-fails"}
    assert changes(aborted, 3, good)["aborted", "failover-time"] == "not-decided"
    assert re.search(r"failover-time +pass, 2.687 s +fail, 2.379 s +500 ms, was 30 s +NEWLY FAILS",
                     report(slow, 1, "--baseline", good))
    for name in "text", "full", "junit", "markdown", "html":
        assert "1 check newly fails" in report(slow, 1, "--baseline", good, "--format", name), name
    jsonschema.validate(json.loads(report(slow, 1, "--baseline", good, "--json")),
                        json.loads(Path("docs/result.schema.json").read_text()))
    assert not [path for path in slow.iterdir() if path.is_file() and b"newly" in path.read_bytes()]
    assert "--baseline: " in report(good, 4, "--baseline", good / "missing")


def check_profiles(before, now):
    for top, runs in (before, ["pass", "pass", "pass"]), (now, ["pass", "fail"]):
        for number, name in enumerate(runs, 1):
            unpack(name, top / f"0{number}-{'kill' if number < 3 else 'gone'}")
    record_runs(before, [("01-kill", {}), ("02-kill", {}), ("03-gone", {})])
    record_runs(now, [("01-kill", {}), ("02-kill", {}), ("03-new", None)])
    files = {path: path.stat().st_mtime_ns for path in before.rglob("*")}
    assert changes(now, 1, before) == {("kill", "failover-time"): "newly-fails"}
    text = report(now, 1, "--baseline", before)
    assert "only the baseline has gone" in text and "the baseline has no run of new" in text, text
    assert "| kill: failover-time | pass, 2.687 s |" in report(now, 1, "--baseline", before, "--format", "markdown")
    assert files == {path: path.stat().st_mtime_ns for path in before.rglob("*")}, "the baseline was written"


def comparison(now, baseline):
    """Of a certificate, a line of stderr follows the JSON."""
    return json.JSONDecoder().raw_decode(report(now, None, "--baseline", baseline, "--json"))[0]["baseline"]


def edit(path, old, new):
    assert old in path.read_text(), (path, old)
    path.write_text(path.read_text().replace(old, new))


def check_figures(kill, partition, aborted):
    outage = comparison(partition, kill)["figures"][0]
    assert (outage["figure"], outage["change"], outage["moved"]) == ("outage", "unclear", "waiting for the manager")
    for side, run in ("baseline", kill), ("now", partition):
        stated = re.search(r"unavailable for (\S+) s ± (\S+) s", report(run, 0))
        assert [f"{outage[side][key] / 1000:.3f}" for key in ("mean", "error")] == list(stated.groups()), outage
        assert abs(sum(phase[side]["mean"] for phase in outage["phases"]) - outage[side]["mean"]) < 100, outage
    for name in "text", "full", "junit", "markdown", "html":
        text = report(partition, 0, "--baseline", kill, "--format", name)
        assert re.search(r"waiting for the manager\W+(td\W)?1.09 s.*2.85 s.*1.76 s, moved most", text), name
        assert "beyond the error" in text and "from run to run" in text, name
    assert comparison(kill, kill)["figures"][0]["change"] == "within-error"
    assert comparison(aborted, kill)["figures"][0]["change"] == "unknown"


def check_repeats(before, now):
    """The worst run is the same on both sides."""
    for top, runs in (before, ["partition"] * 3), (now, ["partition", "pass", "pass", "pass"]):
        record_runs(top, [(unpack(name, top / f"0{i}").name, {}) for i, name in enumerate(runs, 1)], repeats=True)
    outage = comparison(now, before)["figures"][0]
    assert (outage["baseline"]["runs"], outage["now"]["runs"]) == (3, 4), outage
    assert outage["now"]["max"] == outage["baseline"]["max"], outage
    assert round(outage["now"]["mean"]) == round((4262 + 3 * 2687) / 4), outage
    assert outage["change"] == "within-spread" and outage["interval"][0] < 0 < outage["interval"][1], outage


def check_settings(before, now):
    """Runs of earlier releases have only the manager's."""
    edit(now / "journal.ndjson", '"ttl":20', '"ttl":30')
    edit(now / "journal.ndjson", '"production":', '"settings":"jit=off","production":')
    found = comparison(now, before)
    assert found["settings"] == ["--set: not given -> jit=off", "ttl: 20 -> 30 (patroni)"], found
    assert f"PostgreSQL's settings: {before} has no record of them" in found["not_compared"], found
    for damage in "{", "[1]", '{"nodes": 1, "ha": {"settings": [{}]}}', '{"nodes": {"n1": {"member": [1]}}}':
        (now / "cluster.json").write_text(damage)
        assert comparison(now, before)["not_compared"] and comparison(before, now)["not_compared"], damage
        assert comparison(now, now)["settings"] == [], damage


def check_certificates(top):
    for name in "before", "now":
        with tarfile.open("tests/fixtures/certificate.tar.xz") as tar:
            tar.extractall(top / name)
    before, now = top / "before/certificate", top / "now/certificate"
    state = json.loads((now / "state.json").read_text())
    for name in "n1", "n3":
        state["cluster"]["nodes"][name]["postgresql"]["wal_sender_timeout"] = MARKUP
    state["cluster"]["ha"]["settings"]["detect_ms"] = 7
    (now / "state.json").write_text(json.dumps(state))
    found = comparison(now, before)
    assert sorted(found["settings"]) == [
        "detect_ms: 1000 -> 7 (manual)", f"wal_sender_timeout: 5000 -> {MARKUP} (n1, n3)"], found
    assert found["figures"][0]["change"] == "within-error", found
    assert comparison(now / "runs", before / "runs")["settings"] == found["settings"]
    assert "\x1b" not in report(now, None, "--baseline", before)
    assert "<img src=x" not in report(now, None, "--baseline", before, "--format", "html")
    markdown = report(now, None, "--baseline", before, "--format", "markdown")
    assert rendered(markdown).find(".//img") is None


def check_version(top):
    """Every report names the version that recorded its runs."""
    run = unpack("pass", top / "01-kill")
    journal = run / "journal.ndjson"
    journal.write_text(re.sub(r'"ordeal":"[^"]*"', '"ordeal":"0.9.1+abcd1234"', journal.read_text(), count=1))
    record_runs(top, [(run.name, {})])
    for directory in run, top:
        for name in ["text", "json", "junit", "markdown", "html"] + ["full"] * (directory == run):
            assert "0.9.1+abcd1234" in report(directory, 0, "--format", name), (directory, name)


def rendered(markdown):
    page = subprocess.run(["cmark-gfm", "--unsafe", "-e", "table", "-e", "autolink", "-e", "strikethrough"],
                          input=markdown, capture_output=True, text=True, check=True).stdout
    return ElementTree.fromstring(f"<body>{page.replace('<br>', ' ')}</body>")


def check_markup(run):
    """In the title, in the name of the node that fails, and in the name of the baseline."""
    journal = run / "journal.ndjson"
    start, *events = journal.read_text().replace('"n2"', json.dumps("n2<i>*|*")).splitlines()
    start = json.loads(start)
    start["scenario"]["title"] = MARKUP
    journal.write_text("\n".join([json.dumps(start), *events, ""]))
    record_runs(run.parent, [(run.name, {})], title=MARKUP, name=MARKUP, exit_code=1, reason=MARKUP)
    baseline = unpack("pass", run.parent.parent / "<b>*a*\x1b|")
    plain = re.sub("[\x1b\n]", " ", MARKUP)
    for directory in run, run.parent:
        body = rendered(report(directory, None, "--format", "markdown", "--baseline", baseline))
        assert {one.tag for one in body.iter()} <= set("body h2 p strong ul li table thead tbody tr th td".split())
        assert body.find("h2").text.replace("\u2060", "").endswith(plain), body.find("h2").text
        assert "\x1b" not in report(directory, None, "--baseline", baseline)
        assert ElementTree.fromstring(report(directory, None, "--format", "junit")).find(".//img") is None
    assert "process.kill on n2<i>*|* at" in "".join(rendered((run / "report.md").read_text()).itertext())
    assert json.loads(report(run, None, "--json"))["title"] == MARKUP
    assert "\x1b" not in report(run, None, "--verbose")


with tempfile.TemporaryDirectory() as folder:
    work = Path(folder)
    check_runs(*(unpack(name, work / name) for name in ("pass", "fail", "aborted")))
    check_profiles(work / "before", work / "now")
    check_figures(work / "pass", unpack("partition", work / "partition"), work / "aborted")
    check_repeats(work / "three", work / "four")
    check_settings(unpack("patroni", work / "ttl-20"), unpack("patroni", work / "ttl-30"))
    check_certificates(work / "certificates")
    check_markup(unpack("fail", work / "markup/01-markup"))
    check_version(work / "version")
