"""Compares the verdicts of `health --from` with what generated applications experience.

usage: from_oracle.py TLS_NAMESPACE PLAIN_NAMESPACE APPS_NAMESPACE OTHER_CA_FILE SEED

Each pod uses Consul, and keeps a record in a file that the plugin cannot see. A line of the record has the machine's uptime and
an event: "request" or "blocking" when an attempt begins, and "success" or "failure" when it ends. The record decides whether the
pod works, and whether it was active during a check. A workload works if all its pods work. It has at most one fault, which
determines the right step. The plugin checks each workload twice: as an administrator, and as a user with fewer permissions.
"""
import base64
import collections
import json
import os
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from from_oracle_cases import generate
from from_oracle_pods import RECORD, Application, manifest

BATCH, AGE_SECONDS = 36, 30
TLS, PLAIN, APPS, OTHER_CA, SEED = sys.argv[1:]
PLUGIN = os.environ["KUBECTL_CONSUL"]
ONLY = set(os.environ.get("ORACLE_ONLY", "").replace(",", " ").split())

READ = ["pods", "pods/log", "pods/portforward", "secrets", "configmaps", "services", "events", "persistentvolumeclaims",
        "statefulsets", "networkpolicies", "poddisruptionbudgets", "deployments", "replicasets", "pods/exec"]
# What each user lacks in the applications' namespace, and in the servers' namespaces.
USERS = {
    "namespaced": ([], []),
    "no-secrets": (["secrets"], []),
    "no-objects": (["secrets", "configmaps"], []),
    "no-logs": (["pods/log"], ["pods/log"]),
    "no-server-logs": ([], ["pods/log"]),
    "no-services": (["services"], ["services"]),
    "no-consul-token": ([], ["secrets"]),
}
USERS.update({f"{user}-no-exec": (apps + ["pods/exec"], servers + ["pods/exec"]) for user, (apps, servers) in USERS.items()})
USERS["no-portforward"] = (["pods/portforward"], ["pods/portforward"])

POLICIES = {
    "write": """key_prefix "app/" { policy = "write" }
                node_prefix "" { policy = "read" }
                service "billing" { policy = "read" }
                service_prefix "replicas-" { policy = "write" }
                service_prefix "sidecar-" { policy = "write" }""",
    "read": 'key_prefix "app/" { policy = "read" }',
    "elsewhere": 'key_prefix "other/" { policy = "write" }',
    "no-nodes": 'service "billing" { policy = "read" }',
    "empty": 'operator = "read"',  # This policy is deleted after its token is created.
}


def run(*words, text=""):
    return subprocess.run(words, input=text, stdout=subprocess.PIPE, text=True, check=True).stdout


def create(namespace, items):
    run("kubectl", "-n", namespace, "create", "-f", "-", text=json.dumps({"apiVersion": "v1", "kind": "List", "items": items}))


def get(namespace, name):
    return json.loads(run("kubectl", "-n", namespace, "get", name, "-o", "json"))


def create_users():
    group = "rbac.authorization.k8s.io"
    for namespace in (APPS, TLS, PLAIN):
        items = []
        for user, lacks in USERS.items():
            resources = [resource for resource in READ if resource not in lacks[namespace != APPS]]
            rules = [{"apiGroups": ["*"], "resources": resources, "verbs": ["get", "list"]},
                     {"apiGroups": [""], "resources": sorted({"pods/portforward", "pods/exec"} & {*resources}), "verbs": ["create"]}]
            items.append(manifest("Role", user, group + "/v1", rules=rules))
            items.append(manifest("RoleBinding", user, group + "/v1", subjects=[{"kind": "User", "name": user}],
                                  roleRef={"apiGroup": group, "kind": "Role", "name": user}))
        create(namespace, items)


def copy_agent_secret(namespace):
    """Puts the files that a sidecar agent needs into a Secret beside the applications, and returns its name."""
    subprocess.run([PLUGIN, "client", "agent", "-n", namespace], capture_output=True, check=True)
    data = {**get(namespace, "secret/consul-agent")["data"], **get(namespace, "secret/consul-gossip")["data"]}
    if namespace == TLS:
        data["ca.crt"] = get(TLS, "secret/consul-tls")["data"]["ca.crt"]
    create(APPS, [manifest("Secret", "agent-" + namespace, data=data)])
    return "agent-" + namespace


