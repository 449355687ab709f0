#!/usr/bin/env python3
"""normalize.py FILE...       normalizes recordings in place; a second pass changes nothing
normalize.py --show FILE    prints a recording with its times and counters filled in, and its logs in their real order

Makes two recordings of one state alike, so that their diff can be reviewed. recording.py applies it to each new recording.

What is arbitrary is replaced consistently: UUIDs, key IDs, generated names, the lab's nodes, and the addresses of pods and
Services. Lists of members and objects are sorted, and fractions of seconds become zero.

What the diagnosis computes with is not rounded. It moves to `measured` at the end of the file, one line for each request:
  values   replace these placeholders, first in the request and then in its answer:
           <time>, <url time>   seconds before the part's `date`
           <n>, <int>           a number within a text, and a JSON number
  order    the entries of a log as indexes into the answer's `log`, which has each different entry once
<namespace> stands for the recording's `namespace`. That name and the dates stay real, because certificates depend on them.

Real differences remain, for example which server won the election, and which errors it logged before that.
"""
import collections
import datetime
import email.utils
import hashlib
import json
import re
import sys
import uuid

import yaml

PARTS = ('fault', 'cured')
SHARED_BYTES = 60

UUID = r'[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}'
TOKEN_PREFIX = '00000000-'
KEY_ID = r'(?:[0-9a-f]{2}:){19,}[0-9a-f]{2}'
# The lab's pods and Services, except for the fixed addresses of networks, nodes, the API server and DNS.
ADDRESS = r'\b10\.(?:244\.(?!255\.)\d+\.[1-9]\d*|96\.(?!0\.10?\b)\d+\.\d+)\b'
NAME_LETTERS = 'bcdfghjklmnpqrstvwxz'
TIME = r'\d{4}-\d\d-\d\dT\d\d(?::|%3A)\d\d(?::|%3A)\d\d'
LOG_ENTRY = r'.*\n(?:(?:\S+Z )?  .*\n|(?:\S+Z)?\n)*|.+'
# In a text: the usage of a container, Raft's counters, the ports of clients, and measured durations.
BEFORE_COUNTER = (r'^(?:used|available|anon|shmem|total_rss|total_shmem|periods|throttled|connections-\w+) |(?:index|term)=|'
                  r'\d\.\d+:(?=[3-6]\d{4}\b)|(?<![\d.])(?=\d+\.\d+[mµ]?s\b)')
COUNTER_FIELD = r'count|SerialNumber|\w+Index|\w+_index|(\w+_)?term|event_time'


def rewrite(value, change, key=''):
    """Calls change(value, key) for each value in the order of the text, but for a container after its content."""
    if isinstance(value, dict):
        value = {name: rewrite(item, change, name) for name, item in value.items()}
    elif isinstance(value, list):
        value = [rewrite(item, change) for item in value]
    return change(value, key)


def objects_in(value):
    found = []
    rewrite(value, lambda item, _: found.append(item) or item)
    return [item for item in found if isinstance(item, dict)]


def digest(text):
    return hashlib.sha256(text.encode()).digest()


# ------------------------------------------------------------------------------------------ what is arbitrary

class Names(dict):
    """Maps old names to new ones. A new name derives from its owner, so that one more object does not rename the others."""

    def __init__(self):
        super().__init__()
        self.counts = collections.Counter()

    def add(self, old, owner, form):
        if old not in self:
            self.counts[owner] += 1
            self[old] = form(digest(f'{owner} {self.counts[owner]}'))

    def apply(self, parts):
        if not self:
            return parts
        pattern = r'(?:(?<![0-9A-Za-z])|(?<=\\[nt])|(?<=%%[23][0-9A-F])|(?<=FFFF0000))(?:%s)(?![0-9A-Za-z])' % '|'.join(map(re.escape, self))
        return json.loads(re.sub(pattern, lambda found: self[found[0]], json.dumps(parts)))


def letters(count):
    return lambda seed: ''.join(NAME_LETTERS[byte % len(NAME_LETTERS)] for byte in seed[:count])


def pods_in(parts):
    """Returns the pods of StatefulSets first, because only their names are the same in each run."""
    pods = [item for item in objects_in(parts) if 'status' in item and 'containers' in item.get('spec', {})]
    return sorted(pods, key=lambda pod: ('hostname' not in pod['spec'], *sort_key(pod)))


def generated_names(parts):
    names = Names()
    for item in pods_in(parts) + objects_in(parts):
        metadata = item.get('metadata', {})
        for label, text in metadata.get('labels', {}).items():
            if re.fullmatch(r'(controller|pod-template).*hash', label):
                names.add(text.split('-')[-1], 'revision', letters(10))
        if 'generateName' in metadata and (suffix := re.search(r'-(\w{5})$', metadata['name'])):
            names.add(suffix[1], metadata['name'].split('-')[0], letters(5))
        if 'involvedObject' in item:
            names.add(metadata['name'].split('.')[-1], str(sort_key(item)), lambda seed: seed[:8].hex())
    for suffix in re.findall(r'kube-api-access-(\w{5})', json.dumps(parts)):
        names.add(suffix, 'volume', letters(5))
    return names


