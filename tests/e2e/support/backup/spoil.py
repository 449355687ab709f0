#!/usr/bin/env python3
"""A snapshot with right checksums that Consul cannot load: spoil.py record|type <GOOD >BAD.

record adds a key that is a number where Consul wants a structure; type adds a record of a type that no Consul has yet.
"""
import gzip
import hashlib
import io
import json
import sys
import tarfile


def main():
    with tarfile.open(fileobj=io.BytesIO(sys.stdin.buffer.read())) as good:
        meta = json.load(good.extractfile("meta.json"))
        state = good.extractfile("state.bin").read()
    state += {"record": b"\x02\x07", "type": b"\x3f\x80"}[sys.argv[1]]
    meta["Size"] = len(state)
    files = {"meta.json": json.dumps(meta).encode() + b"\n", "state.bin": state}
    files["SHA256SUMS"] = "".join(f"{hashlib.sha256(data).hexdigest()}  {name}\n" for name, data in files.items()).encode()
    # Consul refuses the padding that tarfile would add at the end.
    with gzip.open(sys.stdout.buffer, "wb", 1) as bad:
        for name, data in files.items():
            entry = tarfile.TarInfo(name)
            entry.size = len(data)
            bad.write(entry.tobuf(tarfile.USTAR_FORMAT) + data + bytes(-len(data) % 512))
        bad.write(bytes(1024))


main()
