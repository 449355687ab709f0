"""Uses tokens and writes keys without interruption, until it gets SIGTERM.

    probe.py ADDRESS REVOKED CURRENT PREFIX

REVOKED and CURRENT are files with a token on each line. Each round reads a key with every revoked token, with the first two
current tokens, and with the next few of the other current tokens. It then writes a new key below PREFIX with the first current
token. Each request prints one of these lines:

    revoked|current accepted|denied|unanswered
    wrote KEY
"""
import http.client
import itertools
import signal
import sys
import time
from pathlib import Path

OTHERS_PER_ROUND = 4
PAUSE_SECONDS = 0.05
OUTCOMES = {200: 'accepted', 404: 'accepted', 403: 'denied'}


def send(kind, token, method, key):
    try:
        connection.request(method, f'/v1/kv/{key}', headers={'X-Consul-Token': token})
        response = connection.getresponse()
        response.read()
        outcome = OUTCOMES.get(response.status, 'unanswered')
    except (OSError, http.client.HTTPException):
        connection.close()
        outcome = 'unanswered'
    print(kind, outcome)
    return outcome


address, revoked_path, current_path, prefix = sys.argv[1:]
revoked, current = Path(revoked_path).read_text().split(), Path(current_path).read_text().split()
others = itertools.cycle(current[2:])
connection = http.client.HTTPConnection(address, 8500, timeout=60)
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
for number in itertools.count():
    for token in revoked:
        send('revoked', token, 'GET', 'shop/a')
    for token in current[:2] + list(itertools.islice(others, OTHERS_PER_ROUND)):
        send('current', token, 'GET', 'shop/a')
    if send('current', current[0], 'PUT', f'{prefix}{number}') == 'accepted':
        print(f'wrote {prefix}{number}')
    sys.stdout.flush()
    if signal.SIGTERM in signal.sigpending():
        break
    time.sleep(PAUSE_SECONDS)
