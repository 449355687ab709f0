"""An API server for printed commands: Kubernetes 1.37's groups, and one object of each kind named consul.

It keeps nothing between commands but what the present one has deleted. Exec and port-forward, and whatever the plugin
asks, end in a refusal that the client prints: the command was understood then, and has come as far as it can here.
"""
import http.server
import json
import re
import threading
import urllib.parse

import stories

REACHED = "this is as far as it can come here"

# Group and version: resource, kind, and whether it is in a namespace. None has a version that Kubernetes removed.
RESOURCES = {
    "v1": [
        ("pods", "Pod", True), ("services", "Service", True), ("secrets", "Secret", True), ("events", "Event", True),
        ("configmaps", "ConfigMap", True), ("serviceaccounts", "ServiceAccount", True), ("endpoints", "Endpoints", True),
        ("persistentvolumeclaims", "PersistentVolumeClaim", True), ("persistentvolumes", "PersistentVolume", False),
        ("resourcequotas", "ResourceQuota", True), ("limitranges", "LimitRange", True),
        ("namespaces", "Namespace", False), ("nodes", "Node", False),
    ],
    "apps/v1": [
        ("statefulsets", "StatefulSet", True), ("controllerrevisions", "ControllerRevision", True),
        ("deployments", "Deployment", True), ("daemonsets", "DaemonSet", True),
    ],
    "batch/v1": [("cronjobs", "CronJob", True), ("jobs", "Job", True)],
    "policy/v1": [("poddisruptionbudgets", "PodDisruptionBudget", True)],
    "rbac.authorization.k8s.io/v1": [
        ("roles", "Role", True), ("rolebindings", "RoleBinding", True),
        ("clusterroles", "ClusterRole", False), ("clusterrolebindings", "ClusterRoleBinding", False),
    ],
    "coordination.k8s.io/v1": [("leases", "Lease", True)],
    "networking.k8s.io/v1": [("networkpolicies", "NetworkPolicy", True)],
    "storage.k8s.io/v1": [("storageclasses", "StorageClass", False)],
    "admissionregistration.k8s.io/v1": [
        ("mutatingwebhookconfigurations", "MutatingWebhookConfiguration", False),
        ("validatingwebhookconfigurations", "ValidatingWebhookConfiguration", False),
    ],
    "cert-manager.io/v1": [
        ("certificates", "Certificate", True), ("certificaterequests", "CertificateRequest", True), ("issuers", "Issuer", True),
    ],
    "authorization.k8s.io/v1": [
        ("selfsubjectaccessreviews", "SelfSubjectAccessReview", False), ("selfsubjectrulesreviews", "SelfSubjectRulesReview", False),
    ],
}
SHORT = {"persistentvolumeclaims": ["pvc"], "poddisruptionbudgets": ["pdb"]}
SUBRESOURCES = {"statefulsets": [("scale", "Scale", "autoscaling", "v1")]}

TEMPLATE = {"metadata": {"labels": {"app": "consul"}}, "spec": {"containers": [{"name": "consul", "image": "consul"}]}}
CONDITIONS = [{"type": "Ready", "status": "True"}]
PARTS = {
    "Pod": {
        "spec": {"containers": TEMPLATE["spec"]["containers"], "nodeName": "consul"},
        "status": {"phase": "Running", "conditions": CONDITIONS},
    },
    "StatefulSet": {
        "spec": {
            "replicas": 3, "selector": {"matchLabels": {"app": "consul"}}, "template": TEMPLATE, "serviceName": "consul",
            "updateStrategy": {"type": "RollingUpdate"},
        },
        "status": {
            "replicas": 3, "readyReplicas": 3, "updatedReplicas": 3, "currentRevision": "b", "updateRevision": "b",
            "observedGeneration": 1,
        },
    },
    "Deployment": {
        "spec": {"replicas": 3, "selector": {"matchLabels": {"app": "consul"}}, "template": TEMPLATE},
        "status": {"replicas": 3, "readyReplicas": 3, "updatedReplicas": 3, "availableReplicas": 3, "observedGeneration": 1},
    },
    "DaemonSet": {
        "spec": {"selector": {"matchLabels": {"app": "consul"}}, "template": TEMPLATE, "updateStrategy": {"type": "RollingUpdate"}},
        "status": {"desiredNumberScheduled": 3, "updatedNumberScheduled": 3, "numberAvailable": 3, "observedGeneration": 1},
    },
    "SelfSubjectRulesReview": {"status": {"resourceRules": [], "nonResourceRules": [], "incomplete": False}},
    "Secret": {"data": {"token": "dG9rZW4="}},
    "Node": {"status": {"conditions": CONDITIONS}},
    "Scale": {"spec": {"replicas": 3}, "status": {"replicas": 3}},
    "SelfSubjectAccessReview": {"status": {"allowed": True}},
}


def thing(kind, version, name):
    meta = {"name": name, "namespace": "consul", "uid": "1", "resourceVersion": "1", "generation": 1}
    return {"apiVersion": version, "kind": kind, "metadata": meta, **PARTS.get(kind, {})}


