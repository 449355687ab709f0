"""balancer.py HOST:PORT SECONDS: forwards TCP from a loopback port, which it prints, and closes idle connections."""

import select
import socket
import sys
import threading


def forward(client, target, idle_seconds):
    with client, socket.create_connection(target) as server:
        try:
            while readable := select.select([client, server], [], [], idle_seconds)[0]:
                for source in readable:
                    data = source.recv(65536)
                    if not data:
                        return
                    (server if source is client else client).sendall(data)
        except ConnectionError:
            return


def main():
    host, port = sys.argv[1].rsplit(":", 1)
    listener = socket.create_server(("127.0.0.1", 0))
    print(listener.getsockname()[1], flush=True)
    while True:
        arguments = (listener.accept()[0], (host, int(port)), float(sys.argv[2]))
        threading.Thread(target=forward, args=arguments, daemon=True).start()


main()
