"""The shell commands in the program's own texts: what people paste.

Each string literal of the C sources that names kubectl is one text, with adjacent literals joined; so is each paragraph
and each line of code in src/manual/reference. A command begins at "kubectl" and ends where the text goes on in words.
What printf puts in is replaced by names that server.py knows, and the marks of
include/kube/config/printed_command.h as in a run with "--context right".
"""
import json
import pathlib
import re

TOKEN = re.compile(r'/\*.*?\*/|//[^\n]*|"(?:\\.|[^"\\])*"|\'(?:\\.|[^\'\\])*\'|\s+|\w+|.', re.S)
ESCAPES = {"n": "\n", "t": "\t", "r": "\r"}
FORMATS = {"PRId64": "d", "PRIu64": "u", "MANIFEST_ANNOTATION_OLD_KEY": "kubectl-consul/old-gossip-key"}
FORMATS["STORED_FORMAT_ANNOTATION"] = "kubectl-consul/format"
FORMATS["POD_SECURITY_LABEL"] = "pod-security.kubernetes.io/enforce"

NAME = "consul"
CONTEXT = "--context right"
MARKS = {
    "{context}": CONTEXT, "{admin}": CONTEXT, "{namespace}": f"-n {NAME} {CONTEXT}", "{set}": f"-n {NAME} --name {NAME} {CONTEXT}",
}
BUDGET = {"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "spec": {"maxUnavailable": 1}}

# Their texts are put together while the program runs: stories.py has it print them.
COMPOSED = ("manual_repair.c", "rbac.c")

# The help of an option explains in general, and no run fills it in; so do the entries of the manual's reference.
HELP = re.compile(r"\.help =\s*$")

# Words in capitals that stand for the reader's own.
PLACEHOLDERS = re.compile(r"\b(?:OTHER-)?(NAMESPACE|RELEASE|CONTAINER|POD|NODE|CLAIM|USER|NAME|IMAGE)\b")
NUMBER = re.compile(r"(?<=scale )N\b|(?<=replicas=)N\b|(?<=\"partition\":)N\b")
EXAMPLES = {
    "restore FILE": "restore consul.snap", "CA-KEY-FILE": "ca-key.pem", "CA-FILE": "ca.pem",
    f"client machine {NAME}": "client machine vm1", f"client app {NAME}": "client app web", "< edited.json": "< /dev/null",
    "--to-context west": "--to-context other", "--to-context CONTEXT --to-namespace OTHER": "--to-context other --to-namespace west",
}

# The rest of these pipelines reads what only a real cluster returns, so only their first command runs here.
NEEDS_OUTPUT = re.compile(rf"(?<=client agent -n {NAME} --name {NAME} {CONTEXT}) \| .*| \| jq -r '\.Roots.*| \| awk '/\^SecretID.*")

# Where a text goes on after a command: punctuation, or one of these words.
AFTER = re.compile(
    r"`|;(?: |$)|,? \(|, |\)(?: |$|[.,;])|\.? ?$|\. | <TAB>|\n(?!END|EOF)"
    r"| (?:tells?|shows?|waits|does it|brings|lets|has it|goes on|goes there|removes|lists|makes it|if|says|by hand|and)\b"
)

# Where printf's arguments are not just a name: what stands for them, once for each way to fill them in.
ARGUMENTS = {
    "kubectl consul client app %s --to-namespace %s%s": [("web", NAME, " --read-prefix app/"), ("web", NAME, " --write-prefix app/")],
    "kubectl consul client peer {set} --to-namespace %s": [("west",)],
    "kubectl consul client peer {set} --to-context %s": [("other", NAME)],
    "kubectl expose pod %s --name %s-peering": [("", NAME, NAME, "NodePort", "8503", "app=consul")],
    "kubectl set env %s --from=secret/%s": [("statefulset/" + NAME, NAME)],
    "to delete the old PVCs and add the servers": [("5", "", ""), ("4", " --force", "")],
    "kubectl logs %s {namespace}%s%s%s": [(NAME, " -c ", NAME, " --previous")],
    "kubectl describe %s %s": [("pod", NAME), ("statefulset", NAME)],
    "to correct the pod template: kubectl edit": [("", "statefulset", NAME)],
    "kubectl edit %s %s": [("statefulset", NAME)],
    "kubectl patch %s {namespace} -p %s": [("statefulset/" + NAME, "{}")],
    "kubectl patch %s/%s {namespace} -p %s%s": [("statefulset", NAME, "{}", "")],
    "kubectl consul exec {set} -- %s": [("operator autopilot get-config",)],
    "kubectl rollout status %s %s": [("statefulset", NAME), ("deployment", NAME)],
    "kubectl rollout restart %s {namespace}": [("statefulset/" + NAME,)],
    "kubectl set image %s/%s": [("statefulset", NAME, NAME, NAME, "")],
    "kubectl rollout undo %s/%s": [("statefulset", NAME, "")],
    "kubectl %s poddisruptionbudget": [("edit", NAME), ("delete", NAME)],
    '--type=merge -p \'{"spec":{"updateStrategy":%s}}\'': [(NAME, '{"type":"RollingUpdate"}')],
    "kubectl consul health %s {set}": [("--wait",), ("--deep",), ("--via exec",)],
    "kubectl consul %s {set}": [("recover",), ("health --wait",), ("rotate certs",), ("upgrade --rollback",)],
    "kubectl consul %.*s {set}%s": [("health --wait", ""), ("exec", " -- members")],
    "kubectl consul %s%s {set}": [("upgrade 2.1.0", " --via-versions")],
    "kubectl consul deploy %s {set}": [("--acls",), ("--acl-default-policy deny",), ("--no-tls",)],
    "kubectl consul reap%s%s {set}": [("", ""), (" ", "consul-1 consul-2")],
    "kubectl consul deploy --storage-size %s": [("20Gi",)],
    "-o json | sed 's/%s/": [(NAME, "-bootstrap-expect=1", "3")],
    "kubectl edit%s": [(" statefulset/" + NAME,)],
    "kubectl delete pvc%s {namespace} && kubectl scale": [(NAME, " " + NAME, NAME, "1")],
    "kubectl patch pvc%s": [(" " + NAME, "20Gi")],
    "--limits=memory=": [(NAME, NAME, "2Gi", "")],
    "--limits=cpu=": [(NAME, NAME, "1")],
    "--to-revision=": [(NAME, "1")],
    "kubectl edit %s {namespace}": [("configmap/" + NAME,), ("service/" + NAME,)],
    "kubectl describe %s {namespace}": [("resourcequotas",), ("limitranges",), ("storageclasses",)],
    "kubectl edit %s/%s {namespace}": [("secret", NAME), ("statefulset", NAME)],
    "kubectl get %s -o yaml {namespace}": [("pod/" + NAME,)],
    "kubectl get %s -A {context}": [("deployment",), ("deployments,statefulsets,daemonsets",)],
    "kubectl set env %s%s%s %s {namespace}": [("deployment/" + NAME, " -c ", NAME, "CONSUL_HTTP_ADDR=consul:8500")],
    "kubectl consul health --from %s/%s/%s": [(NAME, "deployment", NAME)],
    "kubectl consul health --from %s/%s {set}": [(NAME, "deployment/" + NAME)],
    "kubectl consul health --from %s {set}": [(f"{NAME}/pod/{NAME}",)],
    "kubectl get secret %s -o %s": [(NAME, "'go-template={{base64decode .data.token}}'")],
    "kubectl get %s %s {namespace} -o %s": [("secret", NAME, "'go-template={{index .data \"token\" | base64decode}}'")],
    "kubectl set serviceaccount %s": [("deployment/" + NAME, NAME)],
    "kubectl create secret generic %s %s": [(NAME, "--from-file=ca.crt=ca.pem")],
    "kubectl create secret generic %s {namespace} --from-file": [(NAME, "tls.crt", "ca.pem", NAME)],
    "kubectl delete %s {namespace}%s%s": [("job/" + NAME, "", "")],
    "kubectl delete %s {namespace} && %s": [("job/" + NAME, "true")],
    "kubectl delete %s {namespace}": [("deployment/" + NAME,), ("job/" + NAME,)],
    "kubectl scale %s --replicas=1": [("statefulset/" + NAME,)],
    "kubectl annotate %s %s kubectl-consul/format-": [("statefulset", NAME), ("configmap", NAME)],
    "kubectl annotate %s --overwrite retried-at": [("statefulset/" + NAME, "1")],
    "kubectl consul deploy --secrets=only {set}%s": [("",), (" --tls-ca-cert CA-FILE --tls-ca-key CA-KEY-FILE",)],
    "kubectl consul client machine %s": [("vm1",)],
    "kubectl rollout restart%s": [(f" deployment/{NAME} statefulset/{NAME}",)],
    "kubectl rollout status %s {namespace}": [("deployment/" + NAME,)],
    "kubectl consul health --from NAMESPACE/%s/%s": [("deployment", NAME)],
    "kubectl describe networkpolicy%s": [(" " + NAME,)],
    "kubectl describe secret%s": [(" " + NAME,)],
    "kubectl describe pvc%s": [(" " + NAME,)],
    "kubectl set env %s/%s": [("statefulset", NAME, NAME, "A=b", "")],
    "kubectl set env %s {namespace}": [("deployment/" + NAME, NAME, "A=b")],
    '"podAntiAffinity":null': [(NAME, "")],
    "--resource=pods/%s": [("new", NAME, stream, NAME, "new", NAME, "new", NAME) for stream in ("exec", "portforward")],
    "kubectl delete pod%s {namespace} --ignore-not-found%s": [(" " + NAME, ""), (" " + NAME, " --wait=false")],
    "kubectl delete pod%s {namespace}": [(" " + NAME,)],
    "kubectl consul client %s%s%s --to-namespace": [("app", " ", "web", NAME), ("prometheus", "", "", NAME)],
    "kubectl consul explain %s": [("acl-denied",)],
    "kubectl consul snapshot %s {set}": [("save", NAME), ("restore", NAME)],
    "kubectl consul snapshot restore %s%s {set}": [("", "consul.snap"), ("./", "consul.snap")],
    "kubectl consul snapshot restore %s --key %s": [("consul.snap", "app/color")],
    "kubectl consul snapshot restore %s --key-prefix /": [("consul.snap",)],
    "echo %s | kubectl create": [("'%s'" % json.dumps({**BUDGET, "metadata": {"name": NAME}}),)],
    "kubectl auth can-i %s secret/%s": [("get", "get", NAME)],
    "kubectl auth can-i %s %s%s%s%s%s%s%s": [
        ("get", "pods", "", "", "", "get", "pods", "/", NAME, "", "", " -n ", NAME),
        ("get", "pods/exec", "", "", "", "get", "pods", "", "", " --subresource=", "exec", " -n ", NAME),
    ],
}

# A program's name or a verb in a sentence, or a command that needs a terminal: not to be run.
MENTION = re.compile(r"kubectl (?!get |describe |config |consul )[a-z-]+( [a-z]+)?$|kubectl consul (__complete|scale$|shell)|kubectl completion")
# The same, each by enough of its text.
MENTIONS = [
    "kubectl cannot find", "kubectl completes", "kubectl asks for", "same as in kubectl", ".BR kubectl", "created by kubectl", "Values of kubectl",
    "for example, by kubectl drain", "kubectl proxy adds", "by kubectl;", "kubectl debug or a volume snapshot", "kubectl 1.26",
    "kubectl 1.21", "kubectl 1.24", "kubectl runs this link", "kubectl delete is deleting", "not created by `kubectl consul client app`",
    "(kubectl consul deploy --set-config)", "kubectl consul scale <TAB>",
]


# remedy_request_text adds the operands and the cluster to these commands.
REQUEST = re.compile(r"kubectl consul (scale|reap|restart|replace|recover|rotate [a-z-]+)")
REQUEST_OPERANDS = {"kubectl consul scale": " 3", "kubectl consul replace": " consul-1"}

# These take no operand: what follows is a sentence.
WITHOUT_OPERAND = re.compile(r"kubectl consul (health|recover|deploy|failover)(?= [a-z])")


def literals(source):
    """Texts of a C source with their lines, and whether they are help; format macros between literals belong to them."""
    text, line, begun, is_help = None, 1, 0, False
    for match in TOKEN.finditer(source):
        token = match.group()
        if token[0] == '"':
            if text is None:
                text, begun = "", line
                is_help |= bool(HELP.search(source, max(0, match.start() - 60), match.start()))
            text += re.sub(r"\\(.)", lambda m: ESCAPES.get(m.group(1), m.group(1)), token[1:-1])
        elif token in FORMATS and text is not None:
            text += FORMATS[token]
        elif not token.isspace() and not token.startswith(("/*", "//")) and text is not None:
            yield begun, text, is_help
            text = None
        is_help &= token not in (",", "}")
        line += token.count("\n")


def filled(text):
    """The text with each format replaced; a %s that is glued to what is before it is an option that may be empty."""
    for part, ways in ARGUMENTS.items():
        if part in text:
            for way in ways:
                values = list(way)
                yield re.sub(r"%(?:\.\*)?[sd]", lambda _: values.pop(0) if values else NAME, text)
            return
    text = re.sub(r"(?<=%s)%s|(?<=[\w])%s", "", text)
    yield re.sub(r"%[du]", "3", text.replace("%s", NAME)).replace("%%", "%")


def cut(text):
    """The command at the beginning of text, without the words after it; quotes are passed over."""
    alone = WITHOUT_OPERAND.match(text)
    if alone:
        return alone.group()
    quoted = re.compile(r"'[^']*'|\"[^\"]*\"")
    at = 0
    while True:
        end = AFTER.search(text, at)
        if not end:
            return text
        inside = [m for m in quoted.finditer(text) if m.start() < end.start() < m.end()]
        if not inside:
            return text[: end.start()]
        at = inside[0].end()


def commands_of(text):
    for mark, options in MARKS.items():
        text = text.replace(mark, options)
    # One behind a pipe or && belongs to the command before it.
    for match in re.finditer(r"(?<![\w/'\"])(?<!\| )(?<!&& )(?:echo '[^']*' \| )?kubectl (?=[\w%-])", text):
        around = text[max(0, match.start() - 30) : match.end() + 40]
        command = NUMBER.sub("3", PLACEHOLDERS.sub(NAME, cut(text[match.start() :]))).strip()
        for placeholder, example in EXAMPLES.items():
            command = command.replace(placeholder, example)
        command = NEEDS_OUTPUT.sub("", command)
        if not MENTION.match(command) and not any(mention in around for mention in MENTIONS):
            yield command


def entries(path):
    """Texts of a file of the manual's reference with their lines: paragraphs, joined as entries.awk does it, and code."""
    text = path.read_text()
    for match in re.finditer(r"^ (?:.*\\\n)*.*|^#.*|^\S.*(?:(?<!\\)\n[^#\s].*)*", text, re.M):
        yield text.count("\n", 0, match.start()) + 1, re.sub(r" *\\\n +|\n", " ", match.group()).strip(" \\"), True


def printed(sources):
    """(file:line, command, is_general) for each command that the program can print, each command once."""
    seen = set()
    root = pathlib.Path(sources)
    files = [(path, literals(path.read_text())) for path in sorted(root.rglob("*.c")) if path.name not in COMPOSED]
    files += [(path, entries(path)) for path in sorted(root.glob("manual/reference/*.md"))]
    for path, found in files:
        for line, text, is_general in found:
            if "kubectl " not in text:
                continue
            if path.name == "remedy.c" and REQUEST.fullmatch(text):
                text += REQUEST_OPERANDS.get(text, "") + " {set}"
            for one in filled(text):
                for command in commands_of(one):
                    if (command, is_general) not in seen:
                        seen.add((command, is_general))
                        yield f"{path.relative_to(sources)}:{line}", command, is_general


def written(pages):
    """(page:line, command, True) for each kubectl command in the manual's code; tests/unit/cmd/cli/manual.c has those of the plugin."""
    for path in sorted(pathlib.Path(pages).glob("*.md")):
        if path.name == "move.md":  # Its commands share shell variables, and tests/e2e/advice/move.sh runs them on a cluster.
            continue
        text = path.read_text()
        for match in re.finditer(r"^    kubectl (?!consul |krew )(?:.*\\\n)*.*$", text, re.M):
            line = text.count("\n", 0, match.start()) + 1
            yield f"{path.name}:{line}", PLACEHOLDERS.sub(NAME, match.group()).strip(), True