def revisions():
    """The two templates that the StatefulSet has had."""
    owner = {"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "consul", "uid": "1", "controller": True}
    return [
        {
            "metadata": {
                "name": f"consul-{number}", "namespace": "consul", "uid": str(number), "labels": {"app": "consul"},
                "ownerReferences": [owner],
            },
            "data": {"spec": {"template": {"metadata": {"labels": {"app": "consul", "number": str(number)}}}}},
            "revision": number,
        }
        for number in (1, 2)
    ]


def status(code, reason, message):
    return code, {"kind": "Status", "apiVersion": "v1", "status": "Failure", "code": code, "reason": reason, "message": message}


def discovery(path):
    """What the server says of itself, or None."""
    groups = [version for version in RESOURCES if "/" in version]
    if path == "/version":
        return {"major": "1", "minor": "37", "gitVersion": "v1.37.0"}
    if path == "/api":
        return {"kind": "APIVersions", "versions": ["v1"]}
    if path == "/apis":
        versions = [{"groupVersion": group, "version": group.split("/")[1]} for group in groups]
        return {
            "kind": "APIGroupList", "apiVersion": "v1",
            "groups": [{"name": v["groupVersion"].split("/")[0], "versions": [v], "preferredVersion": v} for v in versions],
        }
    version = path.removeprefix("/apis/").removeprefix("/api/")
    if version not in RESOURCES:
        return None
    verbs = ["create", "delete", "get", "list", "patch", "update", "watch"]
    known = []
    for name, kind, inside in RESOURCES[version]:
        known.append({"name": name, "kind": kind, "namespaced": inside, "verbs": verbs, "shortNames": SHORT.get(name, [])})
        for sub, sub_kind, group, number in SUBRESOURCES.get(name, []):
            known.append({
                "name": f"{name}/{sub}", "kind": sub_kind, "group": group, "version": number, "namespaced": inside,
                "verbs": ["get", "patch", "update"],
            })
    return {"kind": "APIResourceList", "apiVersion": "v1", "groupVersion": version, "resources": known}


class Api(http.server.ThreadingHTTPServer):
    daemon_threads = True
    request_queue_size = 64  # kubectl asks for all groups at once

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.begin()
        threading.Thread(target=self.serve_forever, kwargs={"poll_interval": 0.02}, daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def begin(self, log=None):
        """The next command begins with all objects there; log: the plugin is answered, and a server ended with this."""
        self.deleted = set()
        self.asked = []
        self.log = log

    def handle_error(self, *_):
        """Clients may go before they have read all."""


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True  # else each body waits for the acknowledgement of its headers

    def log_message(self, *_):
        pass

    def reply(self, code, body, kind="application/json"):
        data = body if isinstance(body, bytes) else json.dumps(body).encode()
        self.send_response(code)
        self.send_header("Content-Type", kind)
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)

    def one(self, version, resource, kind, name, rest):
        """Code and body for one object, or a part of it."""
        key = (resource, name)
        if rest and rest[0] in ("exec", "portforward", "ephemeralcontainers"):
            return status(403, "Forbidden", REACHED)
        if key in self.server.deleted or not re.match(r"(data-)?consul\b", name):
            return status(404, "NotFound", f'{resource} "{name}" not found')
        if self.command == "DELETE":
            self.server.deleted.add(key)
        if rest == ["scale"]:
            return 200, thing("Scale", "autoscaling/v1", name)
        return 200, thing(kind, version, name)

    def answer(self, body):
        url = urllib.parse.urlparse(self.path)
        path, query = url.path.rstrip("/"), urllib.parse.parse_qs(url.query)
        about = discovery(path)
        if about:
            return self.reply(200, about)
        if path == "/openapi/v2":
            return self.reply(200, b"", "application/com.github.proto-openapi.spec.v2.v1.0+protobuf")
        match = re.fullmatch(r"/(?:api/(v1)|apis/([^/]+/[^/]+))(?:/namespaces/[^/]+(?=/))?/([^/]+)(?:/(.*))?", path)
        version = match and (match[1] or match[2])
        kind = next((kind for name, kind, _ in RESOURCES.get(version, []) if match and name == match[3]), None)
        if not kind:
            return self.reply(*status(404, "NotFound", "the server could not find the requested resource"))
        name, *rest = (match[4] or "").split("/")
        if name:
            if rest == ["log"]:
                return self.reply(200, b"words\n", "text/plain")
            return self.reply(*self.one(version, match[3], kind, name, rest))
        if self.command == "POST":
            sent = {} if "protobuf" in self.headers.get("Content-Type", "") else json.loads(body)
            return self.reply(201, {**thing(kind, version, "consul"), **sent, **PARTS.get(kind, {})})
        if "watch" in query:
            return self.reply(200, b"")
        wanted = re.search(r"metadata.name=([^,]+)", query.get("fieldSelector", [""])[0])
        name = wanted[1] if wanted else "consul"
        if kind == "ControllerRevision":
            return self.reply(200, {"kind": "ControllerRevisionList", "apiVersion": version, "metadata": {}, "items": revisions()})
        items = [] if (match[3], name) in self.server.deleted else [thing(kind, version, name)]
        return self.reply(200, {"kind": f"{kind}List", "apiVersion": version, "metadata": {"resourceVersion": "1"}, "items": items})

    def handle_any(self):
        self.server.asked.append(self.path)
        body = self.rfile.read(int(self.headers.get("Content-Length") or 0))
        if "kubectl-consul" not in (self.headers.get("User-Agent") or ""):
            return self.answer(body)
        if self.server.log is None:
            return self.reply(*status(403, "Forbidden", REACHED))
        told = stories.answer(urllib.parse.urlparse(self.path).path, self.server.log)
        if told is None:
            return self.reply(*status(404, "NotFound", "there is no such thing here"))
        return self.reply(200, told.encode() if isinstance(told, str) else told)

    do_GET = do_POST = do_PUT = do_PATCH = do_DELETE = handle_any