def ids(parts):
    owners = []
    for item in objects_in(parts):
        if 'uid' in item:
            owners.append((item['uid'], item.get('name')))
        if isinstance(item.get('Tags'), dict):
            owners.append((item['Tags'].get('id', ''), f'member {item["Name"]}'))
    names, text = Names(), json.dumps(parts)
    owners += [(old, 'member') for old in re.findall(rf'node=({UUID})', text)]  # For members that ACLs hide.
    for old, owner in owners + [(old, '') for old in re.findall(UUID, text)]:
        if re.fullmatch(UUID, old) and not old.startswith(TOKEN_PREFIX):
            names.add(old, re.sub(UUID, '', owner), lambda seed: str(uuid.UUID(bytes=seed[:16])))
    for old in re.findall(KEY_ID, text):
        names.add(old, 'key', lambda seed: seed.hex(':')[:len(old)])
    return names


def as_in_proc(address):
    return bytes(map(int, reversed(address.split('.')))).hex().upper()


def places(parts):
    """Numbers the nodes and addresses in the order of the pods that have them."""
    names = Names()
    text = json.dumps([[[pod['spec'].get('nodeName'), pod['status'].get('podIP')] for pod in pods_in(parts)], parts])
    for new, old in enumerate(dict.fromkeys(re.findall(r'lab-node-(\d)', text) + re.findall(r'10\.244\.255\.1(\d)', text))):
        for form in ('lab-node-{}', '10.244.255.1{}', '10.244.{}.0'):
            names[form.format(old)] = form.format(new)
    for old in dict.fromkeys(re.findall(ADDRESS, text)):
        network = old.split('.')[1]
        names.counts[network] += 1
        names[old] = f'10.{network}.0.{19 + names.counts[network]}'
    names.update({as_in_proc(old): as_in_proc(new) for old, new in names.items() if old.startswith('10.')})
    return names


def sort_key(item):
    """Leaves out the generated parts of a name, which are assigned after sorting."""
    name = item.get('involvedObject', item['metadata'])['name']
    return re.sub(rf'-{UUID}|-[{NAME_LETTERS}\d]{{5,10}}\b', '', name), item.get('reason', '')


def sort_lists(value, key):
    if key == 'items' and value and 'metadata' in value[0]:
        return sorted(value, key=lambda item: (sort_key(item), item.get('revision', 0)))
    if key == 'latest_configuration':
        return '[' + ' '.join(sorted(re.findall(r'{.*?}', value), key=lambda peer: peer.split()[-1])) + ']'
    if key == 'Servers' and isinstance(value, dict):
        return dict(sorted(value.items(), key=lambda server: server[1]['Name']))
    if key == 'Servers' and value:
        return sorted(value, key=lambda peer: peer['Node'])
    if re.search('/v1/(agent/members|status/peers)', key) and value and value.get('json'):
        return value | {'json': sorted(value['json'], key=lambda item: item if isinstance(item, str) else item['Name'])}
    if key == 'answers':
        return dict(sorted(value.items(), key=lambda answer: re.sub(rf'{UUID}|-[{NAME_LETTERS}\d]{{5,10}}\b', '', answer[0])))
    return value


def rename(parts):
    """Names and order depend on each other, so this repeats until neither changes."""
    for _ in range(10):
        before = json.dumps(parts)
        for find_names in (generated_names, places, ids):
            parts = rewrite(parts, sort_lists)
            parts = find_names(parts).apply(parts)
        if json.dumps(parts) == before:
            return parts
    raise ValueError('the names in the recording change with each pass')


# ------------------------------------------------------------------------------------------- what is measured

def date_of(part):
    return email.utils.parsedate_to_datetime(part['date']).replace(tzinfo=None)


def take_measured(request, answer, date):
    """Returns the request and its answer with placeholders, and their entry for `measured`."""
    values, order = [], []

    def take_match(found):
        if found['time']:
            values.append(int((date - datetime.datetime.fromisoformat(found['time'].replace('%3A', ':'))).total_seconds()))
            return '<url time>' if '%' in found[0] else '<time>.000' if '.' in found[0] else '<time>'
        values.append(found['number'])
        return found['before'] + '<n>'

    def take(value, key=''):
        if re.fullmatch(COUNTER_FIELD, key) and str(value).isdigit():
            values.append(value)
            return '<n>' if isinstance(value, str) else '<int>'
        pattern = rf'(?m)(?P<time>{TIME})(\.\d+)?|(?P<before>{BEFORE_COUNTER})(?P<number>\d+(\.\d+)?)'
        return re.sub(pattern, take_match, value) if isinstance(value, str) else value

    request, answer = take(request), rewrite(answer, take)
    if '/log?' in request and answer and answer.get('text') and 'status' not in answer:
        entries = re.findall(LOG_ENTRY, answer['text'])
        answer = {'log': sorted(set(entries))}
        order = [answer['log'].index(entry) for entry in entries]
    return request, answer, {key: ' '.join(map(str, items)) for key, items in (('order', order), ('values', values)) if items}


