# SPDX-License-Identifier: MIT
"""in_browser.py ORDEAL BENCH_EVALUATE"""
import json
import re
import sys
import tempfile
from pathlib import Path

from selenium.webdriver import ActionChains, Keys
from selenium.webdriver.support.select import Select

import long_run
from browser import Browser, check_page
from recorded import record_runs, report, unpack

MARKUP = "</script><!--<img src=x onerror=alert(1)>'\"&amp;"


def periods(browser):
    """Those that the charts show."""
    return browser.script("return timeline.charts.filter((chart) => chart.graph)"
                          ".map((chart) => chart.graph.xAxisRange())")


def point_at(browser, actions, seconds):
    """By the chart library's own scale, so that a cursor or lane that is off shows."""
    canvas = browser.one(".canvas")
    browser.script("arguments[0].scrollIntoView({block: 'center'})", canvas)
    x = browser.script("return timeline.charts[0].graph.toDomXCoord(arguments[0])", seconds)
    return actions.move_to_element_with_offset(canvas, round(x - canvas.rect["width"] / 2), 0)


def check_hover_and_zoom(browser, run):
    result = json.loads(report(run, 0, "--json"))
    outage = result["outages"][0]
    begin, end = outage["from"] / 1000, outage["to"] / 1000
    browser.open(run / "report.html")
    whole = periods(browser)
    assert re.findall(r"n\d", browser.text(".track.primary")) == ["n1", "n2"]
    point_at(browser, ActionChains(browser.driver), (begin + end) / 2).perform()
    assert browser.text(".chart .key").split() == ["commits", "0"], browser.text(".chart")
    point_at(browser, ActionChains(browser.driver), begin - 1).perform()
    assert 20 < float(browser.text(".chart output")) < 60, browser.text(".chart")

    drag = point_at(browser, ActionChains(browser.driver), begin - 1).click_and_hold()
    point_at(browser, drag, end + 1).release().perform()
    for shown in periods(browser):
        assert abs(shown[0] - begin + 1) < 0.1 and abs(shown[1] - end - 1) < 0.1, (shown, begin, end)
    times = [float(time.get_property("textContent")) for time in browser.all(".line time")]
    assert times and begin - 1.1 < min(times) and max(times) < end + 1.1, times
    ActionChains(browser.driver).double_click().perform()
    assert periods(browser) == whole

    browser.one(".track.outage button").click()
    assert whole[0][0] < periods(browser)[0][0] < begin and end < periods(browser)[0][1] < whole[0][1]
    browser.one("#reset").click()
    assert periods(browser) == whole


def check_keyboard(browser, run):
    """A bar keeps the focus when Enter zooms to it, and the search finds a node and a source."""
    browser.open(run / "report.html")
    whole = periods(browser)
    browser.one(".track.outage button").send_keys(Keys.ENTER)
    assert periods(browser) != whole
    assert browser.script("return document.activeElement.matches('.track.outage button')")
    browser.one("#reset").click()
    browser.one("#log-search").send_keys("n2 ordeal")
    assert {name.text for name in browser.all(".line b")} == {"n2 Ordeal"}


def check_print(browser, run):
    """Every chart is a picture in the PDF, also at the second time."""
    browser.open(run / "report.html", dark=True)
    for _ in range(2):
        browser.pdf(run / "report.pdf")
        assert (run / "report.pdf").read_bytes().count(b"/Subtype /Image") >= len(periods(browser)) > 0


def check_without_scripts(browser, run):
    report(run, 1)
    browser.open(run / "report.html", scripts=False)
    assert browser.one("h1").text.startswith("FAIL")
    assert "500 ms" in browser.one(".check dl").text and browser.one(".bar").is_displayed()


def check_profile_page(browser, top):
    """Its runs were recorded by an earlier release. Only the second has an archiver."""
    runs = [unpack("pass", top / "01-kill"), unpack("archive", top / "02-archive")]
    record_runs(top, [(run.name, {}) for run in runs] + [("03-optional", {"skipped": "no"}), ("04-later", None)])
    report(top, None)
    for width, dark in (1280, False), (390, True):
        browser.open(top / "report.html", width=width, dark=dark)
        cluster = browser.text("#cluster")
        assert re.search(r"n1, n2, n3\s+quorum\s.*ANY 1 .*\s+archiver\s+(wal-g|pgbackrest)", cluster), cluster
        assert [link.get_property("href") for link in browser.all(".runs a") if link.is_displayed()] == [
            (run / "report.html").as_uri() for run in runs]
        assert [chart.rect["width"] > 150 for chart in browser.all(".runs svg")] == [True, True]
        assert browser.fits() and browser.one(".runs").rect["width"] < width
        assert browser.one(".runs rect.warn").rect["width"] >= 1
    check_small_timeline(browser, json.loads((runs[0] / "result.json").read_text())["outages"][0])


