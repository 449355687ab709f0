#!/usr/bin/env python3
"""proxy.py FILE NAMESPACE COMMAND...

Runs the command through a proxy to the lab's API server, and writes all responses to FILE as JSON. That includes the output of
pods/exec, and Consul's responses inside pods/portforward. The output and the exit code are the command's.

FILE contains the namespace's secrets. recording.py turns it into a file that can be committed.
"""
import asyncio
import base64
import contextlib
import json
import os
import re
import ssl
import subprocess
import sys
import tempfile
import urllib.parse
import zlib

BINARY_FRAME = 2
TLS_HANDSHAKE = 0x16

answers = {}  # For each request, the last response, or None if the command did not wait for it.
ports = {}


def kubectl(*words):
    return json.loads(subprocess.check_output(['kubectl', *words, '-o', 'json']))


def tls_context(protocol, pem=None):
    context = ssl.SSLContext(protocol)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    if pem:
        with tempfile.NamedTemporaryFile(buffering=0) as file:
            file.write(pem)
            context.load_cert_chain(file.name)
    return context


def imitate(certificate):
    """Returns a TLS context that presents a server's certificate, using the private key from one of the Secrets."""
    if not secrets:
        secrets.extend(base64.b64decode(value) for secret in kubectl('get', 'secrets', '-n', namespace)['items']
                       for value in secret.get('data', {}).values())
    for key in secrets:
        with contextlib.suppress(ssl.SSLError):
            return tls_context(ssl.PROTOCOL_TLS_SERVER, certificate.encode() + key)
    raise LookupError('no Secret contains the private key of a server certificate')


def header(head, name):
    found = re.search(rf'(?im)^{name}: *(.*?)\r$', head)
    return found[1] if found else ''


async def read_message(reader):
    """Returns the head and the body of an HTTP message. A chunked message is converted to one with a Content-Length."""
    head = (await reader.readuntil(b'\r\n\r\n')).decode()
    if not header(head, 'Transfer-Encoding'):
        return head, await reader.readexactly(int(header(head, 'Content-Length') or 0))
    body = b''
    while size := int(await reader.readuntil(b'\r\n'), 16):
        body += (await reader.readexactly(size + 2))[:-2]
    await reader.readexactly(2)
    return re.sub(r'(?im)^Transfer-Encoding:.*\r', f'Content-Length: {len(body)}\r', head), body


async def forward_request(client, server, place=''):
    """Forwards one request and its response. Returns the request's URL if the connection has become a WebSocket."""
    head, body = await read_message(client.reader)
    method, url, _ = head.split(' ', 2)
    name = f'{place}{method} {url}'
    if header(head, 'Upgrade'):
        name = name.split('?')[0]
    else:
        name += ' (metadata)' if 'PartialObjectMetadata' in header(head, 'Accept') else ''
        name += f' with token {token}' if (token := header(head, 'X-Consul-Token')) else ''
        answers.setdefault(name, None)
    server.write(re.sub(r'(?im)^Accept-Encoding:.*\n', '', head).encode() + body)
    head, body = await read_message(server.reader)
    client.write(head.encode() + body)
    status = int(head.split(' ')[1])
    if status == 101:
        return urllib.parse.urlsplit(url)
    answers[name] = {'status': status, 'date': header(head, 'Date'), 'body': body.decode(errors='replace')}
    return None


class Connection:
    """A TCP connection that carries HTTP, or the channels of a WebSocket."""

    def __init__(self, reader, writer, mask=b''):
        self.reader, self.write, self.close, self.mask = reader, writer.write, writer.close, mask

    def send(self, payload, opcode=BINARY_FRAME):
        size = len(payload)
        code, width = (size, 0) if size < 126 else (126, 2) if size < 65536 else (127, 8)
        start = bytes([0x80 | opcode, code | (0x80 if self.mask else 0)])
        self.write(start + (size.to_bytes(width, 'big') if width else b'') + self.mask + payload)

    async def forward_messages(self, other, take):
        """Passes each message to the other connection, unless take(channel, data) returns true."""
        message = b''
        while True:
            first, second = await self.reader.readexactly(2)
            size = second & 0x7f
            if size >= 126:
                size = int.from_bytes(await self.reader.readexactly(2 if size == 126 else 8), 'big')
            mask = await self.reader.readexactly(4) if second & 0x80 else bytes(4)
            payload = bytes(byte ^ mask[i % 4] for i, byte in enumerate(await self.reader.readexactly(size)))
            if first & 0xf > BINARY_FRAME:
                other.send(payload, first & 0xf)
                continue
            message += payload
            if first & 0x80 and message:
                if not take(message[0], message[1:]):
                    other.send(message)
                message = b''