def prepare_cluster(namespace):
    def consul(*words):
        return run(PLUGIN, "exec", "-n", namespace, "--", *words)

    tokens = {"unknown": "0b5e55ed-0000-4000-8000-000000000000"}
    for name, rules in POLICIES.items():
        consul("acl", "policy", "create", "-name", name, "-rules", rules)
        tokens[name] = json.loads(consul("acl", "token", "create", "-policy-name", name, "-format", "json"))["SecretID"]
    consul("acl", "policy", "delete", "-name", "empty")
    consul("kv", "put", "app/settings/color", "blue")
    consul("services", "register", "-name", "billing")
    full = f"consul-client.{namespace}.svc.cluster.local"
    hosts = {"namespace": f"consul-client.{namespace}", "svc": f"consul-client.{namespace}.svc", "full": full,
             "pod": f"consul-0.consul.{namespace}.svc", "ip": get(namespace, "service/consul-client")["spec"]["clusterIP"],
             "short": "consul-client", "misspelled": f"consul-server.{namespace}.svc",
             "localhost": "localhost", "loopback": "127.0.0.1"}
    with open(OTHER_CA) as other:
        cas = {"right": base64.b64decode(get(TLS, "secret/consul-tls")["data"]["ca.crt"]).decode(), "other": other.read()}
    return {"namespace": namespace, "tokens": tokens, "hosts": hosts, "cas": cas, "agent_secret": copy_agent_secret(namespace),
            "apps": APPS, "dns": get("kube-system", "service/kube-dns")["spec"]["clusterIP"]}


def now():
    with open("/proc/uptime") as uptime:
        return float(uptime.read().split()[0])


class Record:
    def __init__(self, pod):
        text = run("kubectl", "-n", APPS, "exec", pod, "-c", "app", "--", "sh", "-c", f"[ ! -e {RECORD} ] || cat {RECORD}")
        self.events = [(float(at), event) for at, event in map(str.split, text.splitlines())]
        self.results = [(at, event == "success") for at, event in self.events if event in ("success", "failure")]

    def outcomes(self, start, end):
        """Returns the set of the results in the interval, including the last result before it."""
        return {*[works for at, works in self.results if at < start][-1:], *(works for at, works in self.results if start <= at <= end)}

    def is_active(self, start, end):
        was_blocking = [event for at, event in self.events if at < start][-1:] == ["blocking"]
        return was_blocking or any(start <= at <= end for at, event in self.events if event in ("request", "blocking"))


def wait_until_ready(batch):
    """Returns the names of the pods of each workload."""
    deadline = now() + 900
    while True:
        ready = collections.defaultdict(list)
        for pod in get(APPS, "pods")["items"]:
            if any(condition["type"] == "Ready" and condition["status"] == "True" for condition in pod["status"].get("conditions", [])):
                ready[pod["metadata"]["labels"]["app"]].append(pod["metadata"]["name"])
        missing = [app.name for app in batch if len(ready[app.name]) < app.replicas]
        if not missing:
            return [ready[app.name] for app in batch]
        assert now() < deadline, f"the pods of {missing} do not start"
        time.sleep(3)


def wait_until_settled(app, pods):
    """Waits for the end of the startup, in which a sidecar agent has not joined yet, for example."""
    repeats = app.choice["log"] not in ("once", "recovers") and "wait" not in app.choice and app.choice["period"] < AGE_SECONDS
    deadline = now() + 300
    while now() < deadline:
        records = [Record(pod) for pod in pods]
        if (all(len(record.results) >= (3 if repeats else 1) for record in records) and
                sum(not record.results[-1][1] for record in records) == app.faulty_pods()):
            time.sleep(max(0, max(record.events[0][0] for record in records) + AGE_SECONDS - now()))
            return
        time.sleep(5)


Check = collections.namedtuple("Check", "user start report end")


def check(app, user):
    words = [PLUGIN, "health", "-n", app.cluster["namespace"], "--from", f"{APPS}/{app.kind.lower()}/{app.name}", "-o", "json",
             "--timeout", "5m"] + (["--as", user] if user else [])
    start = now()
    done = subprocess.run(words, capture_output=True, text=True)
    try:
        report = json.loads(done.stdout)
    except ValueError:
        report = {"verdict": None, "summary": f"exit code {done.returncode}: {done.stderr.strip()}", "steps": []}
    return Check(user, start, report, now())


def judge(app, works, checked):
    """Returns the name of a counter, or None for an acceptable report to a restricted user."""
    verdict = checked.report["verdict"]
    if not verdict:
        return "no report"
    if verdict == ("FAILED" if works else "OK"):
        return "false " + verdict
    if checked.user:
        return None
    if works:
        return "working " + verdict
    failed = [step["name"] for step in checked.report["steps"] if step["result"] == "failed" and step["name"] != "requests"]
    return "right step" if failed == [app.step] else "missed step"


