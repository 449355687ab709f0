"""The workloads of from_oracle.py, in families.

A case is the step that its fault should fail (None without a fault), and the choices that it fixes. The other choices are
random, from the lists of its family or else from WORKING. from_oracle_pods.py turns the choices into manifests.
"""
import itertools
import random

FILES = ["secret", "items", "subpath", "projected", "copied"]
WORKING = {
    "tls": [True, True, False],
    "host": ["namespace", "svc", "full", "pod", "ip"],
    "scheme": ["url", "variable"],
    "port": ["right"],
    "address_by": ["literal", "reference", "configmap", "envfrom", "export", "flag"],
    "dns": ["cluster", "cluster", "own", "hostnet"],
    "ca": ["right"],
    "ca_by": FILES + ["directory", "system"],
    "ca_path_by": ["literal", "envfrom"],
    "server_name": ["server.dc1.consul"],
    "token": ["write"],
    "token_by": ["literal", "key", "envfrom", "flag", "sourced"] + FILES,
    "container": ["first", "first", "second", "sidecar"],
    "client": ["go"],
    "do": ["put", "get", "list", "lookup"],
    "period": [1, 2],
    "reconnect": [False, False, True],
    "log": ["all", "all", "errors", "errors", "errors", "silent"],
}
FAULTS = [
    ("address", {"host": "short"}),
    ("address", {"host": "misspelled"}),
    ("address", {"host": "localhost", "dns": "cluster"}),
    ("address", {"port": "wrong", "host": "pod"}),
    ("address", {"scheme": "wrong"}),
    ("address", {"address_by": "late-reference"}),
    ("dns", {"dns": "node", "host": "svc"}),
    ("dns", {"dns": "hostnet-node", "host": "full"}),
    ("dns", {"dns": "own-without-search", "host": "namespace"}),
    ("tls", {"tls": True, "ca": "other"}),
    ("tls", {"tls": True, "ca": "none"}),
    ("tls", {"tls": True, "ca": "missing"}),
    ("tls", {"tls": True, "server_name": "wrong.example"}),
    ("token", {"token": "none"}),
    ("token", {"token": "unknown"}),
    ("token", {"token": "read"}),
    ("token", {"token": "elsewhere"}),
    ("token", {"token": "empty"}),
]
# These settings resemble a fault, but work.
HARMLESS = [{}, {}, {}, {}, {"dns": "node", "host": "ip"}, {"dns": "own-without-search", "host": "full"}]

UNKNOWN_TOKEN, OTHER_CA = ("token", {"token": "unknown"}), ("tls", {"tls": True, "ca": "other"})
WRONG_HOST, WRONG_PORT = ("address", {"host": "misspelled"}), ("address", {"port": "wrong", "host": "pod"})
READ_ONLY = ("token", {"token": "read", "do": "put"})
POD_NETWORK = {"dns": ["cluster", "cluster", "own"]}
WGET = {"client": "wget", "tls": False, "token_by": "key", "do": "get"}


def working(count, variants):
    return [(None, fixed) for fixed in itertools.islice(itertools.cycle(variants), count)]


def each(key, *values):
    return [{key: value} for value in values]


def varied(case, **fixed):
    return case[0], {**case[1], **fixed}


