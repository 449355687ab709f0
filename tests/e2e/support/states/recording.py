#!/usr/bin/env python3
"""recording.py FAULT [CURED]

Prints a recording for tests/support/replay.c, made from the files that proxy.py wrote during a fault and after its cure.

Each of the two parts has the API server's `date`, the codes of the live `findings`, the `ports` that were forwarded, and the
`answers` by request. An answer has a `status` (default 200) and `json` or `text`; for exec, it has `stdout`, `stderr` and
`failure`, and `script` is the CRC-32 of the arguments that have several lines. An answer is null if the plugin did not wait
for it. Equal values are written once, using YAML anchors. normalize.py describes how names, times and logs are written.

Tokens and gossip keys are replaced. Private keys become <key>, and certificates become <certificate N>. The random
word with which a script separates its outputs becomes <boundary>.
"""
import base64
import datetime
import json
import os
import re
import sys

from normalize import PARTS, TOKEN_PREFIX, UUID, as_yaml, normalize, rewrite

UNREAD_FIELDS = set('''
    allocatedResources blockOwnerDeletion containerID daemonEndpoints defaultMode enableServiceLinks features hostIPs imageID
    images internalTrafficPolicy ipFamilies ipFamilyPolicy lastHeartbeatTime lastProbeTime preemptionPolicy priority qosClass
    recursiveReadOnly reportingComponent reportingInstance resourceVersion runtimeHandlers schedulerName serviceAccount source
    successThreshold terminationMessagePath terminationMessagePolicy user
    apps.kubernetes.io/pod-index kubectl.kubernetes.io/last-applied-configuration pv.kubernetes.io/bind-completed
    pv.kubernetes.io/bound-by-controller volume.beta.kubernetes.io/storage-provisioner volume.kubernetes.io/storage-provisioner
'''.split())
# In these responses, only the fields whose names occur in the plugin's decoder are kept.
DECODED = r'/v1/(agent/self|agent/members|operator/raft|operator/autopilot/state)'
DECODERS = [os.path.join(os.path.dirname(__file__), '../../../../src/consul', name)
            for name in ('agent/decode_json.c', 'model/settings/pending_config.c')]
# The plugin reads the agent's INFO lines only if they report an election, a member, or the end of an error.
UNREAD_LINES = (r'\[INFO\] +agent(?!.*(New leader|serf.lan: serf: EventMember|Request cancelled|Synced node|Updated agent|'
                r'Join cluster completed|pipelining|adding server|datacenter CA))')
# A log keeps this many of the last repetitions of a line, which are at least this far apart.
REPETITIONS, APART_S = 4, 7

ANONYMOUS_ACCESSOR = '00000000-0000-0000-0000-000000000002'  # It is no secret, and `health` requests it by this ID.
certificates, gossip_keys, tokens = {}, {}, {}


def only_decoded(value, words):
    if isinstance(value, list):
        return [only_decoded(item, words) for item in value]
    if isinstance(value, dict):
        return {key: only_decoded(item, words) for key, item in value.items() if key in words or re.fullmatch(UUID, key)}
    return value


def prune_manager(entry):
    """`health` reads who last changed a StatefulSet's template or replicas, or the keys of a ConfigMap or Secret."""
    fields, kept = entry['fieldsV1'], {}
    if 'f:data' in fields:
        kept['f:data'] = {key: {} for key in fields['f:data'] if key != '.'}
    if 'f:spec' in fields:
        kept['f:spec'] = {key: {} for key in ('f:template', 'f:replicas') if key in fields['f:spec']}
    return {key: entry[key] for key in ('manager', 'operation', 'time') if key in entry} | {'fieldsV1': kept}


def is_token_volume(item):
    return isinstance(item, dict) and str(item.get('name')).startswith('kube-api-access')


def prune_object(value):
    """Removes what `health` does not read from a Kubernetes object, and decodes the values of Secrets."""
    if isinstance(value, list):
        return [prune_object(item) for item in value if not is_token_volume(item)]
    if not isinstance(value, dict):
        return value
    value = {key: prune_object(item) for key, item in value.items() if key not in UNREAD_FIELDS and item is not None}
    if 'restartCount' in value:
        value = {key: item for key, item in value.items() if key not in ('resources', 'volumeMounts')}
    if 'lastTransitionTime' in value:
        value.pop('observedGeneration', None)
    if 'managedFields' in value:
        managers = [prune_manager(entry) for entry in value['managedFields'] if not entry['manager'].startswith('kube-')]
        value['managedFields'] = [entry for entry in managers if entry['fieldsV1']]
        if not value['managedFields']:
            del value['managedFields']
    if value.get('type') in ('Opaque', 'kubernetes.io/tls'):
        value['data'] = {key: 'base64:' + base64.b64decode(text).decode() for key, text in value.get('data', {}).items()}
        for token in re.findall(UUID, str(value['data'])):
            hide_token(token)
    return value


