#!/usr/bin/env bash
# After a restore, logins and mesh certificates work, or the command prints steps that make them work.
# The injector is a stand-in: it has the chart's labels and variables, and logs in once when it starts.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"

the_rest_is_long 'logins and mesh certificates after a restore'
[ -z "${E2E_KUBECONFIG:-}" ] || { echo "# skipped: only the lab's pods are reached by their addresses" && exit 0; }
address() { kube get pod consul-0 -o 'jsonpath={.status.podIP}'; }
api() { curl -fsS -m 60 --noproxy '*' -H @<(echo "X-Consul-Token: $token") "http://$(address):8500/v1/$1" "${@:2}"; }
put() { api "$1" -X PUT -d @-; }
with() { token=$1 "${@:2}"; } # TOKEN COMMAND…
fails() { ! "$@"; }
ours() { plugin "$@" -n "$namespace" </dev/null; }
restore() { ours snapshot restore "$scratch/$1.snap" --no-undo "${@:2}"; }
says() { grep -qE -- "$1" <<<"$out"; }
health_says() { ours health --deep && says "$1"; }
health_omits() { ours health --deep && says HEALTHY && fails says "$1"; }
login() {
	jq -n --arg jwt "$(kube create token default)" '{AuthMethod: "components", BearerToken: $jwt}' | with '' api acl/login -d @- | jq -er .SecretID
}
can_log_in() { local secret && secret=$(login) && with "$secret" put kv/injector <<<yes && with "$secret" api acl/logout -X POST; }
issues_leaf() { api "agent/connect/ca/leaf/web$RANDOM" | jq -er .ServiceURI | grep -F "$(api connect/ca/roots | jq -r .TrustDomain)"; }

# Recreating the ServiceAccount invalidates every earlier JWT. The API server caches a valid JWT for some seconds.
write_method() { # JWT
	kube get configmap kube-root-ca.crt -o json | jq --arg jwt "$1" '{Name: "components", Type: "kubernetes",
		Config: {Host: "https://kubernetes.default.svc", CACert: .data["ca.crt"], ServiceAccountJWT: $jwt}}' | put acl/auth-method >/dev/null
}
void_reviewer() { kube delete serviceaccount reviewer && kube create serviceaccount reviewer && until_true 120 fails can_log_in; }
renew_reviewer() { write_method "$(kube create token reviewer --duration 3h)"; }
set_up_logins() {
	let_review_tokens && kube create serviceaccount reviewer &&
		kubectl patch clusterrolebinding "$namespace" --type json -p '[{"op": "replace", "path": "/subjects/0/name", "value": "reviewer"}]' &&
		kube create rolebinding reviewer --role accounts --serviceaccount "$namespace:reviewer" && renew_reviewer &&
		put acl/policy <<<'{"Name": "injector", "Rules": "key \"injector\" { policy = \"write\" }"}' &&
		put acl/role <<<'{"Name": "injector", "Policies": [{"Name": "injector"}]}' &&
		put acl/binding-rule <<<'{"AuthMethod": "components", "BindType": "role", "BindName": "injector"}' && until_true 60 can_log_in
}

start_clients() {
	kube create -f - <<END && kube rollout status deployment/injector --timeout 5m && kube rollout status deployment/web --timeout 5m
apiVersion: apps/v1
kind: Deployment
metadata: {name: injector, labels: {chart: consul-helm}}
spec:
  strategy: {type: Recreate}
  selector: {matchLabels: {component: connect-injector}}
  template:
    metadata: {labels: {app: consul, chart: consul-helm, component: connect-injector, release: mesh}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: injector
        image: $E2E_IMAGE
        env: [{name: CONSUL_LOGIN_AUTH_METHOD, value: components}, {name: CONSUL_HTTP_ADDR, value: "consul.$namespace.svc:8500"}]
        readinessProbe: {exec: {command: [test, -s, /tmp/token]}, periodSeconds: 3, timeoutSeconds: 30}
        command:
        - sh
        - -c
        - consul login -method components -bearer-token-file /var/run/secrets/kubernetes.io/serviceaccount/token
          -token-sink-file /tmp/token -meta component=connect-injector -meta "pod=$namespace/\$HOSTNAME" && exec sleep 86400
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web, consul.hashicorp.com/connect-inject-status: injected}}
    spec:
      terminationGracePeriodSeconds: 1
      containers: [{name: web, image: $E2E_IMAGE, command: [sleep, "86400"], env: [{name: CONSUL_ADDRESSES, value: consul.$namespace.svc}]}]