def show(app, title, report):
    lines = [f'{title}, fault: {app.step or "none"}', " ".join(f"{key}={value}" for key, value in app.choice.items()),
             f'{report["verdict"]}: {report["summary"]}']
    lines += [f'{step["name"]} {step["result"]}: {step["detail"]}' for step in report["steps"] if step["result"] not in ("ok", "not used")]
    sys.stdout.write("#   " + "\n#       ".join(lines) + "\n")


def examine(app, pods):
    """Returns the workload's score. The counters whose names contain "pods" count pods, and the others count reports."""
    # If a pod both succeeds and fails during the checks, no verdict is wrong, so the checks are repeated.
    for _ in range(3):
        wait_until_settled(app, pods)
        admin, restricted = check(app, None), check(app, app.choice["user"])
        records = [Record(pod) for pod in pods]
        outcomes = [record.outcomes(admin.start, restricted.end) for record in records]
        if {True, False} not in outcomes:
            break
    works = outcomes.count({True}) == len(pods)
    active = sum(record.is_active(admin.start, admin.end) for record in records)
    score = collections.Counter(["working" if works else "failing"])
    if (outcomes.count({False}), outcomes.count({True})) != (app.faulty_pods(), len(pods) - app.faulty_pods()):
        score["unexpected"] += 1
        show(app, f"unexpected: {app.name} has the results {outcomes}", admin.report)
    if works:
        score.update({"working pods": len(pods), "active pods": active})
        if admin.report["verdict"] == "OK":
            score.update({"working pods OK": len(pods), "active pods OK": active})
    for checked in (admin, restricted):
        outcome = judge(app, works, checked)
        if outcome:
            score[outcome] += 1
        if outcome not in (None, "right step", "working OK"):
            show(app, f'{outcome}: {app.name} as {checked.user or "admin"}, {"active" if active else "idle"}', checked.report)
    return score


def examine_all(applications):
    """Returns the score of each family."""
    scores = collections.defaultdict(collections.Counter)
    for first in range(0, len(applications), BATCH):
        batch = applications[first:first + BATCH]
        create(APPS, [item for app in batch for item in app.manifests()])
        with ThreadPoolExecutor(int(os.environ.get("ORACLE_LANES", 4))) as pool:
            for app, score in zip(batch, pool.map(examine, batch, wait_until_ready(batch))):
                scores[app.family] += score
        # Deleting an agent or a registered pod would leave a real fault in the catalog.
        finished = [f"{app.kind}/{app.name}" for app in batch if "agent" not in app.choice and app.choice["do"] != "announce"]
        if finished and not os.environ.get("ORACLE_KEEP_PODS"):
            run("kubectl", "-n", APPS, "delete", *finished, "--wait=false")
    return scores


def describe(score):
    def share(part, whole):
        return f"{part} {score[part]}/{score[whole]}" + (f" ({score[part] / score[whole]:.0%})" if score[whole] else "")

    return ", ".join([share("active pods OK", "active pods"), share("working pods OK", "working pods"), share("right step", "failing"),
                      f'false FAILED {score["false FAILED"]}', f'false OK {score["false OK"]}'])


def main():
    clusters = {True: prepare_cluster(TLS), False: prepare_cluster(PLAIN)}
    create_users()
    create(APPS, [manifest("ConfigMap", "unrelated", data={"color": "blue"})])
    applications = [Application(name, choice, step, clusters[choice["tls"]]) for name, choice, step in generate(SEED, list(USERS))]
    unknown = ONLY - {name for app in applications for name in (app.name, app.family)}
    assert not unknown, f"ORACLE_ONLY: {unknown} is neither a family nor a workload"

    scores = examine_all([app for app in applications if not ONLY or ONLY & {app.name, app.family}])
    score = sum(scores.values(), collections.Counter())
    for family, part in {**scores, "total": score}.items():
        print(f"#   {family}: {describe(part)}")
    checks = {
        "exactly the pods with a fault fail": score["unexpected"] == 0,
        "every check prints a report": score["no report"] == 0,
        "no working workload is FAILED": score["false FAILED"] == 0,
        "no failing workload is OK": score["false OK"] == 0,
        "at least 90% of the failing workloads get only the right step": score["right step"] >= 0.9 * score["failing"],
        "at least 95% of the working pods that are active during the check are OK": score["active pods OK"] >= 0.95 * score["active pods"],
    }
    if not ONLY:
        checks["at least 50 working pods are active during the check"] = score["active pods"] >= 50
        checks["most working pods are OK"] = score["working pods OK"] > 0.5 * score["working pods"]
    for title, passed in checks.items():
        print("ok" if passed else "not ok", title)
    return not all(checks.values())


sys.exit(main())
