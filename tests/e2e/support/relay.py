"""Runs a command with a kubeconfig that leads through a loopback port to the API server of the current context.

flaky.py and kill_at.py override the methods of Session that decide what happens to a request.
"""
import asyncio
import base64
import contextlib
import json
import os
import re
import ssl
import subprocess
import tempfile
import urllib.parse

STATUS = b'{"kind":"Status","status":"Failure","message":"the proxy has failed","reason":"InternalError","code":500}'


def failure(body):
    return b'HTTP/1.1 500 Internal Server Error\r\nContent-Length: %d\r\n\r\n%s' % (len(body), body)


async def read_body(head, reader, take):
    """Passes the body to take() piece by piece, because a watch does not end."""
    if b'\r\ntransfer-encoding: chunked' not in head.lower():
        length = re.search(rb'\r\ncontent-length: (\d+)', head.lower())
        take(await reader.readexactly(int(length[1]) if length else 0))
        return
    while True:
        size = await reader.readline()
        take(size + await reader.readexactly(int(size or b'0', 16) + 2))
        if int(size, 16) == 0:
            return


async def read_frame(reader):
    """Returns a WebSocket frame as it was sent, and the first 2 KiB of its payload."""
    frame = await reader.readexactly(2)
    size = frame[1] & 0x7f
    if size >= 126:
        frame += await reader.readexactly(2 if size == 126 else 8)
        size = int.from_bytes(frame[2:], 'big')
    mask = await reader.readexactly(4) if frame[1] & 0x80 else b''
    payload = await reader.readexactly(size)
    start = bytes(byte ^ mask[i % 4] for i, byte in enumerate(payload[:2048])) if mask else payload[:2048]
    return frame + mask + payload, start


class Session:
    """One connection of the command, and its connection to the API server."""

    command = None  # The command's process.

    def __init__(self, client, server):
        (self.from_client, self.to_client), (self.from_server, self.to_server) = client, server

    def fate_of(self, request, is_stream):
        """Returns "passed", or for status 500 "refused" or "applied". Only "refused" does not reach the API server."""
        raise NotImplementedError

    async def passes_client_frame(self, payload):
        raise NotImplementedError

    def note_server_frame(self, payload):
        raise NotImplementedError

    async def relay_request(self):
        """Returns true if the connection has become a WebSocket."""
        head = await self.from_client.readuntil(b'\r\n\r\n')
        parts = [head]
        await read_body(head, self.from_client, parts.append)
        is_stream = b'\r\nupgrade:' in head.lower() or b'watch=true' in head
        fate = self.fate_of(head.split(b' HTTP/')[0], is_stream)
        if fate != 'refused':
            self.to_server.write(b''.join(parts))
            head = await self.from_server.readuntil(b'\r\n\r\n')
            take = self.to_client.write if fate == 'passed' else lambda data: None
            take(head)
            await read_body(head, self.from_server, take)
        if fate != 'passed':
            self.to_client.write(failure(STATUS))
        return head.startswith(b'HTTP/1.1 101')

    async def relay_client_frames(self):
        while True:
            frame, payload = await read_frame(self.from_client)
            if await self.passes_client_frame(payload):
                self.to_server.write(frame)

    async def relay_server_frames(self):
        while True:
            frame, payload = await read_frame(self.from_server)
            self.note_server_frame(payload)
            self.to_client.write(frame)

    async def relay(self):
        tasks = []
        with contextlib.suppress(asyncio.IncompleteReadError, asyncio.CancelledError, OSError):
            while not await self.relay_request():
                pass
            tasks = [asyncio.create_task(self.relay_client_frames()), asyncio.create_task(self.relay_server_frames())]
            await asyncio.gather(*tasks)
        for task in tasks:
            task.cancel()
        self.to_client.close()
        self.to_server.close()


def tls_context(cluster, user):
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    tls.load_verify_locations(cadata=base64.b64decode(cluster['certificate-authority-data']).decode())
    with tempfile.NamedTemporaryFile(buffering=0) as pair:
        pair.write(base64.b64decode(user['client-certificate-data']) + base64.b64decode(user['client-key-data']))
        tls.load_cert_chain(pair.name)
    return tls


async def run(session_class, command):
    """Returns the command's exit code, as a shell reports it."""
    config = json.loads(subprocess.check_output(['kubectl', 'config', 'view', '--minify', '--flatten', '-o', 'json']))
    cluster, user = config['clusters'][0]['cluster'], config['users'][0]['user']
    api, tls = urllib.parse.urlsplit(cluster['server']), tls_context(cluster, user)

    async def serve(*client):
        await session_class(client, await asyncio.open_connection(api.hostname, api.port, ssl=tls)).relay()

    proxy = await asyncio.start_server(serve, '127.0.0.1', 0)
    config['clusters'][0]['cluster'] = {'server': f'http://127.0.0.1:{proxy.sockets[0].getsockname()[1]}'}
    config['users'][0]['user'] = {}
    with tempfile.NamedTemporaryFile(buffering=0) as file:
        file.write(json.dumps(config).encode())
        Session.command = await asyncio.create_subprocess_exec(*command, env={**os.environ, 'KUBECONFIG': file.name})
        code = await Session.command.wait()
    return code if code >= 0 else 128 - code