END
}
injector_works() { local secret && secret=$(kube exec deployment/injector -- cat /tmp/token) && with "$secret" put kv/injector <<<yes; }
follow_steps() { sed -n '/^HEALTHY/,$s/^   \(kubectl rollout .*\)/\1/p' <<<"$1" | timeout 600 bash -e; }

# ---------------------------------------------------------------------------- a snapshot of another installation

new_namespace restore-clients
check 'a first installation' deploy_ours --replicas 1 --mesh --acls --no-tls
ours snapshot save "$scratch/other.snap"
drop_namespace
new_namespace restore-clients-2
check 'a second installation' deploy_ours --replicas 1 --mesh --acls --no-tls
read_token
check 'logins are set up' set_up_logins
check 'the clients start' start_clients

# A later write gives this CA a higher index than the CA in the snapshot, which is what makes the agent's cache stale.
raise_ca_index() { api connect/ca/configuration | jq --arg ttl "$1" '{Provider, Config} | .Config.LeafCertTTL = $ttl' | put connect/ca/configuration; }
check 'the mesh CA issues certificates' eval 'raise_ca_index 71h && issues_leaf'
restore other --restore-acls --dry-run
expect 'the plan names the trust domain, the auth method and the workloads' 0 'trust domain changes from' \
	'auth methods keep their current settings.*components' 'previous mesh CA: deployment/web' '^1\. mesh pods'
restore other --restore-acls --yes
expect 'the restore checks logins and the mesh, and ends with the steps' 0 'auth method components checked' \
	'still use the previous mesh CA' '^   kubectl consul restart' '^HEALTHY' 'some clients need the following steps'
steps=$out
issues_no_leaf() { api connect/ca/roots && fails issues_leaf; }
check 'the server issues no certificate yet' issues_no_leaf
read -ra printed < <(sed -n 's/^   kubectl consul \(restart .*\)/\1/p' <<<"$steps")
plugin "${printed[@]}" --yes
expect 'the printed restart' 0
check 'a certificate for the restored trust domain is issued' until_true 120 issues_leaf
check 'a login works, although the file lacks the method, the role and the policy' can_log_in
check 'the injector keeps its token, although the file does not have it' injector_works
check 'no step restarts the injector' lacks 'deployment/injector' echo "$steps"
check 'the printed steps run' follow_steps "$steps"

# ------------------------------------------------------------------------------------ an injector without a token

ours snapshot save "$scratch/logged-in.snap"
check 'the injector loses its token' kube exec deployment/injector -- consul logout -token-file /tmp/token
check 'health names the injector' until_true 180 health_says 'CON645'
restore logged-in --yes
expect 'a restore checks the logins at its end' 0 'have no login token.*deployment/injector'
check 'the restore does not bring the token back' fails_with 'error: 403' injector_works
check 'the printed restart of the injector runs' follow_steps "$out"
check 'the injector works again' until_true 120 injector_works
check 'health no longer warns' health_omits 'CON64[5-8]'

# --------------------------------------------------------------------------- a snapshot with a former reviewer JWT

ours snapshot save "$scratch/same.snap"
check 'the reviewer is replaced' eval 'void_reviewer && renew_reviewer && until_true 60 can_log_in'
ours client app shop --to-namespace "$namespace"
for option in --restore-acls=false --restore-acls; do
	restore same --yes "$option"
	expect "$option: the restore checks the mesh CA" 0 'issued a test certificate'
	check "$option: no step is needed" fails says 'following steps|rollout restart'
	check "$option: a login works with the current JWT" can_log_in
	check "$option: the injector keeps its token" injector_works
done

# ----------------------------------------------------------------------------------- a restore without the plugin

api snapshot -X PUT --data-binary "@$scratch/same.snap"
check 'health names the Secret whose token is lost' until_true 60 health_says 'token in secret/consul-app-shop'
ours client app shop --to-namespace "$namespace"
check 'the Secret has a valid token after the printed command' with "$(secret_of consul-app-shop CONSUL_HTTP_TOKEN)" api acl/token/self
check 'health no longer names the Secret' health_omits CON646
logins_are_reported() { fails login && health_says CON647; }
check 'health explains the failing logins' until_true 180 logins_are_reported
show_last
restore same --restore-acls --yes
expect 'a restore that cannot repair logins says so' 0 'Pods cannot log in through auth method components' 'explain CON647'
renew_reviewer
check 'a login works with a new JWT' until_true 60 can_log_in
