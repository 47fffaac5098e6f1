# SPDX-License-Identifier: MIT
"""Compares a release with today's program and tree.

Commands, flags, exit codes, faults, checks, their parameters, make targets and shipped files must
still be there. A removal is accepted if a row of a table under "Upgrading" in docs/upgrading.md
names it in backquotes in its first cell, and has the upgrade step in its second.

usage: interfaces.py BUILT-RELEASE-TREE ORDEAL
"""
import re
import subprocess
import sys
from pathlib import Path

tree, new = Path(sys.argv[1]), sys.argv[2]
old = tree / "build/ordeal"


def output(*command):
    done = subprocess.run(command, capture_output=True, text=True)
    assert done.returncode == 0, (command, done.stdout, done.stderr)
    return done.stdout


def help_of(program, *words):
    return output(program, *(["help", "--all", *words] if program == new else [*words, "--help"]))


def flags(program, *words):
    lines = re.findall(r"^ +((?:-\w, )?--[a-z-]+)", help_of(program, *words), re.M)
    return {" ".join([Path(program).name, *words, flag]) for line in lines for flag in line.split(", ")}


def commands(program):
    overview = help_of(program)
    listed = re.findall(r"^  ([a-z-]+(?: [a-z]+)?)  ", overview, re.M)
    for line in re.findall(r"^  (schema, .*)", overview, re.M):
        listed += line.split(", ")
    return {name for name in listed if not name.startswith("-")}


def all_flags(program):
    return flags(f"{program}d").union(*(flags(program, *name.split()) for name in ["", *commands(program)]))


def exit_codes(program):
    return set(re.findall(r"^ +(\d+)  [a-z]", help_of(program), re.M))


def catalog(program, kind):
    found = set()
    for name in re.findall(r"^[a-z.-]+", output(program, kind), re.M):
        parameters = output(program, kind, name).partition("\nparameters")[2].partition("\n\n")[0]
        found |= {f"{name} {parameter}" for parameter in ["", *re.findall(r"^  ([a-z-]+) ", parameters, re.M)]}
    assert any(not entry.endswith(" ") for entry in found), f"no parameters of {kind} were recognized"
    return found


def targets(directory):
    """A pattern such as postgresql-% stands for each major version."""
    rules = subprocess.run(["make", "-qpRr", "-C", directory, "clean"], capture_output=True, text=True).stdout
    names = re.findall(r"^([a-z][a-z0-9%-]*):(?!=)", rules, re.M)
    return {name.replace("%", str(version)) for name in names for version in range(13, 19)
            if not (Path(directory) / name).exists()}


def shipped(directory):
    return {str(path.relative_to(directory)) for pattern in ("scenarios/*.yaml", "topologies/lab-*.yaml")
            for path in Path(directory).glob(pattern)}


def announced(notes):
    section = notes.partition("\n## Upgrading\n")[2].partition("\n## ")[0]
    rows = re.findall(r"^\|([^|]+)\| *[^| ][^|]*\|$", section, re.M)
    return {name for cell in rows for name in re.findall(r"`([^`]+)`", cell)}


removals = announced(Path("docs/upgrading.md").read_text())
for what, then, now in [
    ("commands", commands(old), commands(new)),
    ("flags", all_flags(old), all_flags(new)),
    ("exit codes", exit_codes(old), exit_codes(new)),
    ("faults and parameters", catalog(old, "faults"), catalog(new, "faults")),
    ("checks and parameters", catalog(old, "checks"), catalog(new, "checks")),
    ("make targets", targets(tree), targets(".")),
    ("shipped files", shipped(tree), shipped(".")),
]:
    gone = sorted(name for name in then - now if name.strip() not in removals)
    assert then and not gone, f"{what} that are gone, and not in docs/upgrading.md: {gone}"
    print(len(then), what)
