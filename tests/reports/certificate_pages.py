# SPDX-License-Identifier: MIT
"""certificate_pages.py DIRECTORY [PICTURES]

The pages of a certificate in Chromium: its rows, its first printed page, and its links.
"""
import json
import subprocess
import sys
import tempfile
from pathlib import Path

from browser import Browser, check_page

directory = Path(sys.argv[1]).resolve()
certificate = json.loads((directory / "certificate.json").read_text())


def check_rows(browser):
    for row in certificate["failures"]:
        text = browser.text(f"#{row['kind']}")
        assert ("not tested" in text) == (not row["scenarios"]), text
        assert row.get("scenario", "") in text, text


def check_first_printed_page(browser):
    with tempfile.NamedTemporaryFile(suffix=".pdf") as file:
        browser.pdf(file.name)
        text = subprocess.run(["pdftotext", "-l", "1", "-layout", file.name, "-"], check=True,
                              capture_output=True, text=True).stdout
    for words in "RTO", "RPO", "lost node", "loss of all nodes":
        assert words in text, f"{words} is not on the first page:\n{text}"


def follow(browser, link):
    page = Path(link.get_property("href").removeprefix("file://"))
    browser.open(page)
    return page


def check_links(browser):
    """Each scenario has one verdict on its three pages, which lead to each other."""
    for index, scenario in enumerate(certificate["scenarios"]):
        if scenario["directory"] is None:
            continue
        browser.open(directory / "certificate.html")
        row = f".scenarios tbody:nth-of-type({index + 1})"
        verdict = browser.text(f"{row} .badge")
        assert follow(browser, browser.one(f"{row} a")) == directory / scenario["directory"] / "report.html"
        if scenario["verdict"] in ("pass", "unsupported"):
            assert browser.text("h1 strong").lower() == verdict, (scenario["name"], verdict)
        assert follow(browser, browser.one("#certificate")) == directory / "certificate.html"
    follow(browser, browser.one("a[href='runs/report.html']"))
    for scenario, badge in zip(certificate["scenarios"], browser.all(".runs .badge"), strict=True):
        assert scenario["verdict"] != "unsupported" or badge.text == "skipped", scenario["name"]
    assert follow(browser, browser.one("#certificate")) == directory / "certificate.html"


with Browser() as chromium:
    check_page(chromium, directory / "certificate.html", Path(sys.argv[2]) if len(sys.argv) > 2 else None)
    check_rows(chromium)
    check_first_printed_page(chromium)
    check_links(chromium)
