#!/usr/bin/env python3
"""Generates a snapshot in Consul's format with about 670 bytes for each key: make_snapshot.py KEYS FILE.

Nine tenths of the keys are named like Vault's leases. The values are random, as encrypted values are.
"""
import gzip
import hashlib
import json
import random
import sys
import tarfile

HEADER = b"\x81\xa9LastIndex\x05"
KEY_AND_VALUE_BYTES = 590
SOURCE = random.Random(1)


def text(data):
    return b"\xda" + len(data).to_bytes(2, "big") + data


def record(key):
    return (b"\x02\x87\xabCreateIndex\xce\x00\x01\x00\x00\xa5Flags\x00\xa3Key" + text(key) +
            b"\xa9LockIndex\x00\xabModifyIndex\xce\x00\x01\x00\x00\xa7Session\xa0\xa5Value" +
            text(SOURCE.randbytes(KEY_AND_VALUE_BYTES - len(key))))


def state(count):
    yield HEADER
    for i in range(count // 10):
        yield record(b"jobs/%08x-%04x-%04x/result" % (i, SOURCE.getrandbits(16), SOURCE.getrandbits(16)))
    for i in range(count - count // 10):
        yield record(b"vault/sys/expire/id/auth/approle/login/h%08x%056x" % (i, SOURCE.getrandbits(224)))


def add_file(archive, name, size, pieces):
    info, digest = tarfile.TarInfo(name), hashlib.sha256()
    info.size = size
    archive.write(info.tobuf(tarfile.USTAR_FORMAT))
    for piece in pieces:
        digest.update(piece)
        archive.write(piece)
    archive.write(bytes(-size % 512))
    return f"{digest.hexdigest()}  {name}\n".encode()


def main():
    count = int(sys.argv[1])
    size = len(HEADER) + count * len(record(b""))
    meta = json.dumps({"Version": 1, "ID": "2-5-1000", "Index": 5, "Term": 2, "Size": size}).encode()
    with gzip.open(sys.argv[2], "wb", compresslevel=1) as archive:
        sums = add_file(archive, "meta.json", len(meta), [meta]) + add_file(archive, "state.bin", size, state(count))
        add_file(archive, "SHA256SUMS", len(sums), [sums])
        archive.write(bytes(1024))


main()
