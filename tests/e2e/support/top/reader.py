#!/usr/bin/env python3
"""Reads the catalog until SIGTERM, and then prints the rate that it reached: reader.py ADDRESS READS_PER_SECOND."""
import http.client
import signal
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

CONNECTIONS = 8


def read(_):
    connection = http.client.HTTPConnection(sys.argv[1], 8500, timeout=300)
    start, count = time.monotonic(), 0
    while not stopped.wait(start + count * CONNECTIONS / int(sys.argv[2]) - time.monotonic()):
        connection.request("GET", "/v1/health/service/web")
        connection.getresponse().read()
        count += 1
    return count / (time.monotonic() - start)


stopped = threading.Event()
signal.signal(signal.SIGTERM, lambda *_: stopped.set())
with ThreadPoolExecutor(CONNECTIONS) as pool:
    print(round(sum(pool.map(read, range(CONNECTIONS)))))
