# SPDX-License-Identifier: MIT
"""play.py ORDEAL TOPOLOGY DIRECTORY [PICTURES]

An operator at a terminal, and a big screen. One game day is played to its end, one has an outage,
and one is suspended during its fault.
"""
import json
import os
import pathlib
import re
import signal
import subprocess
import sys

import jsonschema
from browser import Browser
from terminal import Terminal

ordeal, topology, work = sys.argv[1], sys.argv[2], pathlib.Path(sys.argv[3])
pictures = pathlib.Path(sys.argv[4]) if len(sys.argv) > 4 else None
MARKUP = "<img src=x onerror=alert(1)> </script> paged"


def gameday(scenario, run):
    return Terminal([ordeal, "gameday", f"tests/lab/gameday/{scenario}.yaml", "-t", topology,
                     "-o", str(run)])


def events(run, name):
    lines = (run / "journal.ndjson").read_text().split("\n")[:-1]
    return [event for event in map(json.loads, lines) if event["event"] == name]


def shows(browser, words, selector="body"):
    browser.wait(lambda: words in browser.text(selector), f"{words} on the page")


def timeline(browser):
    return json.loads(browser.script(
        "return document.getElementById('timeline-data')?.textContent ?? '{}'"))


def lane(browser, name):
    return [span["label"] for span in timeline(browser).get("spans", []) if span["lane"] == name]


def await_refresh(browser, seconds=1):
    """Until the page shows so much more of the run."""
    now = browser.wait(lambda: timeline(browser).get("end"), "the timeline")
    browser.wait(lambda: timeline(browser).get("end", 0) > now + seconds, "a newer page")


def picture(browser, name):
    if pictures:
        browser.screenshot(pictures / f"{name}.png")


def only_go_starts_a_step(terminal, browser, run):
    terminal.type("go\ngo")
    standby = terminal.expect(r"Step 1 of 2: freeze(?s:.*)now: (n\d)")
    terminal.expect(r"expect +no failover(?s:.*)Start step freeze\?")
    terminal.type("\n\nog\n")
    terminal.expect(r'Ignored go(?s:.*)Unknown command "og"')
    browser.open(run / "report.html", height=600)
    shows(browser, f"Next is step freeze: process.freeze on {standby}")
    await_refresh(browser, 5)
    assert not events(run, "step.start")
    assert "RUNNING" in browser.text("h1") and "PASS" not in browser.text()
    charts = {chart["title"]: chart["lines"] for chart in timeline(browser)["charts"]["list"]}
    drawn = {value for value in charts["Throughput"][0]["values"] if value is not None}
    measured = [event["rate"] for event in events(run, "load.status")]
    assert len(drawn) > 0 and max(drawn) > 0 and charts["Commit latency"], charts
    assert all(any(abs(value - rate) <= 1 for rate in measured) for value in drawn), (drawn, measured)
    return standby


def the_view_survives_a_refresh(browser):
    view = "return [document.getElementById('range')?.innerText, scrollY]"
    before = browser.script("""
        const search = document.getElementById("log-search");
        search.value = "n1 ordeal";
        search.focus();
        document.getElementById("zoom-in").click();
        scrollTo(0, 300);""" + view)
    await_refresh(browser, 2)
    assert before[1] == 300
    browser.wait(lambda: browser.script(view)[0].split(" of ")[0] == before[0].split(" of ")[0]
                 and browser.script(view)[1] == 300, f"the view {before}")
    browser.wait(lambda: browser.script("return document.activeElement.value") == "n1 ordeal", "the search")
    browser.script("document.activeElement.value = ''; document.getElementById('reset').click(); scrollTo(0, 0)")


def a_fault_ends_while_the_operator_thinks(terminal, browser, run, standby):
    terminal.type("GO\n")
    terminal.expect(f"process.freeze on {standby}: active")
    terminal.type(f"note {MARKUP}\x1b[2J\n")
    terminal.expect(r"  note: <img[^\x1b\n]*\n")
    primary = terminal.expect(r"Step 2 of 2: kill(?s:.*)now: (n\d)")
    terminal.expect(r"Start step kill\?")
    shows(browser, MARKUP)
    await_refresh(browser, 2)
    held = (events(run, "fault.undone")[0]["undone_ns"] - events(run, "fault.injected")[0]["f1_ns"])
    assert 3e9 <= held < 5e9 and len(events(run, "step.start")) == 1, held
    assert lane(browser, "fault") == [f"process.freeze on {standby}"]
    assert lane(browser, "primary") == [f"{primary}, timeline 1"]


