#!/usr/bin/env bash
# Runs the commands and files of src/manual/recipes.md, with real Patroni, Traefik and OpenTofu, and with a stand-in for Vault.
# Only the namespaces, the host name, the IngressClass and the local ports are replaced.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"

the_rest_is_long 'the recipes'
# shellcheck source=tests/e2e/support/patroni/lib.sh
source tests/e2e/support/patroni/lib.sh
needs_browser
work=$scratch/work
mkdir "$work" "$scratch/bin"
for program in traefik tofu; do
	path=$(tests/e2e/support/client/get "$program") || { echo "# skipped: $path" && exit 0; }
	ln -s "$path" "$scratch/bin/$program"
done
ln -s "$KUBECTL_CONSUL" "$scratch/bin/kubectl-consul"
export PATH=$scratch/bin:$PATH

free_port() { python3 -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])'; }
host=consul.localhost ingress_port=$(free_port) catalog_port=$(free_port)

# Prints the code block with this number in the section with this heading.
block() { # HEADING NUMBER
	awk -v heading="$1" -v wanted="$2" '
		sub(/^#+ /, "") { inside = $0 == heading; count = 0 }
		/^    / && !in_block { count++ }
		{ in_block = sub(/^    /, "") }
		inside && in_block && count == wanted' src/manual/recipes.md |
		sed -E "s/(-n consul|--to-namespace (db|vault))\b/\1@/g; s/[a-z]+@( |$)/$namespace\1/g
			s/consul\.example\.org/$host/; s/className: traefik/className: $namespace/; s/:8000/:$catalog_port/" | grep .
}

run_block() { # HEADING NUMBER
	local commands
	commands=$(block "$@") && (cd "$work" && bash -eo pipefail -c "$commands")
}

# Starts a program in its own process group, which is stopped when the file ends. Its output is in $scratch/LOG.
start_in_background() { # LOG COMMAND…
	set -m
	"${@:2}" >"$scratch/$1" 2>&1 </dev/null &
	set +m
	at_exit "kill -- -$!"
}

new_namespace recipes
users=$namespace
echo 'replicas: 1' >"$work/cluster.yaml"
must_deploy --acls --values "$work/cluster.yaml"
read_token

# ------------------------------------------------------------------------------------------------ OpenTofu

{ block 'OpenTofu and Terraform' 1 && echo 'output "greeting" { value = "from the recipe" }'; } >"$work/main.tf"
check 'OpenTofu: init and apply succeed' run_block 'OpenTofu and Terraform' 2 <<<yes
has_state() { consul_in consul-0 kv get tofu/demo | grep 'from the recipe'; }
check 'OpenTofu: the state is in Consul' has_state
# shellcheck disable=SC2016 # the program's shell expands the variable
plugin exec -n "$namespace" --local --app tofu -- sh -c \
	'echo "X-Consul-Token: $CONSUL_HTTP_TOKEN" | curl -s -H @- -X PUT -d 1 "$CONSUL_HTTP_ADDR/v1/kv/other"'
expect 'OpenTofu: its token cannot write other keys' 0 'Permission denied'

# ------------------------------------------------------------------------------- Traefik as the Ingress controller

section="Serve Consul's UI through an Ingress"
kubectl create -f - >/dev/null <<END
apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata:
  name: $namespace
  ownerReferences: [{apiVersion: v1, kind: Namespace, name: $namespace, uid: $(kubectl get namespace "$namespace" -o 'jsonpath={.metadata.uid}')}]
spec: {controller: traefik.io/ingress-controller}
END
openssl req -x509 -newkey rsa:2048 -nodes -days 2 -subj "/CN=$host" -addext "subjectAltName=DNS:$host" \
	-keyout "$scratch/host.key" -out "$scratch/host.crt" 2>/dev/null
kube create secret tls consul-example-com --cert "$scratch/host.crt" --key "$scratch/host.key" >/dev/null
check 'Traefik: the CA certificate is saved' run_block "$section" 1
block "$section" 2 >"$work/transport.yaml"
block "$section" 3 >>"$work/cluster.yaml"
start_in_background ingress env -C "$work" traefik --global.checkNewVersion=false --global.sendAnonymousUsage=false \
	--entryPoints.websecure.address="127.0.0.1:$ingress_port" --providers.file.filename=transport.yaml \
	--providers.kubernetesIngress.namespaces="$namespace" --providers.kubernetesIngress.ingressEndpoint.ip=127.0.0.1
check 'Traefik: the Ingress and the token are created' run_block "$section" 4

serves_ui() {
	curl -fsS --noproxy '*' --cacert "$scratch/host.crt" --resolve "$host:$ingress_port:127.0.0.1" "https://$host:$ingress_port/ui/"
}
wait_for_ui() { until_true 300 serves_ui || { cat "$scratch/ingress"; serves_ui; }; }
check 'Traefik: the Ingress serves the UI with the certificate of the host' wait_for_ui
log_in() {
	local key
	key=$(openssl pkey -in "$scratch/host.key" -pubout -outform der | openssl dgst -sha256 -binary | base64)
	secret_of consul-ui-token token |
		python3 tests/e2e/support/browser.py "https://$host:$ingress_port" "${E2E_PICTURE:-$scratch/page.png}" "$key" >"$scratch/page" &&
		grep -x consul-0 "$scratch/page"
}
check 'Traefik: a browser logs in with the read-only token, and lists the server' log_in
plugin deploy -n "$namespace"
expect 'deploy prints the host, and the address of the controller' 0 "^outside  https://$host " "whether $host resolves to 127.0.0.1"

# ------------------------------------------------------------------------------------ Traefik and the catalog

section="Route to services in Consul's catalog"
{ block "$section" 1 && echo 'global: {checkNewVersion: false, sendAnonymousUsage: false}'; } >"$work/traefik.yaml"
backend_port=$(free_port)
mkdir "$scratch/site" && echo 'hello from web' >"$scratch/site/index.html"
start_in_background backend python3 -m http.server --bind 127.0.0.1 --directory "$scratch/site" "$backend_port"
consul_in consul-0 services register -name web -address 127.0.0.1 -port "$backend_port" -tag traefik.enable=true >/dev/null
start_in_background catalog run_block "$section" 2
reaches_web() { curl -fsS --noproxy '*' -H 'Host: web' "http://127.0.0.1:$catalog_port/" | grep 'hello from web'; }
wait_for_web() { until_true 300 reaches_web || { cat "$scratch/catalog"; false; }; }
check 'Traefik: a request reaches a service of the catalog' wait_for_web

# ------------------------------------------------------------------------------------------------- Patroni

check 'Patroni: the agents and the Secret are created' run_block Patroni 1
block Patroni 2 >"$scratch/pod-spec.yaml"
check 'Patroni: one member leads, and the other one replicates' patroni_start "$scratch/pod-spec.yaml" "$(block Patroni 3)"
check 'Patroni: no container has restarted' \
	test "$(kubectl -n "$users" get pods -l app=pg -o 'jsonpath={.items[*].status.containerStatuses[*].restartCount}')" = '0 0'
check 'Patroni: the key names the primary' test "$(run_block Patroni 4)" = "$(patroni_primary || echo none)"
is_registered() { consul_in consul-0 catalog services | grep -x "$1"; } # SERVICE
check 'Patroni: its service is registered' until_true 300 is_registered pg
kubectl -n "$users" delete statefulset pg --wait=false >/dev/null

# ------------------------------------------------------------------------------------- a stand-in for Vault
# The stand-in is the consul CLI in a pod with the variables that Vault's chart documents.

before=$failures
check 'Vault: the agents get a host port, and the Secret is created' run_block Vault 1
# Otherwise, the port on the node could belong to another test.
[ "$failures" -eq "$before" ] || { echo '# skipped after that failure: the stand-in for Vault' && exit 1; }
chart_value() { block Vault 2 | sed -n "s/^[ -]*$1: //p"; } # KEY
kubectl -n "$users" create -f - >/dev/null <<END
apiVersion: v1
kind: Pod
metadata: {name: vault}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - name: stand-in
    image: $E2E_IMAGE
    command: [sleep, "7200"]
    env:
    - {name: HOST_IP, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}
    - {name: CONSUL_HTTP_ADDR, value: "\$(HOST_IP):8500"}
    - name: $(chart_value envName)
      valueFrom: {secretKeyRef: {name: $(chart_value secretName), key: $(chart_value secretKey)}}
END
check 'Vault: the stand-in writes a key through its node' until_true 600 in_pod vault consul kv put vault/core/test 1
check 'Vault: the stand-in holds a lock' in_pod vault consul lock -child-exit-code vault/core/lock true
check 'Vault: the stand-in registers its service' in_pod vault consul services register -name vault -port 8200
check 'Vault: the service is in the catalog' until_true 300 is_registered vault
