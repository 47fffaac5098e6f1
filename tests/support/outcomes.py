#!/usr/bin/python3
# SPDX-License-Identifier: MIT
"""Reads the table "Outcomes on the labs" of scenarios/README.md. Run it at the top of the tree.

usage: outcomes.py lab NAME | outcome NAME   that cell of the entry; the lab may be that of a profile with NAME
       outcomes.py scenarios NAME            the scenarios for which the entry stands
       outcomes.py parts                     a part of the soak for each entry that no other test runs
"""
import re
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple

MANUAL = Path("scenarios/README.md")
HEADING = "Outcomes on the labs"

# Tests that assert the outcome of these entries among other things, some on another cluster.
WITHIN = {
    "make demo": ["memory-ramp-short"],
    "tests/defects/run": ["consumer-primary-isolated", "consumer-all-standbys-loss",
                          "consumer-freeze-and-patroni-kill"],
    "tests/lab/consumers/rolling.sh": ["rolling-upgrade"],
    "tests/lab/drives/archiver.sh": ["archive-rate"],
    "tests/lab/gameday/alerts.sh": ["alerts"],
    "tests/soak/full.sh": ["restore-cluster-backup", "standbys-cut-and-primary-kill", "disk-stall",
                           "disk-vanished-wal", "flushes", "backend-oom-before-checkpoint",
                           "replay-behind-and-primary-loss"],
    "tests/url/endpoint.sh": ["endpoint"],
}


class Entry(NamedTuple):
    name: str
    lab: str
    outcome: str


def entries() -> list[Entry]:
    table = MANUAL.read_text().partition(f"\n## {HEADING}\n")[2].partition("\n## ")[0]
    return [Entry(name, lab, outcome.replace("`", ""))
            for lab, names, outcome in re.findall(r"^\| `(.*)` \| (.*) \| (.*) \|$", table, re.M)
            for name in re.findall("`(.*?)`", names)]


def source(name: str) -> str:
    return re.sub("#.*", "", Path(f"scenarios/{name}.yaml").read_text())


def members(name: str) -> list[str]:
    """The scenarios of a profile; empty for a scenario."""
    found = re.search(r"^scenarios:(.*?)(?=^\w|\Z)", source(name), re.M | re.S)
    return re.findall(r"\w[\w-]*", found[1]) if found else []


def scenarios(name: str) -> list[str]:
    listed = {entry.name for entry in entries()} - {name}
    return [one for one in members(name) or [name] if one not in listed]


def run_elsewhere() -> set[str]:
    """The entries that the release check or another part of the soak runs."""
    parts = subprocess.check_output(["tests/release/parts"], text=True)
    parts += Path("tests/soak/parts").read_text()  # running it would call this program
    names = set(re.findall(r" tests/soak/profile\.sh build ([\w-]+)", parts, re.M))
    names.update(name for test, within in WITHIN.items() if test in parts for name in within)
    for script in Path("tests").rglob("*.sh"):
        text = script.read_text()
        if "\n# tier: " in text or f" {script} " in parts:
            names.update(re.findall(r"^ *run_as_documented ([\w-]+)(?: |$)", text, re.M))
            names.update(WITHIN.get(str(script), []))
    return names


def part(entry: Entry) -> str:
    if members(entry.name):
        return f"4 alone profile-{entry.name} tests/soak/profile.sh build {entry.name}"
    # Such a load takes all the CPU time that it gets.
    place = "4 alone" if "\nneeds-load: yes" in source(entry.name) else "3 shared"
    return (f"{place} scenario/{entry.lab.split()[0]}/{entry.name} "
            f"tests/soak/scenario.sh build {entry.name}")


def parts() -> list[str]:
    elsewhere = run_elsewhere()
    return [part(entry) for entry in entries() if entry.name not in elsewhere]


def answer(arguments: list[str]) -> list[str]:
    if arguments == ["parts"]:
        return parts()
    if len(arguments) != 2 or arguments[0] not in ("lab", "outcome", "scenarios"):
        sys.exit(__doc__)
    question, name = arguments
    for entry in entries():
        if entry.name == name:
            return scenarios(name) if question == "scenarios" else [getattr(entry, question)]
    for entry in entries():
        if question == "lab" and name in members(entry.name):
            return [entry.lab]
    sys.exit(f'{MANUAL} does not list {name} under "{HEADING}"')


if __name__ == "__main__":
    print(*answer(sys.argv[1:]), sep="\n")
