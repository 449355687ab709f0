#!/usr/bin/env bash
# Advice after a run that failed or left work to do, and advice for applications, on single servers.
# shellcheck source=tests/e2e/support/advice/lib.sh
source "$(dirname "$0")/../support/advice/lib.sh"

# ---------------------------------------------------------------------------------------------------- tokens

knows_token() { token=$(secret_of "$1" "$2" | grep -oE -m 1 '[0-9a-f-]{36}' | sed -n 1p) consul_in consul-0 acl token read -self; } # SECRET KEY
has_server_tokens() { write_key && knows_token consul-acl 'agent\.json'; }
delete_management_token() { given kube delete secret consul-acl-bootstrap; }

management() {
	given deploy_ours --replicas 1 --no-tls --acls
	given kube patch secret consul-acl-bootstrap -p '{"data": {"token": null}}'
	given deny UPDATE secrets 'request.name == "consul-acl-bootstrap" && !request.dryRun && "token" in object.data'
	ours deploy --reset-acls --yes
	given allow
	check 'the hint replaces a management token that was not saved' \
		eval 'has_hint_after "could not be saved" "consul deploy" && follow && write_key'

	given revoke consul-acl 'agent\.json'
	given succeeds snapshot save "$scratch/management.snap"
	answered delete_management_token snapshot restore "$scratch/management.snap" --restore-acls --no-undo -n "$namespace"
	check "the hint creates the servers' token without a management token" \
		eval 'has_hint_after "pass your management token" "consul deploy" && follow && has_server_tokens'

	given kube delete secret consul-acl
	ours snapshot restore "$scratch/management.snap" --restore-acls --no-undo --yes
	check "the hint creates the Secret with the servers' tokens" \
		eval 'has_hint_after "create it again" "consul deploy" && follow &&
		has_hint_after "to finish the restore" "consul snapshot" && follow && has_server_tokens'
}

# -------------------------------------------------------------------------------------------------- restores

grant() { # create|update read|write: the policy "user"
	consul_in consul-0 acl policy "$1" -name user -rules "acl = \"$2\" operator = \"read\"
		$(printf '%s_prefix "" { policy = "write" } ' agent key node service session)"
}

add_user() {
	grant create read && consul_in consul-0 acl token create -policy-name user -format json | jq -er .SecretID >"$scratch/user"
}

move_snapshot_away() { cp "$scratch/keys.snap" "$scratch/whole.snap" && : >"$scratch/keys.snap"; }
withdraw_rights() { given consul_in consul-0 acl policy update -name user -rules 'operator = "read"'; }
lists_orders() { consul_in consul-0 catalog services | grep -x orders; }

restores() {
	given deploy_ours --replicas 1 --no-tls --acls
	read_token
	given write_key
	given add_user
	given succeeds snapshot save "$scratch/keys.snap"

	given consul_in consul-0 kv delete kept
	answered move_snapshot_away snapshot restore "$scratch/keys.snap" -n "$namespace" --key-prefix kept
	given mv "$scratch/whole.snap" "$scratch/keys.snap"
	check 'the hint resumes a restore of keys' eval 'has_hint_after "to resume" "consul snapshot" && follow && has_key'

	given consul_in consul-0 services register -name orders -address 10.244.200.1
	given eventually lists_orders
	answered withdraw_rights reap -n "$namespace" --services --only-cluster --pod-cidr 10.244.0.0/16 --dead orders \
		--token-file "$scratch/user"
	given grant update write
	check 'the hint resumes reap --services' eval 'has_hint_after "to resume" "consul reap" && lists_orders && follow &&
		eventually lacks orders consul_in consul-0 catalog services'

	given succeeds client app web
	given start_application 'container.envFrom = [{secretRef: {name: "consul-app-web"}}]'
	sleep 1 # The Secret must be newer than the container, and Kubernetes records both times in whole seconds.
	given revoke consul-app-web CONSUL_HTTP_TOKEN
	given kube delete secret consul-app-web
	given succeeds client app web
	given fails_with 'ACL not found' application acl token read -self
	check '--from: a new pod has the current token' eval 'follow_hint "delete pod" health --from "$(kube get pods -l app=web -o name)" &&
		eventually application acl token read -self'
}

