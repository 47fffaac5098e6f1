# SPDX-License-Identifier: MIT
"""Headless Chromium for the tests of HTML pages. Use it with /usr/bin/python3.

    with Browser() as browser:
        browser.open("report.html", width=390, dark=True)
        assert browser.text("h1").startswith("PASS")
        browser.screenshot("narrow.png")

Opening another page and leaving the block fail if a page has logged an error or a warning, or has
asked for anything but its own file. No host name resolves.

As a program, it checks each page wide and narrow, light and dark, and in print. With a directory,
it leaves the pictures there:

    browser.py [--pictures DIRECTORY] PAGE...
"""
import argparse
import base64
import json
import pathlib

from selenium import webdriver
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.by import By
from selenium.webdriver.support.wait import WebDriverWait

WIDE, NARROW = 1280, 390
ARGUMENTS = ["--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage",
             "--hide-scrollbars", "--disable-background-networking", "--disable-component-update",
             "--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND"]


class Browser:
    def __init__(self):
        options = webdriver.ChromeOptions()
        options.binary_location = "/usr/bin/chromium"
        for argument in ARGUMENTS:
            options.add_argument(argument)
        options.set_capability("goog:loggingPrefs", {"browser": "ALL", "performance": "ALL"})
        options.ignore_local_proxy_environment_variables()
        self.driver = webdriver.Chrome(service=Service("/usr/bin/chromedriver"), options=options)
        self.opened = set()

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        try:
            if failure is None:
                self.check()
        finally:
            self.driver.quit()

    def command(self, name, **parameters):
        """A command of the Chrome DevTools Protocol."""
        return self.driver.execute_cdp_cmd(name, parameters)

    def open(self, path, width=WIDE, height=900, dark=False, scripts=True):
        self.check()
        self.command("Emulation.setDeviceMetricsOverride", width=width, height=height,
                     deviceScaleFactor=1, mobile=False)
        self.command("Emulation.setEmulatedMedia", features=[
            {"name": "prefers-color-scheme", "value": "dark" if dark else "light"}])
        self.command("Emulation.setScriptExecutionDisabled", value=not scripts)
        address = pathlib.Path(path).resolve().as_uri()
        self.opened.add(address)
        self.driver.get(address)

    def requests(self):
        events = (json.loads(entry["message"])["message"]
                  for entry in self.driver.get_log("performance"))
        return [event["params"]["request"]["url"] for event in events
                if event["method"] == "Network.requestWillBeSent"
                and event["params"]["documentURL"].startswith(("file:", "http"))]

    def check(self):
        """Fails on what the pages have logged or requested since the last call."""
        errors = [entry["message"] for entry in self.driver.get_log("browser")
                  if entry["level"] in ("SEVERE", "WARNING")]
        outside = [address for address in self.requests()
                   if address.partition("#")[0] not in self.opened
                   and not address.startswith("data:")]
        assert not errors, f"console: {errors}"
        assert not outside, f"outside requests: {outside}"

    def script(self, source, *arguments):
        return self.driver.execute_script(source, *arguments)

    def all(self, selector):
        return self.driver.find_elements(By.CSS_SELECTOR, selector)

    def one(self, selector):
        return self.driver.find_element(By.CSS_SELECTOR, selector)

    def text(self, selector="body"):
        """The visible text of the first such element, read in one step; empty without one."""
        return self.script("return document.querySelector(arguments[0])?.innerText ?? ''", selector)

    def wait(self, condition, what, seconds=60):
        return WebDriverWait(self.driver, seconds, 0.05).until(lambda _: condition(), what)

    def fits(self):
        """Whether the page needs no horizontal scrolling."""
        return self.script("const page = document.documentElement;"
                           "return page.scrollWidth <= page.clientWidth")

    def screenshot(self, path, height=None):
        """Of the whole page, or of its first `height` pixels."""
        size = self.command("Page.getLayoutMetrics")["cssContentSize"]
        clip = {"x": 0, "y": 0, "width": size["width"], "height": height or size["height"],
                "scale": 1}
        picture = self.command("Page.captureScreenshot", clip=clip, captureBeyondViewport=True)
        pathlib.Path(path).write_bytes(base64.b64decode(picture["data"]))

    def pdf(self, path):
        """Prints on A4."""
        printed = self.command("Page.printToPDF", paperWidth=8.27, paperHeight=11.69)
        pathlib.Path(path).write_bytes(base64.b64decode(printed["data"]))


def check_page(browser, page, pictures):
    name = f"{page.resolve().parent.name}-{page.stem}"
    for width in (NARROW, WIDE):
        for theme in ("dark", "light"):
            browser.open(page, width=width, dark=theme == "dark")
            if pictures:
                browser.screenshot(pictures / f"{name}-{width}-{theme}.png")
            assert browser.fits(), f"{page} is wider than {width} pixels"
    browser.pdf(pictures / f"{name}.pdf" if pictures else "/dev/null")


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--pictures", type=pathlib.Path)
    parser.add_argument("pages", type=pathlib.Path, nargs="+")
    arguments = parser.parse_args()
    with Browser() as browser:
        for page in arguments.pages:
            check_page(browser, page, arguments.pictures)


if __name__ == "__main__":
    main()
