"""Compares the verdicts of `health --from` with what generated applications experience.

usage: from_oracle.py TLS_NAMESPACE PLAIN_NAMESPACE APPS_NAMESPACE OTHER_CA_FILE SEED

Each pod writes a key with the Consul CLI, and stores the exit code in a file that the plugin cannot see. That file decides
whether the pod works. A pod has at most one fault, which determines the right step. The plugin checks each pod twice: as
an administrator, and as a user who lacks one kind of permission.
"""
import base64
import collections
import itertools
import json
import os
import random
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

PODS, BATCH = 160, 32
TLS, PLAIN, APPS, OTHER_CA, SEED = sys.argv[1:]
PLUGIN, IMAGE = os.environ["KUBECTL_CONSUL"], os.environ["E2E_IMAGE"]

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
    "log": ["repeats", "repeats", "repeats", "once", "once", "silent"],
}
FAULTS = [
    ("address", {"host": "short"}),
    ("address", {"host": "misspelled"}),
    ("address", {"host": "localhost"}),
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
HARMLESS = [{}, {}, {}, {}, {"dns": "node", "host": "ip"}, {"dns": "own-without-search", "host": "full"}, {"log": "recovers"}]

READ = ["pods", "pods/log", "pods/portforward", "secrets", "configmaps", "services", "events", "persistentvolumeclaims",
        "statefulsets", "networkpolicies", "poddisruptionbudgets"]
# What each user lacks in the applications' namespace, and in the servers' namespaces.
USERS = {
    "no-secrets": (["secrets"], []),
    "no-objects": (["secrets", "configmaps"], []),
    "no-logs": (["pods/log"], ["pods/log"]),
    "no-server-logs": ([], ["pods/log"]),
    "no-services": (["services"], ["services"]),
    "no-consul-token": ([], ["secrets"]),
}


def run(*words, text=""):
    return subprocess.run(words, input=text, stdout=subprocess.PIPE, text=True, check=True).stdout


def create(namespace, items):
    run("kubectl", "-n", namespace, "create", "-f", "-", text=json.dumps({"apiVersion": "v1", "kind": "List", "items": items}))


def get(namespace, name):
    return json.loads(run("kubectl", "-n", namespace, "get", name, "-o", "json"))


def manifest(kind, name, api="v1", **fields):
    return {"apiVersion": api, "kind": kind, "metadata": {"name": name}, **fields}


def create_users():
    group = "rbac.authorization.k8s.io"
    for namespace in (APPS, TLS, PLAIN):
        items = []
        for user, lacks in USERS.items():
            resources = [resource for resource in READ if resource not in lacks[namespace != APPS]]
            rules = [{"apiGroups": ["*"], "resources": resources, "verbs": ["get", "list"]},
                     {"apiGroups": [""], "resources": ["pods/portforward"], "verbs": ["create"]}]
            items.append(manifest("Role", user, group + "/v1", rules=rules))
            items.append(manifest("RoleBinding", user, group + "/v1", subjects=[{"kind": "User", "name": user}],
                                  roleRef={"apiGroup": group, "kind": "Role", "name": user}))
        create(namespace, items)


def prepare_cluster(namespace):
    def acl(*words):
        return json.loads(run(PLUGIN, "exec", "-n", namespace, "--", "acl", *words, "-format", "json"))

    tokens = {"unknown": "0b5e55ed-0000-4000-8000-000000000000"}
    for name, prefix, right in (("write", "app/", "write"), ("read", "app/", "read"), ("elsewhere", "other/", "write")):
        acl("policy", "create", "-name", name, "-rules", f'key_prefix "{prefix}" {{ policy = "{right}" }}')
        tokens[name] = acl("token", "create", "-policy-name", name)["SecretID"]
    acl("policy", "create", "-name", "gone", "-rules", 'operator = "read"')
    tokens["empty"] = acl("token", "create", "-policy-name", "gone")["SecretID"]
    run(PLUGIN, "exec", "-n", namespace, "--", "acl", "policy", "delete", "-name", "gone")
    full = f"consul-client.{namespace}.svc.cluster.local"
    hosts = {"namespace": f"consul-client.{namespace}", "svc": f"consul-client.{namespace}.svc", "full": full,
             "pod": f"consul-0.consul.{namespace}.svc", "ip": get(namespace, "service/consul-client")["spec"]["clusterIP"],
             "short": "consul-client", "misspelled": f"consul-server.{namespace}.svc",
             "localhost": "localhost"}
    return {"namespace": namespace, "tokens": tokens, "hosts": hosts}


class Application:
    def __init__(self, name, choice, step):
        self.name, self.choice, self.step = name, choice, step
        self.cluster = CLUSTERS[choice["tls"]]
        self.secret, self.variables, self.config = {}, {}, {}
        self.before, self.flags = "", ""
        self.container = {"name": "app", "image": IMAGE, "env": [], "volumeMounts": []}
        self.spec = {"terminationGracePeriodSeconds": 0, "automountServiceAccountToken": False, "volumes": []}
        self.add_address()
        self.add_dns()
        if choice["tls"]:
            self.add_ca()
        self.add_token()
        self.add_containers()

    def set(self, variable, value, by="literal"):
        env = self.container["env"]
        if by == "literal":
            env.append({"name": variable, "value": value})
        elif by in ("reference", "late-reference"):
            pair = [{"name": "TARGET", "value": value}, {"name": variable, "value": "$(TARGET)"}]
            env.extend(pair if by == "reference" else pair[::-1])
        elif by in ("configmap", "key"):
            data, reference = (self.config, "configMapKeyRef") if by == "configmap" else (self.secret, "secretKeyRef")
            data[variable] = value
            env.append({"name": variable, "valueFrom": {reference: {"name": self.name, "key": variable}}})
        elif by == "envfrom":
            self.variables[variable.removeprefix("CONSUL_")] = value
            self.container["envFrom"] = [{"prefix": "CONSUL_", "secretRef": {"name": self.name + "-env"}}]
        elif by == "export":
            self.before += f'export {variable}="{value}"\n'
        elif by == "flag":
            self.flags += f' {"-token" if "TOKEN" in variable else "-http-addr"}={value}'
        elif by == "sourced":
            env.append({"name": variable, "value": "placeholder"})
            self.before += f'. {self.mount("settings", f"export {variable}={value}", "secret")}\n'

    def mount(self, key, content, by):
        """Makes the content available as a file, and returns its path."""
        self.secret[key] = content
        volume, mount = {"secret": {"secretName": self.name}}, {"name": key, "mountPath": f"/{key}"}
        path = f"/{key}/{key}"
        if by == "items":
            volume["secret"]["items"] = [{"key": key, "path": "in/file"}]
            path = f"/{key}/in/file"
        elif by == "subpath":
            mount.update(mountPath=path, subPath=key)
        elif by == "projected":
            volume = {"projected": {"sources": [{"configMap": {"name": "unrelated"}}, {"secret": {"name": self.name}}]}}
        elif by == "copied":
            self.before += f"mkdir /tmp/{key}; cp {path} /tmp{path}\n"
            path = "/tmp" + path
        self.spec["volumes"].append({"name": key, **volume})
        self.container["volumeMounts"].append(mount)
        return path

    def add_address(self):
        choice = self.choice
        port = 8499 if choice["port"] == "wrong" else 8501 if choice["tls"] else 8500
        address = f'{self.cluster["hosts"][choice["host"]]}:{port}'
        if choice["scheme"] == "variable":
            self.set("CONSUL_HTTP_SSL", str(choice["tls"]).lower(), choice["ca_path_by"])
        else:
            address = ("https://" if choice["tls"] != (choice["scheme"] == "wrong") else "http://") + address
        self.set("CONSUL_HTTP_ADDR", address, choice["address_by"])

    def add_dns(self):
        search = {"searches": [f"{APPS}.svc.cluster.local", "svc.cluster.local", "cluster.local"],
                  "options": [{"name": "ndots", "value": "5"}]}
        self.spec.update({
            "cluster": {},
            "own": {"dnsPolicy": "None", "dnsConfig": {"nameservers": [CLUSTER_DNS], **search}},
            "own-without-search": {"dnsPolicy": "None", "dnsConfig": {"nameservers": [CLUSTER_DNS]}},
            "hostnet": {"hostNetwork": True, "dnsPolicy": "ClusterFirstWithHostNet"},
            "hostnet-node": {"hostNetwork": True},
            "node": {"dnsPolicy": "Default"},
        }[self.choice["dns"]])

    def add_ca(self):
        ca, by = self.choice["ca"], self.choice["ca_by"]
        self.set("CONSUL_TLS_SERVER_NAME", self.choice["server_name"], self.choice["ca_path_by"])
        if ca == "none":
            return
        path = self.mount("ca", CAS["other" if ca == "other" else "right"], "copied" if by == "directory" else by)
        if by == "directory":
            path = os.path.dirname(path)
        variable = {"directory": "CONSUL_CAPATH", "system": "SSL_CERT_FILE"}.get(by, "CONSUL_CACERT")
        self.set(variable, path + (".pem" if ca == "missing" else ""), "literal" if by == "system" else self.choice["ca_path_by"])

    def add_token(self):
        token, by = self.cluster["tokens"].get(self.choice["token"]), self.choice["token_by"]
        if token and by in FILES:
            self.set("CONSUL_HTTP_TOKEN_FILE", self.mount("token", token, by))
        elif token:
            self.set("CONSUL_HTTP_TOKEN", token, by)

    def add_containers(self):
        call = f"consul kv put{self.flags} app/{self.name} 1"
        record = "echo $? >>/tmp/results"
        script = {
            "once": f"{call}; {record}; touch /tmp/done; exec sleep 86400",
            "recovers": f"consul kv put{self.flags} forbidden 1; sleep 3; {call}; {record}; touch /tmp/done; exec sleep 86400",
        }.get(self.choice["log"])
        if not script:
            hidden = " >/dev/null 2>&1" if self.choice["log"] == "silent" else ""
            script = f"while :; do {call}{hidden}; {record}; [ $((n += 1)) -lt 3 ] || touch /tmp/done; sleep 15; done"
        self.container["command"] = ["sh", "-c", self.before + script]
        idle = {"name": "idle", "image": IMAGE, "command": ["sleep", "86400"]}
        self.spec.update({
            "first": {"containers": [self.container]},
            "second": {"containers": [idle, self.container]},
            "sidecar": {"containers": [idle], "initContainers": [{**self.container, "restartPolicy": "Always"}]},
        }[self.choice["container"]])

    def manifests(self):
        return [manifest("Secret", self.name, stringData=self.secret), manifest("ConfigMap", self.name, data=self.config),
                manifest("Secret", self.name + "-env", stringData=self.variables), manifest("Pod", self.name, spec=self.spec)]

    def works(self):
        script = "until [ -e /tmp/done ]; do sleep 1; done; tail -n 1 /tmp/results"
        return run("kubectl", "-n", APPS, "exec", self.name, "-c", "app", "--", "sh", "-c", script).strip() == "0"

    def report(self, user):
        words = [PLUGIN, "health", "-n", self.cluster["namespace"], "--from", f"{APPS}/pod/{self.name}", "-o", "json",
                 "--timeout", "5m"] + (["--as", user] if user else [])
        return json.loads(subprocess.run(words, stdout=subprocess.PIPE, text=True).stdout)


def generate():
    chance = random.Random(SEED)
    faults, harmless = itertools.cycle(FAULTS), itertools.cycle(HARMLESS)
    for number in range(PODS):
        step, fixed = next(faults) if number % 16 < 9 else (None, next(harmless))
        choice = {key: chance.choice(values) for key, values in WORKING.items()}
        yield Application(f"app-{number}", {**choice, **fixed, "user": chance.choice(list(USERS))}, step)


def wait_until_ready():
    deadline = time.monotonic() + 900
    while not all(any(condition["type"] == "Ready" and condition["status"] == "True"
                      for condition in pod["status"].get("conditions", [])) for pod in get(APPS, "pods")["items"]):
        assert time.monotonic() < deadline, "the pods do not start"
        time.sleep(3)


def examine(app):
    """Returns the names of the counters to which the application contributes."""
    works = app.works()
    counted = ["working" if works else "failing"]
    if works == bool(app.step):
        counted.append("unexpected")
        print(f"#   {app.name} is unexpectedly {counted[0]}: {app.choice}")
    for user in (None, app.choice["user"]):
        report = app.report(user)
        verdict = report["verdict"]
        failed = [step["name"] for step in report["steps"] if step["result"] == "failed"]
        if verdict == ("FAILED" if works else "OK"):
            outcome = "false " + verdict
        elif user:
            continue
        elif works:
            outcome = "working " + verdict
        else:
            outcome = "right step" if failed == [app.step] else "missed step"
        counted.append(outcome)
        if outcome not in ("right step", "working OK"):
            details = [f'{step["name"]} {step["result"]}: {step["detail"]}' for step in report["steps"]
                       if step["result"] not in ("ok", "not used")]
            print(f"#   {outcome}: {app.name} as {user or 'admin'} ({' '.join(map(str, app.choice.values()))}): {details}", flush=True)
    return counted


CLUSTER_DNS = get("kube-system", "service/kube-dns")["spec"]["clusterIP"]
CLUSTERS = {True: prepare_cluster(TLS), False: prepare_cluster(PLAIN)}
with open(OTHER_CA) as other:
    CAS = {"right": base64.b64decode(get(TLS, "secret/consul-tls")["data"]["ca.crt"]).decode(), "other": other.read()}
create_users()
create(APPS, [manifest("ConfigMap", "unrelated", data={"color": "blue"})])

score = collections.Counter()
applications = list(generate())
for first in range(0, PODS, BATCH):
    batch = applications[first:first + BATCH]
    create(APPS, [item for app in batch for item in app.manifests()])
    wait_until_ready()
    with ThreadPoolExecutor(2) as pool:
        score.update(itertools.chain.from_iterable(pool.map(examine, batch)))
    run("kubectl", "-n", APPS, "delete", "pods", "--all", "--wait=false")

print("#   score:", dict(sorted(score.items())))
checks = {
    "exactly the pods with a fault fail": score["unexpected"] == 0,
    "no working pod is FAILED": score["false FAILED"] == 0,
    "no failing pod is OK": score["false OK"] == 0,
    "at least 90% of the failing pods get only the right step": score["right step"] >= 0.9 * score["failing"],
    "most working pods are OK": score["working OK"] > 0.5 * score["working"],
}
for title, passed in checks.items():
    print("ok" if passed else "not ok", title)
sys.exit(not all(checks.values()))