class Channel:
    """One direction of a forwarded port. After start_tls, `reader` and `write` carry the decrypted bytes."""

    def __init__(self, connection, number):
        self.connection, self.number = connection, number
        self.reader, self.tls, self.has_handshake = asyncio.StreamReader(), None, asyncio.Event()
        self.incoming, self.outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()

    async def start_tls(self, context, hello=b''):
        self.tls = context.wrap_bio(self.incoming, self.outgoing, server_side=bool(hello))
        self.feed(hello)
        await self.has_handshake.wait()

    def feed(self, data):
        if not self.tls:
            self.reader.feed_data(data)
            return
        self.incoming.write(data)
        with contextlib.suppress(ssl.SSLWantReadError):
            self.tls.do_handshake()
            self.has_handshake.set()
            while plain := self.tls.read():
                self.reader.feed_data(plain)
        self.write(b'')

    def write(self, data):
        if self.tls:
            if data:
                self.tls.write(data)
            data = self.outgoing.read()
        if data:
            self.connection.send(bytes([self.number]) + data)


async def forward_port(client, server, place):
    first = await client.reader.read(65536)
    if first[0] == TLS_HANDSHAKE:
        await server.start_tls(tls_context(ssl.PROTOCOL_TLS_CLIENT))
        ports[place]['certificate'] = ssl.DER_cert_to_PEM_cert(server.tls.getpeercert(True))
        await client.start_tls(imitate(ports[place]['certificate']), first)
    elif first[:1].isalpha():
        client.feed(first)
    else:  # A DNS query. The plugin reads only the length and the header of the response.
        server.write(first)
        response = await server.reader.readexactly(14)
        ports[place]['bytes'] = list(response)
        client.write(response)
    while True:
        await forward_request(client, server, place + ' ')


def forward_tunnel(client, server, pod, query):
    """Each port has an even channel for data and an odd channel for errors. Both start with the port's number."""
    places = [f'{pod}:{port}' for port in ','.join(query['ports']).split(',')]
    ends = [(Channel(client, 2 * i), Channel(server, 2 * i)) for i in range(len(places))]
    opened = set()

    def from_client(channel, data):
        ends[channel // 2][0].feed(data)
        return True

    def from_server(channel, data):
        if channel not in opened:
            opened.add(channel)
            return False
        if channel % 2:
            ports[places[channel // 2]]['error'] = data.decode()
            return False
        ends[channel // 2][1].feed(data)
        return True

    for place in places:
        ports.setdefault(place, {})
    return [client.forward_messages(server, from_client), server.forward_messages(client, from_server),
            *(forward_port(*pair, place) for pair, place in zip(ends, places))]


def forward_exec(client, server, pod, query):
    """The name of a request contains only the first line of a script, so the answer has a checksum of all its lines."""
    name = ' '.join([pod, 'exec', *(word.split('\n')[0] for word in query['command'])])
    script = ''.join(word for word in query['command'] if '\n' in word)
    streams = {1: b'', 2: b''}
    answers.setdefault(name, None)

    def from_server(channel, data):
        if channel in streams:
            streams[channel] += data
        elif data:
            answers[name] = {'stdout': streams[1].decode(), 'stderr': streams[2].decode(), 'result': json.loads(data),
                             'script': f'crc32:{zlib.crc32(script.encode()):08x}'}

    return [client.forward_messages(server, lambda channel, data: False), server.forward_messages(client, from_server)]


async def serve(reader, writer):
    client = Connection(reader, writer)
    server = Connection(*await asyncio.open_connection(api.hostname, api.port, ssl=api_tls), mask=bytes(4))
    with contextlib.suppress(asyncio.IncompleteReadError, asyncio.CancelledError, ConnectionError):
        while not (url := await forward_request(client, server)):
            pass
        pod, kind = url.path.split('/')[-2:]
        forward = forward_exec if kind == 'exec' else forward_tunnel
        await asyncio.gather(*forward(client, server, pod, urllib.parse.parse_qs(url.query, keep_blank_values=True)))
    client.close()
    server.close()


async def run(command):
    proxy = await asyncio.start_server(serve, '127.0.0.1', 0)
    config['clusters'][0]['cluster'] = {'server': f'http://127.0.0.1:{proxy.sockets[0].getsockname()[1]}'}
    config['users'][0]['user'] = {}
    with tempfile.NamedTemporaryFile(buffering=0) as file:
        file.write(json.dumps(config).encode())
        environment = {**os.environ, 'KUBECONFIG': file.name}
        process = await asyncio.create_subprocess_exec(*command, env=environment, stdout=subprocess.PIPE)
        output, _ = await process.communicate()
    return process.returncode, output.decode()


path, namespace, *command = sys.argv[1:]
secrets = []
config = kubectl('config', 'view', '--minify', '--flatten')
api = urllib.parse.urlsplit(config['clusters'][0]['cluster']['server'])
user = config['users'][0]['user']
credentials = base64.b64decode(user['client-certificate-data']) + base64.b64decode(user['client-key-data'])
api_tls = tls_context(ssl.PROTOCOL_TLS_CLIENT, credentials)
exit_code, output = asyncio.run(run(command))
with open(path, 'w') as file:
    json.dump({'namespace': namespace, 'output': output, 'ports': ports, 'answers': answers}, file)
print(output, end='')
sys.exit(exit_code)
