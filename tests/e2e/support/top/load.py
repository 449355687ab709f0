#!/usr/bin/env python3
"""Writes test data for `top`: load.py URL LEASES. The ACL token is in CONSUL_HTTP_TOKEN.

The leases are a stand-in: they are named as in Vault's storage, but no Vault wrote them. Each has 2,000 bytes.
"""
import base64
import hashlib
import json
import os
import random
import sys
import time
import urllib.request

LEASES = "vault/sys/expire/id/auth/approle/login/"
OPERATIONS_AT_ONCE = 64
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def put(url, body):
    headers = {"X-Consul-Token": os.environ.get("CONSUL_HTTP_TOKEN", "")}
    request = urllib.request.Request(url, json.dumps(body).encode(), headers, method="PUT")
    deadline = time.monotonic() + 300
    while True:
        try:
            with OPENER.open(request, timeout=300):
                return
        except OSError as error:
            if getattr(error, "code", 500) < 500 or time.monotonic() > deadline:
                sys.exit(f"{url}: {error}")
            time.sleep(1)


def put_keys(url, names, size):
    source = random.Random(size)
    for first in range(0, len(names), OPERATIONS_AT_ONCE):
        put(f"{url}/v1/txn", [{"KV": {"Verb": "set", "Key": name, "Value": base64.b64encode(source.randbytes(size)).decode()}}
                              for name in names[first:first + OPERATIONS_AT_ONCE]])


def main():
    url, leases = sys.argv[1], int(sys.argv[2])
    put_keys(url, [LEASES + "h" + hashlib.sha256(b"%d" % i).hexdigest() for i in range(leases)], 2000)
    put_keys(url, [f"jobs/results/{i}" for i in range(leases // 10)], 1500)
    put_keys(url, ["app/color", "app/database/host", "flags/search"], 10)
    put(f"{url}/v1/catalog/register", {
        "Node": "db-host", "Address": "192.0.2.1", "Service": {"Service": "db"},
        "Check": {"CheckID": "replication", "Name": "replication", "Status": "passing", "Output": "lag " * 1000}})


main()