# ---------------------------------------------------------------------------------------------------- agents

# Starts a workload that does not belong to the chart.
start_plain() { # KIND NAME FILTER
	chart_workload "$1" "$2" none "(.metadata.labels, .spec.selector.matchLabels, .spec.template.metadata.labels) = {app: \"$2\"} | $3"
}

start_application() { start_plain Deployment web "$1" && kube rollout status deployment/web --timeout 5m; } # FILTER
application() { kube exec deployment/web -- consul "$@"; } # ARGUMENT…
agent_sees_server() { kube exec daemonset/consul-agent -c consul -- consul catalog datacenters; }

# Runs the indented commands of the last output.
follow_steps() { # START: of a command that must be among them
	show_last
	advice=$(sed -n 's/^ \+kubectl /kubectl /p' <<<"$out"$'\n'"$err") && [[ $advice == *"kubectl $1"* ]] && follow
}

agents() {
	given deploy_ours --replicas 1 --no-tls
	given apply_agent
	given kube patch daemonset consul-agent -p 'spec: {updateStrategy: {type: OnDelete}}'
	ours deploy --tls --yes --pause
	check 'the steps bring TLS to agents with OnDelete' \
		eval 'follow_steps "consul restart --agents" && succeeds deploy --tls --yes && eventually agent_sees_server'

	given deny CONNECT pods/exec 'request.name.startsWith("consul-agent")'
	ours rotate ca --pause=false
	given allow
	# The server restarts, so that the agent needs a new connection.
	check 'the hint restarts agents that could not reload' eval 'has_hint_after "To restart the agents" "consul restart" && follow &&
		succeeds restart --yes && eventually agent_sees_server'
}

is_agent_in_catalog() { consul_in consul-0 catalog nodes | grep -wF "$(address_of -l app.kubernetes.io/name=consul-agent | grep . || echo none)"; }

agent_token() {
	given deploy_ours --replicas 1 --no-tls --acls
	read_token
	given succeeds snapshot save "$scratch/agents.snap"
	given apply_agent
	given revoke_agent_token
	ours snapshot restore "$scratch/agents.snap" --yes --no-undo
	check "the steps after a restore reissue the agents' token" \
		eval 'has_hint_after Reissue "consul client agent" && follow && eventually is_agent_in_catalog'
}

# ---------------------------------------------------------------------------------------------- certificates

deploy_with_issuer() { # ISSUER RUNNER…
	echo "certificateIssuer: {name: $1}" >"$scratch/issuer.yaml"
	"${@:2}" --values "$scratch/issuer.yaml" --image "$E2E_IMAGE" --replicas 1 --storage-size 1Gi --yes --skip-preflight
}

store_signer() { # NAME
	kube create secret generic signer --from-file "tls.crt=$scratch/signer.crt,tls.key=$scratch/$1.key" --dry-run=client -o json |
		kube apply -f -
}

issuers() {
	# shellcheck source=tests/e2e/support/issuer/lib.sh
	source "$(dirname "$0")/../support/issuer/lib.sh"
	given cert_manager_start
	given apply_manual_example
	given new_ca signer '900 days'
	given new_ca stranger '900 days'
	given store_signer stranger
	given add_ca_issuer signer signer
	given deploy_with_issuer signer eventually hints 'delete certificates' deploy --timeout 20s
	given store_signer signer
	check 'the hint retries a failed request for a certificate' eval 'follow && deploy_with_issuer signer succeeds deploy'

	# deploy ignores the Secret of an issuer with another name, so this issuer is replaced under the same name.
	given succeeds uninstall --delete-data --yes
	given kube apply -f - <<-END
		---
		{apiVersion: cert-manager.io/v1, kind: Issuer, metadata: {name: replaced}, spec: {selfSigned: {}}}
		---
		apiVersion: cert-manager.io/v1
		kind: Certificate
		metadata: {name: consul}
		spec: {secretName: consul-issued-tls, dnsNames: [server.dc1.consul, localhost], issuerRef: {name: replaced}}
	END
	given kube wait --for condition=Ready certificate/consul --timeout 5m
	given kube delete certificate consul
	given kube delete issuer replaced
	given add_ca_issuer replaced signer
	check "the hint deletes an earlier issuer's certificate" deploy_with_issuer replaced hint_unblocks 'delete certificates' deploy
}

