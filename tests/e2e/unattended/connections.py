#!/usr/bin/env python3
"""What NetworkPolicies would do to the connections that pods have made: connections.py PODS EVENTS < POLICIES.

The lab enforces no policy, so this applies the rules of Kubernetes' API reference to a recording.
PODS has a line of JSON for each event of a watch on one namespace, with its "time". EVENTS is what `conntrack -E -o timestamp`
has printed on the nodes. Prints each kind of connection once: "allowed server > server 8300/TCP", or "denied ...".
"""
import json
import math
import re
import sys

EVENT = re.compile(r"\[(?P<time>[\d.]+) *\].*\b(?P<protocol>tcp|udp) .*?src=(?P<source>\S+) .*? src=(?P<target>\S+) dst=\S+ sport=(?P<port>\d+)")


def read_pods(path):
    """A pod has its address until it has ended; another pod may get it later."""
    pods = {}
    for event in map(json.loads, open(path)):
        metadata, status = event["object"]["metadata"], event["object"]["status"]
        pod = pods.setdefault(metadata["uid"], {"from": event["time"] - 5, "until": math.inf, "address": None})
        pod.update(labels=metadata.get("labels", {}), address=status.get("podIP", pod["address"]))
        if event["type"] == "DELETED" or status["phase"] in ("Succeeded", "Failed"):
            pod["until"] = min(pod["until"], event["time"])
    return list(pods.values())


def selects(selector, pod):
    assert set(selector) <= {"matchLabels"}, selector
    return pod is not None and selector.get("matchLabels", {}).items() <= pod["labels"].items()


def allows(policies, pod, direction, peer, port):
    isolating = [spec for spec in policies if direction in spec["policyTypes"] and selects(spec["podSelector"], pod)]
    for rule in (rule for spec in isolating for rule in spec.get(direction.lower(), [])):
        peers, ports = rule.get("from" if direction == "Ingress" else "to"), rule.get("ports")
        if (not peers or any(selects(one["podSelector"], peer) for one in peers)) and \
           (not ports or port in (f"{one['port']}/{one['protocol']}" for one in ports)):
            return True
    return not isolating


def role(pod):
    if pod is None:
        return "outside"
    return pod["labels"].get("app.kubernetes.io/component") or pod["labels"].get("app", "unlabelled")


def main():
    pods = read_pods(sys.argv[1])
    policies = [policy["spec"] for policy in json.load(sys.stdin)["items"]]
    lines = set()
    for event in filter(None, map(EVENT.search, open(sys.argv[2]))):
        time, port = float(event["time"]), f"{event['port']}/{event['protocol'].upper()}"
        source = next((pod for pod in pods if pod["address"] == event["source"] and pod["from"] <= time <= pod["until"]), None)
        # Members go on trying the address of a pod that has ended.
        target = next((pod for pod in reversed(pods) if pod["address"] == event["target"] and pod["from"] <= time), None)
        if source is None or source is target:
            continue
        is_allowed = allows(policies, source, "Egress", target, port) and allows(policies, target, "Ingress", source, port)
        lines.add(f"{'allowed' if is_allowed else 'denied'} {role(source)} > {role(target)} {port}")
    print(*sorted(lines), sep="\n")


main()
