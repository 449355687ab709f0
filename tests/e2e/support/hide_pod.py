"""A stand-in for an access proxy that hides one pod, modeled on Teleport's behavior.

    hide_pod.py SOCKET POD

Relays connections from a loopback port to the Unix socket of `kubectl proxy`, and prints a kubeconfig for that port. The list
of all pods omits POD without saying so, and a GET of POD is forbidden.
"""
import json
import select
import socket
import socketserver
import sys

UPSTREAM, POD = sys.argv[1], sys.argv[2].encode()
LIST = b"GET /api/v1/pods?"
STATUS = json.dumps({"kind": "Status", "reason": "Forbidden", "message": "access denied", "code": 403}).encode()
FORBIDDEN = b"HTTP/1.1 403 Forbidden\r\nContent-Length: %d\r\n\r\n%s" % (len(STATUS), STATUS)


class Relay(socketserver.BaseRequestHandler):
    def handle(self):
        with socket.socket(socket.AF_UNIX) as upstream:
            upstream.connect(UPSTREAM)
            try:
                while self.forward(upstream):
                    pass
            except ConnectionError:
                pass

    def forward(self, upstream):
        """Forwards one read, and returns False at the end. The plugin sends the head of a request in one write."""
        source = select.select([self.request, upstream], [], [])[0][0]
        data = source.recv(65536)
        if source is upstream:
            self.request.sendall(data)
        elif data.startswith(b"GET ") and b"/pods/%s HTTP/" % POD in data:
            self.request.sendall(FORBIDDEN)
        elif data.startswith(LIST):
            upstream.sendall(LIST + b"fieldSelector=metadata.name!%3D" + POD + b"&" + data[len(LIST):])
        else:
            upstream.sendall(data)
        return bool(data)


class Server(socketserver.ThreadingTCPServer):
    request_queue_size = 128


with Server(("127.0.0.1", 0), Relay) as server:
    print(json.dumps({
        "clusters": [{"name": "filtered", "cluster": {"server": "http://127.0.0.1:%d" % server.server_address[1]}}],
        "contexts": [{"name": "filtered", "context": {"cluster": "filtered"}}],
        "current-context": "filtered",
    }), flush=True)
    server.serve_forever()
