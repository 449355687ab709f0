#!/usr/bin/env bash
# One folder describes two environments with their clients. Permissions are reduced, clients leave, and drift is repaired,
# while an application keeps working.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"
the_rest_is_long 'clients in a values file'
[ -z "${E2E_KUBECONFIG:-}" ] || { echo "# skipped: only the lab's pods are reached by their addresses" && exit 0; }

ANONYMOUS=00000000-0000-0000-0000-000000000002
folder=$scratch/folder
mkdir "$folder"
cat >"$folder/base.yaml" <<END
replicas: 1
image: $E2E_IMAGE
storageSize: 1Gi
clients:
  agents: true
  dns: true
  tokens:
  - {name: auditor, readOnly: true}
END

overlay() { # ENVIRONMENT WEB_PERMISSIONS [WITHOUT_WORKER]
	{
		echo 'clients:'
		echo "  prometheus: {namespace: $users}"
		echo '  apps:'
		echo "  - {name: web, namespace: $users, $2}"
		[ -n "${3:-}" ] || echo "  - {name: worker, namespace: $users, read: [jobs/]}"
	} >"$folder/$1.yaml"
}
with_files() { plugin "$@" -n "$namespace" --values "$folder/base.yaml" --values "$folder/$environment.yaml"; }

in_users() { kubectl -n "$users" "$@"; }
token_of() { namespace=$users secret_of "consul-app-$1" CONSUL_HTTP_TOKEN; }
prometheus_token() { namespace=$users secret_of "$1-consul-prometheus" token; } # NAMESPACE of the servers
request() { # TOKEN METHOD PATH [OPTION…]
	curl -sSk --noproxy '*' -m 60 -H @<(echo "X-Consul-Token: $1") -X "$2" \
		"https://$(pod_field consul-0 .status.podIP):8501/v1/$3" "${@:4}"
}
responds() { diff <(echo -n "$1") <(request "${@:2}" -o /dev/null -w '%{http_code}'); } # STATUS TOKEN METHOD PATH [OPTION…]
is_unknown() { request "$1" GET acl/token/self | grep 'ACL not found'; }
accessor_of() { request "$1" GET acl/token/self | jq -r .AccessorID; }
attach() { # ACCESSOR POLICY
	request "$token" GET "acl/token/$1" | jq --arg name "$2" '.Policies += [{Name: $name}]' |
		request "$token" PUT "acl/token/$1" -f -o /dev/null -d @-
}
edit_policy() { # NAME RULES
	local policy
	policy=$(request "$token" GET "acl/policy/name/$1" -f) || return
	jq --arg rules "$2" '.Rules = $rules' <<<"$policy" | request "$token" PUT "acl/policy/$(jq -r .ID <<<"$policy")" -f -o /dev/null -d @-
}
agent_ids() { kube get pods -l app.kubernetes.io/name=consul-agent -o 'jsonpath={.items[*].metadata.uid}'; }

# Everything that a run could change, with its version.
fingerprint() {
	kube get secrets,configmaps,services -o json | jq -c '[.items[].metadata | {name, resourceVersion}]'
	kube get statefulsets,daemonsets -o json | jq -c '[.items[].metadata | {name, generation}]'
	in_users get secrets -o json | jq -c '[.items[].metadata | {name, resourceVersion}]'
	request "$token" GET acl/tokens -f | jq -c 'map({AccessorID, ModifyIndex})'
	request "$token" GET acl/policies -f | jq -c 'map({ID, ModifyIndex})'
}

build_environment() { # NAME
	environment=$1
	new_namespace "$1-apps"
	users=$namespace
	new_namespace "$1"
	overlay "$1" 'read: [web/], write: [shared/], lock: [leader/]'
	with_files deploy --timeout 10m
	expect "$1: one command creates the servers and all clients" 0 'declared clients configured' 'client token auditor'
	read_token
	check "$1: deploy prints no token" lacks '[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}' echo "$out$err"
	check "$1: the agents are members" until_true 120 has_agents
	check "$1: Prometheus can read the metrics" responds 200 "$(prometheus_token "$namespace")" GET 'agent/metrics?format=prometheus'
	check "$1: requests without a token see the catalog" eval "request '' GET catalog/services | grep consul"
	fingerprint >"$scratch/before"
	with_files diff
	expect "$1: diff finds nothing" 0 'no object would change'
	with_files deploy
	expect "$1: a second run succeeds" 0
	check "$1: and changes nothing" diff "$scratch/before" <(fingerprint)
}
has_agents() { [ "$(members_that_are alive | wc -w)" -gt 1 ]; }

# Once a second, the application reads two keys and writes one, and logs each result.
start_application() {
	in_users apply -f - <<END && in_users rollout status deployment/web --timeout 10m
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: app
        image: $E2E_IMAGE
        envFrom: [{secretRef: {name: consul-app-web}}]
        command:
        - sh
        - -c
        - |
          unset CONSUL_CACERT
          while sleep 1; do
            echo "read \$(consul kv get web/color 2>&1 >/dev/null && echo ok)"
            echo "read \$(consul kv get shared/state 2>&1 >/dev/null && echo ok)"
            echo "write \$(consul kv put shared/state 1 2>&1 | head -n 1)"
          done
END
}
last_write_is() { in_users logs deployment/web | grep '^write' | tail -n 1 | grep -E "$1"; }
all_reads_succeeded() { in_users logs deployment/web | awk '/^read/ { all++; good += $0 == "read ok" } END { print good " of " all; exit !all || good != all }'; }

