#!/usr/bin/env python3
"""Data at real size, in a Consul without ACLs: fill.py write|check URL MEGABYTES.

Each megabyte is 100 keys of 10,000 bytes that do not compress, and one node with 45 service instances. Megabyte N is always
the same, so check knows every value.
"""
import base64
import json
import random
import sys
import time
import urllib.request

KEYS, VALUE_BYTES, INSTANCES = 100, 10_000, 45
KEYS_AT_ONCE = 25  # Consul takes 512 KiB in one transaction
PATIENCE_S = 300
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def ask(url, body=None):
    """Again after a failure: on a busy machine there may be an election at any moment."""
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(url, data, method="PUT" if data else "GET")
    deadline = time.monotonic() + PATIENCE_S
    while True:
        try:
            with OPENER.open(request, timeout=PATIENCE_S) as answer:
                return json.load(answer)
        except OSError as error:
            if getattr(error, "code", 500) < 500 or time.monotonic() > deadline:
                sys.exit(f"{url}: {error}")
            time.sleep(1)


def keys_of(megabyte):
    source = random.Random(megabyte)
    return {f"data/{megabyte}/{i}": base64.b64encode(source.randbytes(VALUE_BYTES)).decode() for i in range(KEYS)}


def write(url, megabyte):
    keys = [{"KV": {"Verb": "set", "Key": key, "Value": value}} for key, value in keys_of(megabyte).items()]
    for first in range(0, KEYS, KEYS_AT_ONCE):
        ask(f"{url}/v1/txn", keys[first:first + KEYS_AT_ONCE])
    node = f"node-{megabyte}"
    services = [{"Service": {"Verb": "set", "Node": node, "Service": {"ID": f"app-{i}", "Service": f"app-{i}", "Port": 80}}}
                for i in range(INSTANCES)]
    ask(f"{url}/v1/catalog/register", {"Node": node, "Address": "192.0.2.1"})
    ask(f"{url}/v1/txn", services)


def check(url, megabyte):
    if {item["Key"]: item["Value"] for item in ask(f"{url}/v1/kv/data/{megabyte}/?recurse")} != keys_of(megabyte):
        sys.exit(f"the keys in data/{megabyte}/ differ")
    if len((ask(f"{url}/v1/catalog/node/node-{megabyte}") or {}).get("Services", ())) != INSTANCES:
        sys.exit(f"node-{megabyte} lacks services")


def main():
    verb, url, megabytes = sys.argv[1], sys.argv[2], int(sys.argv[3])
    for megabyte in range(megabytes):
        {"write": write, "check": check}[verb](url, megabyte)
    print(f"{megabytes * KEYS} keys, {megabytes * INSTANCES} service instances")


main()
