"""Turns a case of from_oracle_cases.py into manifests."""
import json
import os

from from_oracle_cases import ENTRYPOINTS, FILES

IMAGE, SHOP_IMAGE = os.environ["E2E_IMAGE"], os.environ["SHOP_IMAGE"]
RECORD = "/tmp/results"
FILE_KEYS = {"CONSUL_HTTP_ADDR": "address", "CONSUL_CACERT": "ca_file", "CONSUL_TLS_SERVER_NAME": "server_name",
             "CONSUL_HTTP_TOKEN": "token", "CONSUL_HTTP_TOKEN_FILE": "token_file"}
POD_FIELDS = [{"name": name, "valueFrom": {"fieldRef": {"fieldPath": path}}}
              for name, path in (("POD_NAME", "metadata.name"), ("POD_IP", "status.podIP"))]


def manifest(kind, name, api="v1", **fields):
    return {"apiVersion": api, "kind": kind, "metadata": {"name": name}, **fields}


class Application:
    def __init__(self, name, choice, step, cluster):
        self.name, self.choice, self.step = name, choice, step
        self.cluster, self.family, self.kind = cluster, name.split("-")[0], choice.get("kind", "Pod")
        self.replicas = 1 if self.kind == "Pod" else 3
        self.https = choice["tls"] and "agent" not in choice
        self.secret, self.variables, self.config, self.settings = {}, {}, {}, {}
        self.before, self.flags, self.launcher = "", "", []
        self.container = {"name": "app", "image": IMAGE if choice["client"] == "cli" else SHOP_IMAGE, "env": [*POD_FIELDS],
                          "volumeMounts": []}
        self.spec = {"terminationGracePeriodSeconds": 0, "automountServiceAccountToken": False, "volumes": []}
        self.add_address()
        self.add_dns()
        if self.https:
            self.add_ca()
        self.add_token()
        if self.settings:
            self.add_file()
        self.add_containers()
        if "agent" in choice:
            self.add_agent()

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
        elif by == "file":
            self.settings[FILE_KEYS[variable]] = value
        elif by == "sourced":
            env.append({"name": variable, "value": "placeholder"})
            self.before += f'. {self.mount("settings", f"export {variable}={value}", "secret")}\n'

    def mount(self, key, content, by):
        """Makes the content available as a file, and returns its path."""
        (self.config if by == "configmap" else self.secret)[key] = content
        folder = key.split(".")[0]
        volume, mount = {"secret": {"secretName": self.name}}, {"name": folder, "mountPath": f"/{folder}"}
        path = f"/{folder}/{key}"
        if by == "configmap":
            volume = {"configMap": {"name": self.name}}
        elif by == "items":
            volume["secret"]["items"] = [{"key": key, "path": "in/file"}]
            path = f"/{folder}/in/file"
        elif by == "subpath":
            mount.update(mountPath=path, subPath=key)
        elif by == "projected":
            volume = {"projected": {"sources": [{"configMap": {"name": "unrelated"}}, {"secret": {"name": self.name}}]}}
        elif by == "copied":
            self.before += f"mkdir /tmp/{folder}; cp {path} /tmp{path}\n"
            path = "/tmp" + path
        self.spec["volumes"].append({"name": folder, **volume})
        self.container["volumeMounts"].append(mount)
        return path

    def mount_per_pod(self, faulty, right):
        """Makes one file for each pod of a StatefulSet, and returns a path that Kubernetes expands."""
        for ordinal in range(self.replicas):
            self.secret[f"{self.name}-{ordinal}"] = faulty if ordinal in self.choice.get("only", []) else right
        self.spec["volumes"].append({"name": "pods", "secret": {"secretName": self.name}})
        self.container["volumeMounts"].append({"name": "pods", "mountPath": "/pods"})
        return "/pods/$(POD_NAME)"

    def build_address(self, address, host, by):
        """Lets the entrypoint insert the host into the address."""
        if by == "per-pod":
            self.set("REGISTRY_FILE", self.mount_per_pod(host, self.cluster["hosts"]["svc"]))
            expression = "$(cat $REGISTRY_FILE)"
        elif by == "substitution":
            expression = f'$(cat {self.mount("registry", host, "configmap")})'
        else:
            first, rest = host.split(".", 1)
            self.set("REGISTRY", first)
            self.set("ZONE", rest, "configmap")
            expression = "${REGISTRY}.${ZONE:-local}"
        line = f'export CONSUL_HTTP_ADDR="{address.replace(host, expression)}"\n'
        if by == "script":
            self.launcher = ["sh", self.mount("entrypoint.sh", line + 'exec "$@"\n', "configmap")]
        else:
            self.before += line

    def add_address(self):
        choice = self.choice
        host, by = self.cluster["hosts"][choice["host"]], choice["address_by"]
        if by == "default":
            return
        port = 8499 if choice["port"] == "wrong" else 8501 if self.https else 8500
        address = f"{host}:{port}"
        if choice["scheme"] == "variable":
            self.set("CONSUL_HTTP_SSL", str(self.https).lower(), choice["ca_path_by"])
        else:
            address = ("https://" if self.https != (choice["scheme"] == "wrong") else "http://") + address
        if by in ENTRYPOINTS + ["per-pod"]:
            self.build_address(address, host, by)
        else:
            self.set("CONSUL_HTTP_ADDR", address, by)

    def add_dns(self):
        search = {"searches": [self.cluster["apps"] + ".svc.cluster.local", "svc.cluster.local", "cluster.local"],
                  "options": [{"name": "ndots", "value": "5"}]}
        self.spec.update({
            "cluster": {},
            "own": {"dnsPolicy": "None", "dnsConfig": {"nameservers": [self.cluster["dns"]], **search}},
            "own-without-search": {"dnsPolicy": "None", "dnsConfig": {"nameservers": [self.cluster["dns"]]}},
            "hostnet": {"hostNetwork": True, "dnsPolicy": "ClusterFirstWithHostNet"},
            "hostnet-node": {"hostNetwork": True},
            "node": {"dnsPolicy": "Default"},
        }[self.choice["dns"]])

    def add_ca(self):
        ca, by = self.choice["ca"], self.choice["ca_by"]
        self.set("CONSUL_TLS_SERVER_NAME", self.choice["server_name"], self.choice["ca_path_by"])
        if ca == "none":
            return
        path = self.mount("ca", self.cluster["cas"]["other" if ca == "other" else "right"], "copied" if by == "directory" else by)
        if by == "directory":
            path = os.path.dirname(path)
        variable = {"directory": "CONSUL_CAPATH", "system": "SSL_CERT_FILE"}.get(by, "CONSUL_CACERT")
        self.set(variable, path + (".pem" if ca == "missing" else ""), "literal" if by == "system" else self.choice["ca_path_by"])

    def add_token(self):
        token, by = self.cluster["tokens"].get(self.choice["token"]), self.choice["token_by"]
        if by == "per-pod":
            self.set("CONSUL_HTTP_TOKEN_FILE", self.mount_per_pod(token, self.cluster["tokens"]["write"]))
        elif token and by in FILES:
            self.set("CONSUL_HTTP_TOKEN_FILE", self.mount("token", token, by), "file" if "format" in self.choice else "literal")
        elif token:
            self.set("CONSUL_HTTP_TOKEN", token, by)

    def add_file(self):
        pairs = self.settings.items()
        text = {
            "yaml": "consul:\n" + "".join(f"  {key}: {value}\n" for key, value in pairs),
            "json": json.dumps({"consul": self.settings}, indent=2),
            "hcl": "consul {\n" + "".join(f'  {key} = "{value}"\n' for key, value in pairs) + "}\n",
            "properties": "".join(f"consul.{key}={value}\n" for key, value in pairs),
        }[self.choice["format"]]
        self.flags += " -config=" + self.mount("shop." + self.choice["format"], text, self.choice["file_in"])

    def go_command(self):
        choice = self.choice
        name = {"put": f"app/{self.name}", "get": "app/settings/color", "list": "app/settings/", "optional": "app/overrides/",
                "lookup": "billing", "services": "billing", "announce": self.name}[choice["do"]]
        words = ["shop", *self.flags.split(), f"-name={name}", f'-rate={1 / choice["period"]:g}', f"-record={RECORD}"]
        words += [f"-{key}={choice[key]}" for key in ("do", "log", "wait", "noise", "reconnect") if choice.get(key)]
        if choice["do"] == "announce" and choice.get("id") != "shared":
            words.append("-id=$(POD_NAME)")
        return ["sh", "-c", f'{self.before}exec {" ".join(words)}'] if self.before else words

    def shell_command(self):
        call = {
            "cli": f"consul kv put{self.flags} app/{self.name} 1",
            "wget": 'wget -q -O /tmp/color --header "X-Consul-Token: $CONSUL_HTTP_TOKEN" "$CONSUL_HTTP_ADDR/v1/kv/app/settings/color"',
        }[self.choice["client"]]
        if self.choice["log"] == "silent":
            call += " >/dev/null 2>&1"
        note = f'note() {{ read -r now _ </proc/uptime; echo "$now $1" >>{RECORD}; }}\n'
        attempt = f"note request; {call} && note success || note failure"
        script = {
            "once": f"{attempt}; exec sleep 86400",
            "recovers": f"consul kv put{self.flags} forbidden 1; sleep 3; {attempt}; exec sleep 86400",
        }.get(self.choice["log"], f'while :; do {attempt}; sleep {self.choice["period"]}; done')
        return ["sh", "-c", self.before + note + script]

    def add_containers(self):
        self.container["command"] = self.launcher + (self.go_command() if self.choice["client"] == "go" else self.shell_command())
        idle = {"name": "idle", "image": self.container["image"], "command": ["sleep", "86400"]}
        self.spec.update({
            "first": {"containers": [self.container]},
            "second": {"containers": [idle, self.container]},
            "sidecar": {"containers": [idle], "initContainers": [{**self.container, "restartPolicy": "Always"}]},
        }[self.choice["container"]])

    def add_agent(self):
        config = {"data_dir": "/consul/data", "retry_join": [self.cluster["hosts"][self.choice.get("join", "pod")]],
                  "retry_interval": "5s", "disable_update_check": True, "acl": {"enabled": True, "default_policy": "deny"}}
        if self.choice["tls"]:
            files = {"ca_file": "/agent/ca.crt", "cert_file": "/agent/tls.crt", "key_file": "/agent/tls.key"}
            config["tls"] = {"defaults": {**files, "verify_outgoing": True}, "internal_rpc": {"verify_server_hostname": True}}
        self.config["client.json"] = json.dumps(config, indent=2)
        sources = [{"configMap": {"name": self.name}}, {"secret": {"name": self.cluster["agent_secret"]}}]
        self.spec["volumes"].append({"name": "agent", "projected": {"sources": sources}})
        agent = {"name": "agent", "image": IMAGE, "env": POD_FIELDS, "volumeMounts": [{"name": "agent", "mountPath": "/agent"}],
                 "command": ["consul", "agent", "-config-dir=/agent", "-bind=$(POD_IP)"]}
        # The application starts either after the agent listens, or so early that it must retry. Otherwise, the machine's speed
        # would decide the verdict: an application that is silent after its only error may have given up, and is UNKNOWN.
        if self.choice["agent"] == "init":
            probe = {"exec": {"command": ["nc", "127.0.0.1", "8500", "-e", "true"]},
                     "periodSeconds": 1, "timeoutSeconds": 30, "failureThreshold": 600}
            self.spec["initContainers"] = [{**agent, "restartPolicy": "Always", "startupProbe": probe}]
        else:
            # The kubelet starts the next container when this hook has ended.
            has_retried = f'until [ "$(grep -c failure {RECORD})" -ge 2 ]; do sleep 1; done'
            self.container["lifecycle"] = {"postStart": {"exec": {"command": ["sh", "-c", has_retried]}}}
            self.spec["containers"].append(agent)

    def workload(self):
        template = {"metadata": {"name": self.name, "labels": {"app": self.name}}, "spec": self.spec}
        if self.kind == "Pod":
            return manifest("Pod", self.name, **template)
        spec = {"replicas": self.replicas, "selector": {"matchLabels": {"app": self.name}}, "template": template}
        if self.kind == "StatefulSet":
            spec["serviceName"] = self.name
        return manifest(self.kind, self.name, "apps/v1", spec=spec)

    def manifests(self):
        return [manifest("Secret", self.name, stringData=self.secret), manifest("ConfigMap", self.name, data=self.config),
                manifest("Secret", self.name + "-env", stringData=self.variables), self.workload()]

    def faulty_pods(self):
        """Returns the number of pods that should fail. Of the pods that share an instance ID, the last one to register works."""
        if not self.step:
            return 0
        if self.choice.get("id") == "shared":
            return self.replicas - 1
        return len(self.choice.get("only", range(self.replicas)))