presents_certificate() { openssl s_client -connect "$(address_of consul-0):8501" </dev/null | openssl x509 | diff - "$scratch/tls.crt"; }

write_mesh_config() { # END
	local domain
	domain=$(in_pod consul-0 wget -qO- http://127.0.0.1:8500/v1/connect/ca/roots | jq -er .TrustDomain) && rm -f "$scratch/mesh.key" &&
		sign mesh "$1" /CN=mesh "$(printf '%s\n' basicConstraints=critical,CA:true "subjectAltName=URI:spiffe://$domain")" \
			-selfsign -keyfile mesh.key &&
		jq -n --rawfile RootCert "$scratch/mesh.crt" --rawfile PrivateKey "$scratch/mesh.key" \
			'{Provider: "consul", Config: {$RootCert, $PrivateKey}}' >"$scratch/mesh.json" &&
		copy_to_pod consul-0 /tmp/mesh.json "$scratch/mesh.json"
}

# ------------------------------------------------------------------------------- a server that deploy did not make

foreign() {
	given new_ca first '900 days'
	given issue first '1 year'
	given kube create configmap settings --from-literal 'a.json={}'
	given apply_single 'pod.volumes = [{name: "tls", secret: {secretName: "tls"}}, {name: "settings", configMap: {name: "settings"}}] |
		container.volumeMounts += [{name: "tls", mountPath: "/tls"}, {name: "settings", mountPath: "/consul/config"}]' \
		'-hcl=ports { https = 8501 }' '-hcl=cert_file = "/tls/tls.crt"' '-hcl=key_file = "/tls/tls.key"' '-hcl=leave_on_terminate = true'
	given kube label statefulset consul app.kubernetes.io/managed-by=Helm
	given kube annotate statefulset consul meta.helm.sh/release-name=own "meta.helm.sh/release-namespace=$namespace"
	given issue first '400 days'
	check 'the steps of rotate load a certificate by a restart' eval 'follow_hint "consul restart" rotate certs && presents_certificate'

	given kube patch configmap settings -p 'data: {a.json: "{\"log_level\": \"debug\"}"}'
	check 'CON538: a restart loads the setting' eval 'page_cures CON538 "consul restart" && log_has consul-0 "\[DEBUG\]"'

	given write_mesh_config '1 day ago'
	given consul_in consul-0 connect ca set-config -config-file /tmp/mesh.json
	given write_mesh_config '900 days'
	check 'CON524: the mesh gets a new CA' eval 'eventually reports CON524 "" --deep &&
		follow_page CON524 set-config "set-config=set-config -config-file /tmp/mesh.json" && eventually is_healthy_without CON524 --deep'

	given start_plain ReplicaSet agent 'container.args = ["agent", "-retry-join=consul", "-client=0.0.0.0", "-hcl=disable_update_check = true"]'
	given kube expose replicaset agent --port 8500
	given start_application 'container.env = [{name: "CONSUL_HTTP_ADDR", value: "agent:8500"}]'
	given eventually application kv put kept yes
	given delete_pods consul-0
	check '--from: an agent that has lost the servers is replaced' \
		eval 'follow_hint "delete pod agent" health --from deployment/web && eventually application kv get kept'
}

[ $# -gt 0 ] || set -- management+agent_token restores agents issuers foreign
run_parts "$@"