def prune_log(text):
    """A log entry is a line with its indented continuation lines."""
    text = re.sub(r'(?m)^(\S+)\.\d+Z ', r'\1Z ', text)
    text = re.sub(r'(?ms)^[^\n]*==> Starting Consul agent.*?==> Log data will now[^\n]*\n[^\n]*\n', '', text)
    entries, kept_at = [], {}
    for entry in reversed(re.findall(r'.+\n?(?:(?:\S+Z )?  .*\n)*', text)):
        stamp = re.match(r'\d{4}-\S+?T[\d:]{8}', entry)
        at = datetime.datetime.fromisoformat(stamp[0]).timestamp() if stamp else None
        times = kept_at.setdefault(re.sub(UUID + r'|(?<!consul-)\d+', '', entry), [])
        is_apart = not times or not at or times[-1] - at >= APART_S
        if is_apart and len(times) < REPETITIONS and not re.search(UNREAD_LINES, entry):
            times.append(at)
            entries.append(entry)
    return re.sub(r'(?m) +$', '', ''.join(reversed(entries)).replace('\t', ' '))


def is_of_other_test(item, namespace):
    text = json.dumps(item)
    if re.search(namespace + r'\b', text):
        return False
    return 'e2e-' in text or item['metadata'].get('namespace', 'kube-system') != 'kube-system'


def prune_answer(name, answer, namespace):
    if answer is None:
        return None
    if 'result' in answer:
        failure = answer['result']['status'] != 'Success' and json.dumps(answer['result'])
        texts = {'script': answer['script'], 'stdout': answer['stdout'], 'stderr': answer['stderr'], 'failure': failure}
        return {key: text for key, text in texts.items() if text}
    status = {} if answer['status'] == 200 else {'status': answer['status']}
    if '/log?' in name and not status:
        return {'text': prune_log(answer['body'])}
    if not answer['body'].startswith(('{', '[')):
        return status | {'text': answer['body']}
    body = json.loads(answer['body'])
    if re.search(DECODED, name):
        source = ''.join(open(path).read() for path in DECODERS)
        body = only_decoded(body, set(re.findall(r'\w+', ' '.join(re.findall(r'"(.*?)"', source)))))
    elif name.startswith('GET '):
        if body.get('items'):
            body['items'] = [item for item in body['items'] if not is_of_other_test(item, namespace)]
        body = prune_object(body)
    return status | {'json': body}


def read_part(capture):
    text = json.dumps(capture['answers'])
    for boundary in re.findall(rf' exec sh -c b=[^"]*? ({UUID})', text):
        text = text.replace(boundary, '<boundary>')
    answers = dict(sorted(json.loads(text).items()))
    sets = [answer for name, answer in answers.items() if '/statefulsets/' in name and answer and answer['status'] == 200]
    return {
        'date': sets[0]['date'],
        'findings': ' '.join(finding['code'] for finding in json.loads(capture['output'])['findings']),
        'ports': dict(sorted(capture['ports'].items())),
        'answers': {name: prune_answer(name, answer, capture['namespace']) for name, answer in answers.items()},
    }


def hide_token(token):
    if token == ANONYMOUS_ACCESSOR:
        return token
    return tokens.setdefault(token, f'{TOKEN_PREFIX}0000-4000-8000-{len(tokens) + 1:012}')


def hide_secrets(text):
    text = re.sub(r'(?s)-----BEGIN [A-Z ]*PRIVATE KEY-----.*?-----END [A-Z ]*-----\n?', '<key>', text)
    text = re.sub(r'(?s)(-----BEGIN CERTIFICATE-----.*?-----END CERTIFICATE-----)\n?',
                  lambda found: certificates.setdefault(found[1] + '\n', f'<certificate {len(certificates) + 1}>'), text)
    text = re.sub(r'(?<![A-Za-z0-9+/])[A-Za-z0-9+/]{43}=',
                  lambda found: gossip_keys.setdefault(found[0], f'{len(gossip_keys):042}A='), text)
    text = re.sub(r'/[\w./-]*(?=/nodes/lab-node)', '/lab', text)
    return re.sub(UUID, lambda found: tokens.get(found[0], found[0]), text)


def without_secrets(value, _):
    if isinstance(value, dict):
        return {hide_secrets(key): item for key, item in value.items()}
    return hide_secrets(value) if isinstance(value, str) else value


captures = [json.load(open(path)) for path in sys.argv[1:]]
for found in re.findall(rf'(?i)(?:token|initial_management)\W+(?:value\W+)?({UUID})', json.dumps(captures)):
    hide_token(found)
parts = rewrite({name: read_part(capture) for name, capture in zip(PARTS, captures)}, without_secrets)
print(f'# Recorded by tests/e2e/states/states.sh from {os.environ["RECORDED_FROM"]}.')
recording = {'namespace': captures[0]['namespace'], **parts, 'certificates': {name: pem for pem, name in certificates.items()}}
print(as_yaml(normalize(recording)), end='')
