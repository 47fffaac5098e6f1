# SPDX-License-Identifier: MIT
"""failure_rows.py CERTIFICATE ACKNOWLEDGMENTS ROWS ARCHIVE_TIMEOUT

Compares the rows of a certificate with what outage_client.py saw, with the number of its rows in the
database, and with the server's archive_timeout in seconds.
"""
import json
import sys
from datetime import datetime
from itertools import pairwise
from pathlib import Path

CLIENT_ERROR_MS = 200  # it starts a login every 50 ms, and a login takes time at both ends

directory = Path(sys.argv[1])
certificate = json.loads((directory / "certificate.json").read_text())
acknowledged = sorted(map(float, Path(sys.argv[2]).read_text().split()))
scenarios = {one["name"]: one for one in certificate["scenarios"]}


def longest_gap_ms(name):
    result = json.loads((directory / scenarios[name]["directory"] / "result.json").read_text())
    begin = datetime.fromisoformat(result["started"]).timestamp()
    end = begin + result["duration_ms"] / 1000
    return max(1000 * (after - before) for before, after in pairwise(acknowledged) if begin < before < end)


def check_outages(row):
    gaps = [longest_gap_ms(name) for name in row["scenarios"]]
    rto = row["rto"]
    print(f"table: {row['kind']}: {rto['ms']:.0f} ± {rto['resolution_ms']:.0f} ms; the client saw {max(gaps):.0f} ms")
    assert abs(max(gaps) - rto["ms"]) <= rto["resolution_ms"] + CLIENT_ERROR_MS, (row, gaps)
    assert row["outages"] == sum(gap > 1000 for gap in gaps), (row, gaps)
    assert row["rpo"]["transactions"] == 0 and int(sys.argv[3]) >= len(acknowledged), row


def check_all_nodes(row):
    timeout_ms = 1000 * int(sys.argv[4])
    print(f"table: all-nodes: {row['rpo']['ms']:.0f} ms seen, {row['allowed_ms']} ms allowed")
    assert row["restore"]["archive_timeout_ms"] == timeout_ms, row
    assert row["rpo"]["ms"] <= row["allowed_ms"] >= timeout_ms, row


rows = {row["kind"]: row for row in certificate["failures"] if row["scenarios"]}
assert list(rows) == ["crash", "lost-node", "all-nodes"], list(rows)
check_outages(rows["crash"])
check_outages(rows["lost-node"])
check_all_nodes(rows["all-nodes"])