def the_failover_is_shown(terminal, browser):
    terminal.type("g\n")
    terminal.expect("writes are unavailable")
    terminal.type("n alert fired\n")
    terminal.expect("You can add closing notes")
    terminal.type("comment went well\n")
    shows(browser, "went well")
    assert "RUNNING" in browser.text("h1")
    assert lane(browser, "outage") and len(lane(browser, "primary")) == 2
    assert "provisional" not in browser.text()
    picture(browser, "live")
    return browser.wait(lambda: browser.text("#gameday + .scroll"), "the times"), lane(browser, "outage")


def the_record_is_complete(terminal, browser, run):
    terminal.type("done\n")
    terminal.expect(r"PASS(?s:.*)step kill: time to detect: \d.* time to recover: \d")
    assert terminal.wait() == 0
    shows(browser, "PASS", "h1")
    assert not browser.all("meta[http-equiv=refresh]") and not browser.all("img")
    assert "time to detect" in browser.text().lower() and MARKUP in browser.text()
    picture(browser, "final")
    reports = {name: (run / name).read_text() for name in ("result.json", "report.txt", "report.html")}
    result = json.loads(reports["result.json"])
    jsonschema.validate(result, json.loads(pathlib.Path("docs/result.schema.json").read_text()))
    kill, noted = result["gameday"]["steps"][1], result["gameday"]["notes"][1]
    assert kill["first_note"] == "alert fired" and kill["time_to_detect_ms"] > 900, kill
    assert abs(kill["time_to_detect_ms"] - (noted["at"] - kill["at"])) < 50, kill
    back = max(outage["to"] for outage in result["outages"])
    assert abs(kill["time_to_recover_ms"] - (back - kill["at"])) < 1, kill
    assert kill["time_to_recover_ms"] > result["failover"]["time_ms"] - 1, kill
    assert [made["decision"] for made in result["gameday"]["decisions"]] == ["go", "go"]
    assert [step["offset_ms"] for step in events(run, "step.start")] == [0, 3000]
    assert events(run, "baseline")[-1]["from"] > events(run, "baseline")[0]["from"]
    subprocess.run([ordeal, "report", run], check=True, stdout=subprocess.DEVNULL)
    assert all((run / name).read_text() == text for name, text in reports.items())


def play(browser):
    run = work / "played"
    with gameday("two-steps", run) as terminal:
        standby = only_go_starts_a_step(terminal, browser, run)
        the_view_survives_a_refresh(browser)
        a_fault_ends_while_the_operator_thinks(terminal, browser, run, standby)
        live = the_failover_is_shown(terminal, browser)
        the_record_is_complete(terminal, browser, run)
        assert live == (browser.text("#gameday + .scroll"), lane(browser, "outage")), live
        print(terminal.text())


def watch_an_outage(browser):
    run = work / "outage"
    with gameday("outage", run) as terminal:
        terminal.expect(r"Start step kill\?")
        browser.open(run / "report.html")
        shows(browser, "primary", "#members")
        calm = browser.wait(lambda: banner_color(browser), "the banner")
        terminal.type("go\n")
        shows(browser, "OUTAGE", "h1")
        browser.wait(lambda: banner_color(browser) not in (None, calm), "another color")
        browser.wait(lambda: browser.text("#members").split().count("down") == 4, "two members that are down")
        browser.wait(lambda: re.search(r"Step watch\s+0:\d\d left", browser.text("#steps")), "the time left")
        shows(browser, "provisional")
        picture(browser, "outage")
        terminal.expect("You can add closing notes")
        terminal.type("done\n")
        assert terminal.wait() == 0


def banner_color(browser):
    return browser.script("const banner = document.querySelector('.verdict');"
                          "return banner && getComputedStyle(banner).backgroundColor")


def has_fault():
    status = subprocess.run([ordeal, "status", "-t", topology], capture_output=True, text=True)
    assert "n1" in status.stdout, status
    return "process.freeze" in status.stdout


def suspend(browser):
    run = work / "suspended"
    with gameday("long-fault", run) as terminal:
        terminal.expect(r"Start step freeze\?")
        terminal.type("go\n")
        terminal.expect(r"process.freeze on n\d: active")
        browser.open(run / "report.html")
        shows(browser, "Active: process.freeze")
        assert has_fault() and "out of date" not in browser.text()
        os.kill(terminal.pid, signal.SIGSTOP)
        browser.wait(lambda: not has_fault(), "the end of the lease")
        shows(browser, "out of date")
        picture(browser, "stale")
        os.kill(terminal.pid, signal.SIGCONT)
        terminal.expect("You can add closing notes")
        terminal.type("\x04")
        terminal.expect(r"ABORTED\S* +ordeal was suspended for \d+ s")
        assert terminal.wait() == 3
        assert events(run, "fault.undone")[0]["by"] == "lease"


with Browser() as big_screen:
    play(big_screen)
    watch_an_outage(big_screen)
    suspend(big_screen)