def put_measured(request, answer, date, measured):
    """The reverse of take_measured. tests/support/replay.c does the same."""
    values = iter(measured.get('values', '').split())

    def put_match(found):
        if found[0] == '<n>':
            return next(values)
        time = (date - datetime.timedelta(seconds=int(next(values)))).isoformat()
        return time if found[0] == '<time>' else time.replace(':', '%3A')

    def put(value, _=''):
        if value == '<int>':
            return int(next(values))
        return re.sub('<(n|time|url time)>', put_match, value) if isinstance(value, str) else value

    if 'order' in measured:
        answer = {'text': ''.join(answer['log'][int(index)] for index in measured['order'].split())}
    return put(request), rewrite(answer, put)


def filled_parts(recording):
    parts = {name: dict(recording[name]) for name in PARTS if name in recording}
    for name, measured in recording.get('measured', {}).items():
        parts[name]['answers'] = dict(put_measured(request, answer, date_of(parts[name]), measured.get(request, {}))
                                      for request, answer in parts[name]['answers'].items())
    return parts


def normalize(recording):
    namespace, measured = recording['namespace'], {}
    parts = rename(json.loads(json.dumps(filled_parts(recording)).replace(namespace, '<namespace>')))
    for name, part in parts.items():
        rows = [take_measured(request, answer, date_of(part)) for request, answer in part['answers'].items()]
        part['answers'] = {request: answer for request, answer, _ in rows}
        if len(part['answers']) < len(rows):
            raise ValueError('two requests differ only in a time or a counter')
        measured[name] = {request: entry for request, _, entry in rows if entry}
    return {'namespace': namespace, **parts, 'measured': measured, 'certificates': recording['certificates']}


# ---------------------------------------------------------------------------------------------------- writing

def fits_one_line(value):
    text = json.dumps(value)
    return len(text) < 400 and '\\n' not in text


class Dumper(yaml.SafeDumper):
    def ignore_aliases(self, data):
        return isinstance(data, str) or len(json.dumps(data)) < SHARED_BYTES

    def serialize(self, node):
        self.paths = {}
        self.find_paths(node, '')
        super().serialize(node)

    def find_paths(self, node, path):
        self.paths.setdefault(node, path)
        if isinstance(node, yaml.MappingNode):
            for key, item in node.value:
                self.find_paths(item, f'{path}/{key.value}')
        elif isinstance(node, yaml.SequenceNode):
            for index, item in enumerate(node.value):
                self.find_paths(item, f'{path}/{index}')

    def generate_anchor(self, node):
        """Names an anchor after its place, because one more numbered anchor would change all later ones."""
        return letters(6)(digest(self.paths[node]))

    def represent_str(self, text):
        """Quotes the strings that only Kubernetes' YAML would read as a number or a boolean."""
        style = "'" if re.fullmatch(r'[yYnN]|[\d.+-][\d._eE+-]*', text) else None
        if '\n' in text:
            style = '|' if '\n' in text.strip() and not text.startswith('-----BEGIN') else '"'
        return self.represent_scalar('tag:yaml.org,2002:str', text, style)

    def represent_dict(self, mapping):
        return self.represent_mapping('tag:yaml.org,2002:map', mapping.items(), 'order' in mapping or fits_one_line(mapping))

    def represent_list(self, items):
        return self.represent_sequence('tag:yaml.org,2002:seq', items, fits_one_line(items))


Dumper.add_representer(str, Dumper.represent_str)
Dumper.add_representer(list, Dumper.represent_list)
Dumper.add_representer(dict, Dumper.represent_dict)


def as_yaml(recording):
    """Makes equal values the same object, for which PyYAML writes an anchor."""
    shared = {}
    parts = {name: rewrite(recording[name], lambda value, _: shared.setdefault(json.dumps(value), value))
             for name in PARTS if name in recording}
    return yaml.dump(recording | parts, None, Dumper, sort_keys=False, width=sys.maxsize, allow_unicode=True)


def read(path):
    with open(path, encoding='utf-8') as file:
        return file.readline(), yaml.load(file, getattr(yaml, 'CSafeLoader', yaml.SafeLoader))


def main(words):
    if len(words) == 2 and words[0] == '--show':
        print(as_yaml(filled_parts(read(words[1])[1])), end='')
        return
    if not words or words[0].startswith('-'):
        sys.exit(__doc__)
    for path in words:
        comment, recording = read(path)
        text = comment + as_yaml(normalize(recording))
        with open(path, 'w', encoding='utf-8') as file:
            file.write(text)


if __name__ == '__main__':
    main(sys.argv[1:])