FORMATS = ["yaml", "json", "hcl", "properties"]
ENTRYPOINTS = ["parts", "script", "substitution"]
FAMILIES = {
    # The Consul CLI needs much CPU time to start, so these pods are idle most of the time.
    "cli": ({"client": ["cli"], "do": ["put"], "period": [15], "log": ["all", "all", "all", "once", "once", "silent"]},
            FAULTS + working(14, HARMLESS + [{"log": "recovers"}])),
    "library": ({}, [varied(fault, do="put") for fault in FAULTS] + working(18, HARMLESS)),
    "file": ({**POD_NETWORK, "format": FORMATS, "file_in": ["configmap", "configmap", "secret", "copied"], "scheme": ["url"],
              "address_by": ["file"], "ca_path_by": ["file"], "ca_by": FILES, "token_by": ["file", "secret", "projected"]},
             [WRONG_HOST, WRONG_PORT, OTHER_CA, UNKNOWN_TOKEN, READ_ONLY] + working(9, each("format", *FORMATS))),
    "entrypoint": ({**POD_NETWORK, "address_by": ENTRYPOINTS, "scheme": ["url"]},
                   [WRONG_HOST, OTHER_CA, varied(WRONG_PORT, **WGET), varied(UNKNOWN_TOKEN, **WGET)] +
                   working(5, each("address_by", *ENTRYPOINTS)) + working(3, [{**WGET, "address_by": by} for by in ENTRYPOINTS])),
    "blocking": ({**POD_NETWORK, "wait": ["10m"], "do": ["get", "list", "lookup"], "address_by": WORKING["address_by"] + ENTRYPOINTS},
                 [WRONG_HOST, OTHER_CA, UNKNOWN_TOKEN, ("token", {"token": "elsewhere", "do": "get"})] +
                 working(8, each("wait", "10m", "10m", "55s", "2s"))),
    # Consul responds without an error. Only the token can reveal the fault, so the spec refers to the token.
    "filtered": ({**POD_NETWORK, "token_by": ["literal", "key", "envfrom", "secret", "projected"]}, [
        ("token", {"do": "list", "token": "elsewhere"}),
        ("token", {"do": "list", "token": "none"}),
        ("token", {"do": "list", "token": "elsewhere", "wait": "2s"}),
        ("token", {"do": "list", "token": "empty", "wait": "10m"}),
        ("token", {"do": "lookup", "token": "read"}),
        ("token", {"do": "lookup", "token": "no-nodes"}),
        (None, {"do": "list", "token": "read"}),
        (None, {"do": "lookup"}),
        (None, {"do": "optional"}),  # The prefix is readable, and has no keys.
        (None, {"do": "services"}),  # ACLs hide only services that the application does not need.
    ]),
    "noise": (POD_NETWORK,
              [varied(UNKNOWN_TOKEN, noise="vault"), varied(WRONG_HOST, noise="customer")] +
              working(8, each("noise", "vault", "model", "customer", "file", "nomad", "x509", "database", "grpc")) +
              working(2, [{"noise": noise, "period": 3600} for noise in ("vault", "customer")])),
    "sidecar": ({**POD_NETWORK, "agent": ["container", "init"], "host": ["localhost", "loopback"], "container": ["first"]},
                [UNKNOWN_TOKEN, READ_ONLY, ("address", {"join": "misspelled"})] +
                working(5, [{"address_by": "default"}, {"agent": "container"}, {"agent": "init"}, {"do": "list", "wait": "10m"},
                            {"do": "announce"}])),
    # "only" lists the ordinals that have the fault.
    "replicas": ({**POD_NETWORK, "kind": ["Deployment"], "container": ["first"]}, [
        UNKNOWN_TOKEN,
        varied(UNKNOWN_TOKEN, kind="StatefulSet", token_by="per-pod", only=[2]),
        varied(READ_ONLY, kind="StatefulSet", token_by="per-pod", only=[1, 2], do="announce"),
        varied(WRONG_HOST, kind="StatefulSet", address_by="per-pod", only=[1]),
        ("service", {"do": "announce", "id": "shared"}),
        (None, {}),
        (None, {"do": "announce"}),
        (None, {"kind": "StatefulSet", "token_by": "per-pod"}),
    ]),
}


def generate(seed, users):
    """Yields the name, the choices and the step of each workload. The choices depend only on the seed and the name."""
    for family, (lists, cases) in FAMILIES.items():
        for number, (step, fixed) in enumerate(cases):
            name = f"{family}-{number}"
            chance = random.Random(f"{seed} {name}")
            choice = {key: chance.choice(values) for key, values in {**WORKING, **lists, "user": users}.items()}
            yield name, {**choice, **fixed}, step