def check_small_timeline(browser, outage):
    """The outage begins at the fault, has its true length, and has no commits."""
    fault, begin, length = (int(browser.one(f".runs rect.{tone}").get_dom_attribute(name))
                            for tone, name in [("warn", "x"), ("fail", "x"), ("fail", "width")])
    *_, columns, bottom = map(int, browser.one(".runs svg").get_dom_attribute("viewBox").split())
    line = browser.one(".runs path").get_dom_attribute("d")
    rates = [bottom - int(y) for y in re.findall(r" (\d+)", line)]
    seconds = int(browser.text(".runs figcaption").split()[0])
    assert abs(fault - begin) <= 2, (fault, begin)
    assert abs(length / columns * seconds - (outage["to"] - outage["from"]) / 1000) < 0.5, (length, seconds)
    assert rates[begin // 2] > 0 and rates[begin + length // 2] == 0 and max(rates[begin + length:]) > 0, rates


def check_markup(browser, run):
    """In the title, in the name of the node that fails, in an event and in log lines."""
    node = "n1" + MARKUP.replace("</script>", "<b>")
    for path in [run / "journal.ndjson", *run.glob("samples/*")]:
        path.write_text(path.read_text().replace('"n1"', json.dumps(node)))
        path.rename(path.with_name(path.name.replace("n1", node)))
    start, *events = map(json.loads, (run / "journal.ndjson").read_text().splitlines())
    start["scenario"]["title"] = MARKUP
    next(event for event in events if event["event"] == "ha.promote")["text"] = MARKUP
    (run / "journal.ndjson").write_text("".join(json.dumps(event) + "\n" for event in [start, *events]))
    (run / "logs").mkdir()
    (run / f"logs/{node}-postgresql.log").write_bytes(f"{start['wall']} {MARKUP}".encode() + b"\xff\0end\n")
    record_runs(run.parent, [(run.name, {})], title=MARKUP, name=MARKUP)
    report(run.parent, None)

    for page in run.parent / "report.html", run / "report.html":
        browser.open(page)
        assert browser.text("h1 span") == MARKUP and browser.driver.title.endswith(MARKUP)
        assert not browser.all("img")
    point_at(browser, ActionChains(browser.driver), 3).perform()
    assert node in browser.text("#charts") and node in browser.text(".track.fault")
    assert f"ha.promote: {MARKUP}" in browser.text("#log-lines")
    Select(browser.one("#log-source")).select_by_visible_text("source postgresql")
    assert browser.text("#log-lines").split("\n") == ["0.000", f"{node} postgresql {MARKUP}? end"]
    assert not browser.all("img")


def highest_ink(browser, title):
    """The highest value at which a chart has a pixel in the color of its third line."""
    return browser.script("""
        const { graph } = timeline.charts.find((chart) => chart.data.title === arguments[0]);
        const canvas = graph.graphDiv.querySelector("canvas");
        const { data } = canvas.getContext("2d").getImageData(0, 0, canvas.width, canvas.height);
        for (let i = 0; i < data.length; i += 4)
          if (data[i + 3] > 60 && data[i + 1] > data[i] + 60 && data[i + 1] > data[i + 2])
            return graph.toDataYCoord(i / 4 / canvas.width * canvas.clientHeight / canvas.height);
        """, title)


def check_long_run(browser, run):
    report(run, None)
    size = (run / "report.html").stat().st_size
    browser.command("Performance.enable", timeDomain="threadTicks")
    browser.open(run / "report.html")
    metrics = {one["name"]: one["value"] for one in browser.command("Performance.getMetrics")["metrics"]}
    loaded = browser.script("return performance.getEntriesByType('navigation')[0].loadEventEnd") / 1000
    print(f"table: 30 minutes on 5 nodes: {size / 1e6:.2f} MB, opens in {loaded:.2f} s, "
          f"{metrics['TaskDuration']:.2f} s of CPU")
    assert size < 5e6 and metrics["TaskDuration"] < 2  # other load changes CPU time least
    assert periods(browser)[0][1] >= 1800 and len(browser.all(".chart:not([hidden]) .key")) > 35
    assert highest_ink(browser, "Memory of PostgreSQL's cgroup, with page cache and faults") > 0.9 * long_run.SPIKE_MIB
    assert browser.one(".track.outage button").rect["width"] >= 3
    assert re.search(r"has \d+ of 450000 log lines", browser.text("#log-remark"))


with tempfile.TemporaryDirectory() as name, Browser() as chromium:
    work = Path(name)
    check_hover_and_zoom(chromium, unpack("pass", work / "repeats/01"))
    check_keyboard(chromium, work / "repeats/01")
    check_print(chromium, work / "repeats/01")
    check_without_scripts(chromium, unpack("fail", work / "repeats/02"))
    unpack("aborted", work / "repeats/03")
    report(work / "repeats", 1)
    for directory in "repeats", "repeats/01", "repeats/03":
        check_page(chromium, work / directory / "report.html", None)
    check_profile_page(chromium, work / "profile")
    check_markup(chromium, unpack("pass", work / "markup/01-markup"))
    check_long_run(chromium, long_run.build(sys.argv[2], work))
