#!/usr/bin/env bash
# `health --from` on one server with TLS and ACLs: a working application raises no alarm, each fault is named, and the printed
# commands repair it. The lab does not enforce NetworkPolicies, so only their evaluation is tested.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"
the_rest_is_long 'health --from'

new_namespace from-app
users=$namespace
new_namespace from
shop=shop-$$

theirs() { kubectl -n "$users" "$@"; }
diagnose() { plugin health -n "$namespace" --from "deployment/$shop"; }
has_one_pod() { [ "$(theirs get pods -o name | wc -l)" = 1 ]; }
settle() { theirs rollout status "deployment/$shop" --timeout=5m && until_true 300 has_one_pod; }
app() { theirs exec "deployment/$shop" -- "$@"; }
app_works() { until_true 60 app consul kv put shop/alive yes; }
app_fails() { fails_with 'Failed writing data' app consul kv put shop/alive yes; }
set_env() { theirs set env "deployment/$shop" "$@" >/dev/null && settle >/dev/null; }
is_logged() { theirs logs "deployment/$shop" | grep -- "$1"; }

# Runs the commands that the last run printed for a step.
mkdir "$scratch/bin" && ln -s "$KUBECTL_CONSUL" "$scratch/bin/kubectl-consul"
PATH=$scratch/bin:$PATH
next_of() { "$KUBECTL_CONSUL" health -n "$namespace" --from "deployment/$shop" -o json | jq -r ".steps[] | select(.name == \"$1\") | .next[]"; }
follow() { # STEP
	local commands
	commands=$(next_of "$1")
	echo "$commands"
	[ -n "$commands" ] && (cd "$scratch" && bash -ec "$commands") && settle
}

must_deploy --replicas 1 --acls
read_token
plugin client app shop -n "$namespace" --to-namespace "$users" --key-prefix shop/
expect 'client app' 0
check 'client app mentions no policy if there is none' lacks NetworkPolicy cat "$scratch/err"

theirs create -f - >/dev/null <<END
apiVersion: apps/v1
kind: Deployment
metadata: {name: $shop}
spec:
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: app
        image: $E2E_IMAGE
        command: [sh, -c, 'echo "consul token: \$CONSUL_HTTP_TOKEN"; while :; do consul kv put shop/alive yes; sleep 3; done']
        envFrom: [{secretRef: {name: consul-app-shop}}]
        volumeMounts: [{name: ca, mountPath: /etc/consul-ca}]
      volumes: [{name: ca, secret: {secretName: consul-app-shop, items: [{key: ca.crt, path: ca.crt}]}}]
END
check 'the application starts' settle
check 'the application can write' app_works

# ---------------------------------------------------------------------------------------- a working application
pod_ip=$(theirs get pods -o 'jsonpath={.items[0].status.podIP}')
app_token=$(theirs get secret consul-app-shop -o 'jsonpath={.data.CONSUL_HTTP_TOKEN}' | base64 -d)
app consul services register -name shop -address "$pod_ip" -port 80 >/dev/null
is_registered() { diagnose; [[ $out =~ service\ +ok ]]; }
until_true 60 is_registered
expect 'a working application passes every step' 0 "^OK  deployment/$shop in namespace $users" \
	'^address +ok .*leads to consul-0' '^network +ok' '^tls +ok' '^token +ok' '^service +ok +shop is registered' '> consul token'
show_last
check 'the token in the log is hidden' eval '[ -n "$app_token" ] && [[ $out$err != *"$app_token"* ]]'
plugin health -n "$users" --from "$shop"
expect "-n with the application's namespace finds the servers" 0 "^servers +ok +$namespace/consul is HEALTHY"
plugin health -n "$namespace" --from "$users/pod/$(theirs get pods -o 'jsonpath={.items[0].metadata.name}')" -o 'jsonpath={.verdict}'
expect 'a pod can be named' 0 '^OK$'
app consul services deregister -id shop >/dev/null # The instance would outlive this pod.

# ------------------------------------------------------------------------------------------------------ the token
consul_in consul-0 acl token delete -id "$(token=$app_token consul_in consul-0 acl token read -self -format json | jq -r .AccessorID)" >/dev/null
check 'the application logs that its token is unknown' until_true 120 is_logged 'ACL not found'
diagnose
expect 'a deleted token is named' 3 '^token +failed +.*not recognize the token in secret/consul-app-shop' '> .*ACL not found'
show_last
bash -c "$(next_of token | head -n 1)" >/dev/null 2>&1
diagnose
expect 'a pod that is older than its token is named' 3 '^token +failed +secret/consul-app-shop changed after the container started'
check 'the application still fails' app_fails
check 'the advice for the token runs' follow token
check 'the application works with the new token' app_works

# ---------------------------------------------------------------------------------------------------- the address
fault() { # NAME STEP PATTERN VARIABLE=VALUE...
	set_env "${@:4}"
	check "$1: the application fails" app_fails
	diagnose
	expect "$1: the fault is named" 3 "^$2 +failed +$3"
	check "$1: the advice runs" follow "$2"
	check "$1: the application works again" app_works
}

