#!/usr/bin/env python3
"""Compares `top -o json` with `consul snapshot inspect -kvdetails -format json` at full depth: agree.py TOP INSPECT."""
import json
import sys

SAME_KINDS = {"KVS": ["keys"], "Register": ["nodes", "services", "checks"], "Session": ["sessions"],
              "ACLToken": ["aclTokens"], "ACLPolicy": ["aclPolicies"], "Tombstone": ["tombstones"]}
HEADER_BYTES_MAX = 20  # Consul adds the file's header to the first record, which is a node.


def compare(what, ours, theirs, allowed_bytes=0):
    ours = sum(item["count"] for item in ours), sum(item["bytes"] for item in ours)
    theirs = sum(item["Count"] for item in theirs), sum(item["Sum"] for item in theirs)
    print(f"{what}: top {ours}, consul {theirs}")
    if ours[0] != theirs[0] or not 0 <= theirs[1] - ours[1] <= allowed_bytes:
        sys.exit(f"{what} differs")


def row_of(key, rows):
    matching = [row for row in rows if key == row.get("key") or ("prefix" in row and key.startswith(row["prefix"]))]
    return max(matching, key=lambda row: len(row.get("key", row.get("prefix"))))


def main():
    data, inspect = (json.load(open(path)) for path in sys.argv[1:3])
    data = data["data"]
    compare("all", [data], inspect["Stats"])
    for name, kinds in SAME_KINDS.items():
        compare(name, [data["kinds"][kind] for kind in kinds], [item for item in inspect["Stats"] if item["Name"] == name],
                HEADER_BYTES_MAX if name == "Register" else 0)
    rows = data["prefixes"]
    if len(rows) < 3:
        sys.exit("too few prefixes to compare")
    for row in rows:
        compare(row.get("key", row.get("prefix")) or "other keys", [row],
                [item for item in inspect["StatsKV"] if row_of(item["Name"], rows) is row])


main()
