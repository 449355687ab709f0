"""A stand-in for an unreliable proxy, which answers a share of all requests with status 500.

    flaky.py PERCENT LOG COMMAND...

Runs the command through relay.py. The exit code is the command's. Each request adds a line to LOG, which starts with its fate:

    passed    it was forwarded
    refused   it got status 500, and was not forwarded
    applied   it got status 500 after the API server had responded

Requests to Consul inside a tunnel count too, if they use plain HTTP and have no body.
"""
import asyncio
import random
import re
import sys

import relay

CONSUL_REQUEST = re.compile(rb'([A-Z]+ /v1/\S*) HTTP/1.1\r\n(?:(?!Content-Length: [1-9]).+\r\n)*\r\n')


def draw_fate(request, failures):
    fate = random.choice(failures) if random.uniform(0, 100) < float(percent) else 'passed'
    print(fate, request.decode().split('?')[0], file=log, flush=True)
    return fate


class FlakySession(relay.Session):
    def __init__(self, client, server):
        super().__init__(client, server)
        self.open_channels = set()

    def fate_of(self, request, is_stream):
        return draw_fate(request, ['refused'] if is_stream else ['refused', 'applied'])

    async def passes_client_frame(self, payload):
        channel, request = payload[:1], CONSUL_REQUEST.fullmatch(payload[1:])
        # The first message on a channel must be the kubelet's, which contains the port number.
        while request and channel not in self.open_channels:
            await asyncio.sleep(0.002)
        if not request or draw_fate(request[1], ['refused']) == 'passed':
            return True
        answer = channel + relay.failure(b'rpc error making call: EOF')
        self.to_client.write(bytes([0x82, len(answer)]) + answer)
        return False

    def note_server_frame(self, payload):
        self.open_channels.add(payload[:1])


percent, log_path, *command = sys.argv[1:]
with open(log_path, 'w') as log:
    sys.exit(asyncio.run(relay.run(FlakySession, command)))