fault 'a short name in another namespace' address "there is no service/consul-client in namespace $users" CONSUL_HTTP_ADDR=https://consul-client:8501
fault 'http on the HTTPS port' address 'port 8501 of consul-0 requires TLS' "CONSUL_HTTP_ADDR=http://consul-client.$namespace.svc:8501" CONSUL_HTTP_SSL=false
fault 'the port for loopback only' address 'port 8500 of consul-0 is not open to other pods' "CONSUL_HTTP_ADDR=http://consul.$namespace.svc:8500"
fault 'a wrong server name' tls "the agent's certificate is not valid for wrong.example" CONSUL_TLS_SERVER_NAME=wrong.example

# --------------------------------------------------------------------------------------------------------- the CA
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=other -keyout /dev/null -out "$scratch/other.crt" 2>/dev/null
theirs patch secret consul-app-shop --field-manager kubectl-consul -p "{\"data\":{\"ca.crt\":\"$(base64 -w0 "$scratch/other.crt")\"}}" >/dev/null
diagnose
check 'a CA that the process may not have loaded is named' grep 'the CA in secret/consul-app-shop does not verify' <<<"$out"
theirs rollout restart "deployment/$shop" >/dev/null && settle >/dev/null
diagnose
expect 'another CA is named' 3 '^tls +failed +the CA in secret/consul-app-shop does not verify'
check 'the advice for the CA runs' follow tls
check 'the application works with the renewed CA' app_works

# ------------------------------------------------------------------------------------------------ NetworkPolicies
theirs create -f - >/dev/null <<<'{"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": "closed"},
	"spec": {"podSelector": {}, "policyTypes": ["Egress"]}}'
until_true 120 is_logged Success
plugin_until 0 health -n "$namespace" --from "deployment/$shop"
expect 'an egress policy is named although requests succeed' 0 '^network +ok' 'closed restricts egress' 'DNS queries'
check 'the advice for egress runs' follow network
diagnose
expect 'the new policies allow the connection' 0 '^network +ok +the NetworkPolicies allow'

echo 'networkPolicy: {}' >"$scratch/closed.yaml"
plugin deploy -n "$namespace" --values "$scratch/closed.yaml" --yes --timeout 9m
plugin client app shop -n "$namespace" --to-namespace "$users"
expect 'client app names the policy' 0 "NetworkPolicy consul-servers .* namespace $users"
plugin_until 0 health -n "$namespace" --from "deployment/$shop"
expect "the cluster's own policy is named" 0 'consul-servers restricts ingress' 'networkPolicy.clients'
echo "networkPolicy: {clients: [$(grep -o '{namespaceSelector.*}' <<<"$out")]}" >"$scratch/open.yaml"
plugin deploy -n "$namespace" --values "$scratch/open.yaml" --yes --timeout 9m
diagnose
expect 'the printed item allows the connection' 0 '^network +ok +the NetworkPolicies allow'

# ------------------------------------------------------------------------------------------------------------ DNS
cluster_dns=$(kubectl -n kube-system get service kube-dns -o 'jsonpath={.spec.clusterIP}')
theirs delete networkpolicies --all >/dev/null
kube create -f - >/dev/null <<END
{"apiVersion": "v1", "kind": "Service", "metadata": {"name": "dns"}, "spec": {"ports": [{"port": 53, "targetPort": 8600, "protocol": "UDP"}],
 "selector": $(kube get service consul-client -o 'jsonpath={.spec.selector}')}}
END
dns_ip=$(kube get service dns -o 'jsonpath={.spec.clusterIP}')
search='"searches":["cluster.local"],"options":[{"name":"ndots","value":"5"}]'
use_resolvers() { theirs patch "deployment/$shop" --type merge -p "{\"spec\":{\"template\":{\"spec\":{\"dnsPolicy\":\"None\",\"dnsConfig\":{$search,\"nameservers\":[$1]}}}}}" && settle; } >/dev/null
use_resolvers "\"$dns_ip\""
check 'names of Kubernetes Services do not resolve' app_fails
diagnose
expect 'a resolver without recursors is named' 3 "^dns +failed +the pod's resolver is Consul, which has no recursors" "recursor=$cluster_dns"
use_resolvers "\"$dns_ip\", \"$cluster_dns\""
diagnose
check 'ACLs that hide names are named' grep -E "^dns +(failed|warning) +ACLs hide Consul's names" <<<"$out"
check 'the advice for DNS runs' follow dns
check 'the application resolves a Consul name' until_true 120 app nslookup -type=a consul.service.consul. "$dns_ip"
plugin_until 0 health -n "$namespace" --from "deployment/$shop"
expect 'DNS works' 0 '^dns +ok'

# --------------------------------------------------------------------------------------------------------- no pod
theirs create quota none --hard=pods=0 >/dev/null
theirs delete pods --all >/dev/null
has_event() { diagnose; [[ $out == *'exceeded quota'* ]]; }
until_true 120 has_event
expect "a workload without a pod gets its controller's event" 3 '^pod +failed' 'FailedCreate.*exceeded quota'
