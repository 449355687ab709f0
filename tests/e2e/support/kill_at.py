"""Logs a command's requests, and kills the command at an exact step, however fast the machine is.

    kill_at.py LOG STEP COMMAND...

Runs the command through relay.py. The exit code is the command's. LOG gets a line for each of these events:

    METHOD PATH            a request to the API server, or to Consul inside a tunnel with plain HTTP
    body METHOD PATH       a further frame of that request to Consul
    response METHOD PATH   the start of Consul's response

STEP is a list of regular expressions, separated by ";", which must match the start of events in that order. The last of these
events is not forwarded, and the command gets SIGKILL. If STEP is empty, the command runs to its end.
"""
import asyncio
import re
import sys

import relay

CONSUL_REQUEST = re.compile(rb'([A-Z]+ /v1/[^ ?]*)\S* HTTP/1.1\r\n')


def note(event):
    print(event, file=log, flush=True)
    if not awaited or not re.match(awaited[0], event):
        return
    awaited.pop(0)
    if not awaited:
        relay.Session.command.kill()
        raise ConnectionAbortedError


class LoggedSession(relay.Session):
    consul_request = None

    def fate_of(self, request, is_stream):
        note(request.decode().split('?')[0])
        return 'passed'

    async def passes_client_frame(self, payload):
        if request := CONSUL_REQUEST.match(payload, 1):
            self.consul_request = request[1].decode()
            note(self.consul_request)
        elif self.consul_request and len(payload) > 2:
            note(f'body {self.consul_request}')
        return True

    def note_server_frame(self, payload):
        if self.consul_request and re.match(rb'HTTP/1.1 [2-5]', payload[1:]):
            note(f'response {self.consul_request}')


log_path, step, *command = sys.argv[1:]
awaited = step.split(';') if step else []
with open(log_path, 'w') as log:
    sys.exit(asyncio.run(relay.run(LoggedSession, command)))
