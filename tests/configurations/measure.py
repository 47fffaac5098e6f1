#!/usr/bin/python3
# SPDX-License-Identifier: MIT
"""measure.py ORDEAL DIRECTORY [CONFIGURATION...]

Measures configurations of Patroni on labs, and keeps the runs in DIRECTORY. A run that is already
there is not repeated. Once all are there, it writes the tables of docs/measured-configurations.md.
"""
import json
import os
import subprocess
import sys
from collections.abc import Iterable
from pathlib import Path

HERE = Path(__file__).parent
PAGE = Path("docs/measured-configurations.md")
BEGIN, END = "<!-- `make configurations` writes the tables. -->\n", "<!-- End of the tables. -->\n"
CONFIGURATIONS = {"patroni": "Patroni's defaults", "autobase": "Autobase", "pigsty-norm": "Pigsty `norm`",
                  "pigsty-crit": "Pigsty `crit`", "recommended": "`recommended`"}
FAILURES = {"Lost node": ("power-loss-primary", 3), "Crash": ("primary-kill", 1),
            "Isolated primary": ("primary-isolated", 1), "Frozen Patroni": ("patroni-freeze", 1),
            "Full drive": ("disk-full-data", 1), "Hung drive": ("disk-hung", 1)}

ordeal, work = sys.argv[1], Path(sys.argv[2])


def lab_text(name: str) -> str:
    """`recommended` runs without its load and its archive, as the others do."""
    if name != "recommended":
        return (HERE / f"{name}.yaml").read_text() + (HERE / "nodes.yaml").read_text()
    lines = Path("topologies/lab-recommended.yaml").read_text().splitlines(keepends=True)
    return "".join(line for line in lines if not line.lstrip().startswith(("load:", "archive:", "service:")))


def runs_of(name: str, failure: str) -> list[Path]:
    scenario, times = FAILURES[failure]
    return [work / name / f"{scenario}.{number}" for number in range(1, times + 1)]


def call(*arguments: str | Path, check: bool = True) -> subprocess.CompletedProcess[str]:
    return subprocess.run([ordeal, *arguments], check=check, stdout=subprocess.PIPE, text=True)


def measure(name: str) -> None:
    """A run that leaves the cluster unhealthy is followed by a new lab."""
    lab, file = f"measure-{os.getpid()}", work / name / "lab.yaml"
    topology = f"/var/lib/ordeal/labs/{lab}/topology.yaml"
    version = ["--postgres", os.environ["POSTGRES_VERSION"]] if "POSTGRES_VERSION" in os.environ else []
    missing = [run for failure in FAILURES for run in runs_of(name, failure) if not run.exists()]
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(lab_text(name))
    while missing:
        call("lab", "up", "-t", file, "--name", lab, *version)
        try:
            (work / name / "doctor.json").write_text(call("doctor", "-t", topology, "--json", check=False).stdout)
            while missing:
                run = missing.pop(0)
                done = call("run", run.stem, "-t", topology, "-o", run, check=False)
                print(name, run.name, done.stdout.partition("\n")[0], flush=True)
                if "the cluster is healthy" not in call("status", "-t", topology, check=False).stdout:
                    break
        finally:
            call("lab", "down", "--name", lab)


def check_of(result: dict, name: str) -> dict:
    return next(check for check in result["checks"] if check["name"] == name)


def outage_text(result: dict) -> str:
    ms = result["failover"]["outage_ms"]
    if ms is None:
        sys.exit(f"the run {result['run']} measured no outage: {result['reason']}")
    if not result["outages"]:
        return "none"
    total_ms = result["failover"]["without_writes_ms"]
    total = f" ({total_ms / 1000:.0f} s in total)" if total_ms > ms + 5000 else ""
    if any("until_undo" in outage for outage in result["outages"]) or \
            check_of(result, "failover-time")["details"]["outage_open"]:
        return f"**> {ms // 1000:.0f} s**{total}"
    return f"{ms / 1000:.1f} s{total}"


def lost_text(result: dict) -> str:
    if check_of(result, "durability")["value"] is None:
        return "unknown"
    return str(result["rpo"]["transactions"])


def writers_text(result: dict) -> str:
    check = check_of(result, "single-writer")
    if check["verdict"] == "fail":
        return f"**{check['value'] / 1000:.1f} s**"
    return "no" if check["verdict"] == "pass" else "unknown"


def row(cells: Iterable[str]) -> str:
    return f"| {' | '.join(cells)} |\n"


def table(title: str, heads: list[str], rows: Iterable[list[str]]) -> str:
    return f"\n## {title}\n\n{row(heads)}|{'---|' * len(heads)}\n{''.join(map(row, rows))}"


def advice_text(name: str) -> str:
    change = json.loads((work / name / "doctor.json").read_text())["change"]
    settings = [f"`{one['name']}={one['value']}`" for one in (change or {}).get("settings", [])
                if one["of"] != "promise"]
    return ", ".join(settings) or "None"


def tables() -> str:
    results = {(name, failure): [json.loads((run / "result.json").read_text()) for run in runs_of(name, failure)]
               for name in CONFIGURATIONS for failure in FAILURES}
    text = "".join(
        table(title, ["", *CONFIGURATIONS.values()],
              ([failure, *(", ".join(map(cell, results[name, failure])) for name in CONFIGURATIONS)]
               for failure in FAILURES))
        for title, cell in [("Outage", outage_text), ("Lost commits", lost_text), ("Second writers", writers_text)])
    return text + table("What `doctor` advises", ["Configuration", "Change"],
                        ([title, advice_text(name)] for name, title in CONFIGURATIONS.items())) + "\n"


def main() -> None:
    for name in sys.argv[3:] or CONFIGURATIONS:
        measure(name)
    if all(run.joinpath("result.json").exists()
           for name in CONFIGURATIONS for failure in FAILURES for run in runs_of(name, failure)):
        before, _, rest = PAGE.read_text().partition(BEGIN)
        PAGE.write_text(before + BEGIN + tables() + END + rest.partition(END)[2])


main()