build_environment staging
staging_token=$(token_of web)
drop_namespace
build_environment production
web=$(token_of web)
check 'the environments share no token' is_unknown "$staging_token"

# ------------------------------------------------------------------------------------------ reducing a permission

must_run responds 200 "$token" PUT kv/web/color -d blue
must_run responds 200 "$token" PUT kv/shared/state -d 0
must_run start_application
check 'the application writes' until_true 120 last_write_is Success

overlay production 'read: [web/, shared/], lock: [leader/]'
with_files diff
expect 'diff shows the reduction' 1 '\+ read access to shared/' '- write access to shared/'
with_files deploy
expect 'a script must confirm it' 1 '- write access to shared/' --yes
check 'and nothing was taken away' responds 200 "$web" PUT kv/shared/state -d 2
with_files deploy --yes
expect 'deploy takes the permission away' 0
check 'the token stays the same' test "$(token_of web)" = "$web"
check "the application's writes are denied" until_true 120 last_write_is 'Permission denied'
check 'none of its reads has failed' all_reads_succeeded
echo "# reads that succeeded: $(all_reads_succeeded)"

# ---------------------------------------------------------------------------------------------------------- drift

plugin client token alice -n "$namespace" --write-prefix alice/
alice=$out
plugin client token auditor -n "$namespace"
auditor=$out
check 'client token prints the declared token' responds 200 "$auditor" GET kv/web/color

must_run attach "$(accessor_of "$auditor")" global-management
must_run attach "$(accessor_of "$alice")" global-management
with_files diff
expect 'diff finds a policy that was attached by hand' 1 'token auditor' '- policy global-management'
check 'and says nothing about an undeclared client' lacks alice echo "$out"
with_files deploy --yes
check 'deploy detaches it' responds 403 "$auditor" PUT kv/payroll -d 1
check 'and leaves the undeclared client alone' responds 200 "$alice" PUT kv/payroll -d 1

must_run edit_policy "$(request "$web" GET acl/token/self | jq -r '.Policies[].Name | select(contains("read-web"))')" \
	'key_prefix "" { policy = "write" }'
must_run responds 200 "$web" PUT kv/payroll -d 1
with_files diff
expect 'diff finds an edited policy' 1 '- the edits to policy kubectl-consul-read-web'
with_files deploy --yes
check 'deploy restores its rules' responds 403 "$web" PUT kv/payroll -d 1

must_run attach "$ANONYMOUS" global-management
with_files diff
expect 'diff finds an anonymous token that can do more' 1 'requests without a token' '- policy global-management'
plugin deploy -n "$namespace" --yes
check 'a deploy without the files repairs that too' responds 403 '' PUT kv/payroll -d 1
check 'and keeps DNS' eval "request '' GET catalog/services | grep consul"
with_files diff
expect 'no drift is left' 0

# -------------------------------------------------------------------------------------------- restores and --remove

must_run in_users delete secret consul-app-web
with_files deploy
check 'a deleted Secret returns with the same token' test "$(token_of web)" = "$web"

plugin client token auditor -n "$namespace" --remove
check '--remove revokes a declared token' is_unknown "$auditor"
with_files deploy
plugin client token auditor -n "$namespace"
check 'the next deploy issues another one' eval "[ '$out' != '$auditor' ] && responds 200 '$out' GET kv/web/color"

plugin deploy -n "$namespace" --show-values=all
echo "$out" >"$scratch/all.yaml"
plugin diff -n "$namespace" --values "$scratch/all.yaml"
expect '--show-values=all describes the same installation' 0

# ----------------------------------------------------------------------------------------------- clients that leave

worker=$(token_of worker)
overlay production 'read: [web/, shared/], lock: [leader/]' without-worker
with_files deploy
expect 'a removal must be confirmed' 1 'app worker' 'found no workload that uses it' --yes
with_files deploy --yes
check 'the removed application is revoked' is_unknown "$worker"
check 'and its Secret is deleted' fails_with NotFound in_users get secret consul-app-worker
check 'the other application still reads' all_reads_succeeded

old_agents=$(agent_ids)
sed -i 's/agents: true/agents: {hostPort: false, keepRegistrations: false}/' "$folder/base.yaml"
with_files deploy
expect 'a restart of the agents must be confirmed' 1 'a restart, one at a time'
with_files deploy --yes --timeout 10m
expect 'the plugin restarts them one at a time' 0 'step 1 of [0-9]+: restart consul-agent'
check 'all agents are new' lacks "${old_agents// /|}" agent_ids
check 'Kubernetes manages their rollouts again' kube rollout status daemonset/consul-agent --timeout 5m
with_files diff
expect 'and nothing is left to do' 0

agent=$(secret_of consul-agent 'agent\.json' | jq -r .acl.tokens.agent)
plugin deploy -n "$namespace" --values <(echo '{}') --dry-run
expect 'the plan names the workload that uses a Secret' 0 'secret/consul-app-web \(used by deployment/web\)'
plugin deploy -n "$namespace" --values <(echo '{}') --yes
expect 'a file without clients revokes them all' 0
for secret in "$web" "$agent"; do check 'the token is revoked' is_unknown "$secret"; done
check 'the agents are gone' fails_with NotFound kube get daemonset consul-agent
check 'DNS is closed' lacks consul request '' GET catalog/services
check 'the undeclared client still works' responds 200 "$alice" PUT kv/alice/a -d 1
