#!/usr/bin/env python3
"""The floor of snapshot restore: restore_floor.py URL FILE COMMAND…

It does the least that the checks of a restore need: it compares the archive with its sums, and reads the lists from which
the present data is counted. Then curl sends the file, and COMMAND runs again and again until it succeeds.
"""
import gzip
import hashlib
import subprocess
import sys
import tarfile
import time

PIECE = 1 << 20
LISTS = ("kv/?keys", "health/state/any", "internal/ui/services", "catalog/nodes")
CURL = ("curl", "-fsS", "--noproxy", "*")
PATIENCE_S = 300


def check_sums(path):
    found, listed = set(), set()
    with gzip.open(path) as stream, tarfile.open(fileobj=stream, mode="r:") as archive:
        for entry in archive:
            content = archive.extractfile(entry)
            if entry.name == "SHA256SUMS":
                listed = set(content.read().decode().splitlines())
                continue
            digest = hashlib.sha256()
            while piece := content.read(PIECE):
                digest.update(piece)
            found.add(f"{digest.hexdigest()}  {entry.name}")
    if not found or found != listed:
        sys.exit(f"{path} does not match its sums")


def main():
    url, path, *command = sys.argv[1:]
    check_sums(path)
    subprocess.run([*CURL, "--parallel", *(f"{url}/v1/{name}" for name in LISTS)], check=True, stdout=subprocess.DEVNULL)
    subprocess.run([*CURL, f"{url}/v1/snapshot", "-T", path], check=True)
    deadline = time.monotonic() + PATIENCE_S
    while subprocess.run(command, stdout=subprocess.DEVNULL).returncode != 0:
        if time.monotonic() > deadline:
            sys.exit(f"{command[0]} did not succeed in {PATIENCE_S} s")
        time.sleep(0.1)


main()
