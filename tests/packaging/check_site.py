# SPDX-License-Identifier: MIT
"""check_site.py ORDEAL"""
import difflib
import html.parser
import subprocess
import sys
import tempfile
import urllib.parse
from pathlib import Path

from browser import NARROW, WIDE, Browser

BUILD = Path("packaging/site/build").resolve()
GENERATED = set(Path("docs/reference").glob("*.md"))
FIRST = 5
SEARCHES = {
    "etcd": ["patroni"],
    "RPO": ["glossary", "certificate"],
    "undo": ["safety", "actions"],
    "--risk-all-data": ["reference/commands"],
    "ha: manual": ["ha-manual"],
    "disk.freeze": ["reference/faults"],
    "brownout-max": ["reference/checks"],
    "oom-backends": ["reference/rules"],
    "accept-until": ["reference/keys"],
    "standby-stalls": ["reference/scenarios"],
    "troublesh": ["troubleshooting"],
}


class Page(html.parser.HTMLParser):
    def __init__(self, text):
        super().__init__()
        self.ids, self.links, self.words = {""}, [], []
        self.feed(text)

    def handle_starttag(self, tag, attrs):
        self.ids.update(value for name, value in attrs if name == "id")
        self.links += [(tag, value) for name, value in attrs if name in ("href", "src", "action")]
        if tag in ("li", "pre", "td"):
            self.words.append(f"<{tag}>")

    def handle_data(self, data):
        self.words += data.split()


def broken_links(site):
    pages = {path: Page(path.read_text()) for path in site.rglob("*.html")}
    for path, page in pages.items():
        for tag, link in page.links:
            url = urllib.parse.urlsplit(link)
            target = (path.parent / url.path).resolve() if url.path else path
            if url.scheme or url.netloc:
                if tag != "a" and url.scheme != "data":
                    yield f"{path} loads {link}"
            elif not target.is_file() or not target.is_relative_to(site):
                yield f"{path}: {link} is not in the site"
            elif target in pages and url.fragment not in pages[target].ids:
                yield f"{path}: {link} has no such anchor"


def misread_pages(site):
    """The pages are written for GitHub, whose Markdown is not quite that of MkDocs."""
    for source in {Path("README.md"), *Path("docs").rglob("*.md")} - GENERATED:
        built = (site / str(source.with_suffix(".html")).replace("README", "index")).read_text()
        ours = Page(built.partition("<main>")[2].partition("</main>")[0])
        theirs = Page(subprocess.check_output(["cmark-gfm", "-e", "table", source], text=True))
        if ours.words != theirs.words:
            yield f"{source}: " + " ".join(difflib.unified_diff(theirs.words, ours.words, lineterm=""))


def check_bad_trees(ordeal, tree):
    (tree / "docs").mkdir(parents=True)
    (tree / "docs/README.md").write_text("# Manual\n\n## Start\n\n[Home](../README.md)\n")
    for readme, target, message in (("[a](gone.md)", "site", "the link gone.md leads to no file"),
                                    ("# Home", "site", "no link leads to this page"),
                                    ("[a](docs/README.md) [b]\n\n[b]: gone.md", "site", "strict mode"),
                                    ("[a](docs/README.md)", "docs", "has other files")):
        (tree / "README.md").write_text(readme)
        build = subprocess.run([BUILD, ordeal, target], cwd=tree, capture_output=True, text=True)
        assert build.returncode != 0 and message in build.stderr, build


def search(browser, text):
    field = browser.one("input")
    field.clear()
    field.send_keys(text)
    browser.wait(lambda: f"“{text}”" in browser.text("#status"), f"the results for {text}")
    return [link.get_dom_attribute("href").partition("#")[0]
            for link in browser.all("#results a")[:FIRST]]


def check_in_browser(browser, site):
    browser.opened.update(path.as_uri() for path in site.rglob("*"))
    browser.opened.add(f"{site.as_uri()}/search.html?q=tutorial")
    for width in (WIDE, NARROW):
        for page in ("index", "docs/certify", "docs/reference/commands", "docs/reference/faults"):
            browser.open(site / f"{page}.html", width=width)
            assert browser.fits(), f"{page} is wider than {width} pixels"
    browser.one("input").send_keys("tutorial\n")
    browser.wait(lambda: browser.text("#results a") == "Tutorial", "the search from another page")
    found = {text: search(browser, text) for text in SEARCHES}
    missed = [f"{text}: {page} is not in {found[text]}" for text, pages in SEARCHES.items()
              for page in pages if f"docs/{page}.html" not in found[text]]
    assert not missed, "\n".join(missed)
    assert search(browser, "<img src=nosuchword>") == []
    search(browser, "glossary")
    browser.one("#results a").click()
    browser.wait(lambda: browser.text("h1") == "Glossary", "the first result")


def main():
    ordeal = Path(sys.argv[1]).resolve()
    with tempfile.TemporaryDirectory() as directory:
        site = Path(directory).resolve() / "site"
        subprocess.run([BUILD, ordeal, site], check=True)
        problems = [*broken_links(site), *misread_pages(site)]
        assert not problems, "\n".join(problems)
        check_bad_trees(ordeal, site.with_name("tree"))
        with Browser() as browser:
            check_in_browser(browser, site)


main()
