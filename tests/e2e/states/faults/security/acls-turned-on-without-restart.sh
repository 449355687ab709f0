# shellcheck shell=bash
# https://github.com/hashicorp/consul-helm/issues/579
# An upgrade enables ACLs in the servers' ConfigMap, but restarts no server. A stand-in for the chart's ACL job keeps failing.
# shellcheck disable=SC2154,SC2034

cause=CON537
says=(0 'configmap/settings differs .* acl.enabled false -> true' 'so CON605' 'next kubectl rollout restart statefulset/consul')

make_state() {
	kube create configmap settings --from-literal 'server.json={}' &&
		apply_foreign 'pod.volumes = [{name: "settings", configMap: {name: "settings"}}] |
			container.volumeMounts += [{name: "settings", mountPath: "/consul/config"}]' &&
		until_true 300 is_settled consul && consul_in consul-0 kv put before kept &&
		kube patch configmap settings -p '{"data": {"acl.hcl": "acl { enabled = true default_policy = \"deny\" }"}}' &&
		run_application acl-init 1 CONSUL_HTTP_ADDR=consul:8500 <<<'until consul acl bootstrap; do sleep 3; done; sleep 86400'
}

restart_is_refused() {
	local pods
	pods=$(kube get pods -l app=consul -o 'jsonpath={.items[*].metadata.uid}')
	plugin restart -n "$namespace" --yes
	show_last
	[[ $code != 0 && $err == *'activates the changes to configmap/settings'*'kubectl rollout restart'* ]] &&
		[ "$(kube get pods -l app=consul -o 'jsonpath={.items[*].metadata.uid}')" = "$pods" ]
}

denial_is_consequence() {
	ask_health
	all_vote "$(leader_of consul-0)" && judge names_the_cause &&
		judge 'any(.findings[]; .code == "CON204" and .consequenceOf and (.cause | test("runs without ACLs")))'
}

knows_token() { token=$(kube logs deployment/acl-init | awk '$1 == "SecretID:" { print $2 }') && [ -n "$token" ]; }

# The replay runs health without a token.
allow_health() {
	consul_in consul-0 acl policy create -name health \
		-rules 'node_prefix "" { policy = "read" } agent_prefix "" { policy = "read" } operator = "read"' &&
		consul_in consul-0 acl token update -id 00000000-0000-0000-0000-000000000002 -policy-name health
}

# The advice must also work after an eviction has activated the change on one server.
cure() {
	restart_is_refused && choose_follower && delete_pods "$follower" && until_true 300 denial_is_consequence &&
		follow_advice && kube rollout status statefulset/consul --timeout 6m && until_true 300 knows_token &&
		until_true 120 on_all consul_in acl set-agent-token agent "$token" && until_true 120 all_vote &&
		[ "$(consul_in consul-0 kv get before)" = kept ] && allow_health
}
