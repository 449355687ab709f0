"""Clusters whose servers do not start, and the blocks of commands that the plugin prints for them.

Nothing is executed in a container that does not run, so people paste these: several commands, one of which deletes.
"""
import re
import subprocess

STARTS = "==> Starting Consul agent...\n"
LOGS = {
    "away for too long": STARTS
    + '[ERROR] agent: startup error: error="refusing to rejoin cluster because server has been offline for more than the '
    'configured server_rejoin_age_max (168h0m0s)"\n',
    "damaged data": STARTS + "panic: log not found\n",
    "bad peers.json": STARTS
    + "==> Error starting agent: Failed to start Consul server: Failed to start Raft: recovery failed to parse peers.json: "
    "invalid character\n",
}
LABELS = {"app": "consul"}
CONTAINER = {"name": "consul", "image": "docker.io/hashicorp/consul:1.8.7", "args": ["agent", "-server"]}

SET = {
    "spec": {
        "replicas": 1, "serviceName": "consul", "selector": {"matchLabels": LABELS},
        "template": {"metadata": {"labels": LABELS}, "spec": {"containers": [CONTAINER]}},
        "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": {}}],
    },
    "status": {"replicas": 1, "observedGeneration": 1},
}
POD = {
    "metadata": {
        "name": "consul-0", "namespace": "consul", "uid": "1", "labels": LABELS,
        "ownerReferences": [{"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "consul", "uid": "1", "controller": True}],
    },
    "spec": {
        "nodeName": "consul", "containers": [CONTAINER],
        "volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data-consul-0"}}],
    },
    "status": {
        "phase": "Running",
        "containerStatuses": [{
            "name": "consul", "ready": False, "restartCount": 7, "image": CONTAINER["image"],
            "state": {"waiting": {"reason": "CrashLoopBackOff", "message": "back-off"}},
            "lastState": {"terminated": {"exitCode": 1, "reason": "Error"}},
        }],
    },
}
CLAIM = {"metadata": {"name": "data-consul-0", "namespace": "consul", "uid": "2"}, "spec": {}, "status": {"phase": "Bound"}}


def answer(path, log):
    """What the plugin is told on path; None: there is no such thing."""
    if path.endswith("/log"):
        return log
    if path.endswith("/statefulsets/consul"):
        return {"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "consul", "namespace": "consul", "uid": "1"}, **SET}
    items = {"pods": [POD], "persistentvolumeclaims": [CLAIM], "poddisruptionbudgets": []}.get(path.rsplit("/", 1)[-1])
    return None if items is None else {"kind": "List", "apiVersion": "v1", "metadata": {}, "items": items}


def blocks(api, plugin, env):
    """(story, block, False) for each log; a block is all that is printed between the comment that names the server and the end."""
    for story, log in LOGS.items():
        api.begin(log)
        done = subprocess.run([plugin, "recover", "-n", "consul", "--context", "right"], env=env, capture_output=True, text=True, timeout=60)
        block = re.search(r"^# consul-0 ?.*", done.stdout, re.S | re.M)
        yield story, block.group() if block else f"false # recover printed none: {done.stdout + done.stderr}", False
