#!/usr/bin/env bash
# A server makes of --set-config what Consul makes of the user's own file; and the policies of an earlier release are updated.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"
the_rest_is_long 'settings in HCL, compared with a running agent'

file=$(dirname "$0")/../support/settings.hcl
new_namespace settings
must_deploy --replicas 1 --acls --set-config "$file"
read_token
pod_uid() { kube get pod consul-0 -o jsonpath='{.metadata.uid}'; }

# What the file sets, as the agent with this port has it.
settings_at() { # PORT
	in_pod consul-0 timeout 10 wget -q -O - --header "X-Consul-Token: $token" "http://127.0.0.1:$1/v1/agent/self" |
		jq -eS '{Meta} + (.DebugConfig | {Watches, ConfigEntryBootstrap, UI: .UIConfig.MetricsProxy, Level: .Logging.LogLevel,
			HTTPMaxConnsPerClient, RPCMaxConnsPerClient, RPCMaxBurst, RPCRateLimit,
			Rate: .Cache.EntryFetchRate, TLS: .TLS.HTTPS.TLSMinVersion})'
}

# A second agent beside the server reads the original. It ends with the pod.
copy_to_pod consul-0 /tmp/original.hcl "$file"
in_pod consul-0 sh -c 'consul agent -dev -config-file /tmp/original.hcl -hcl "ports { http = 18500, server = 18300,
	serf_lan = 18301, serf_wan = -1, dns = -1, grpc = -1, grpc_tls = -1 }" >/tmp/original.log 2>&1 &'
check 'Consul takes the original' until_true 120 settings_at 18500
settings_at 18500 >"$scratch/original"
check 'its settings are seen' jq -en 'input | .HTTPMaxConnsPerClient == 256 and (.Watches | length) == 2 and all(.[]; . != null)' \
	"$scratch/original"
check 'the server has the same' diff "$scratch/original" <(settings_at 8500)
check 'comments are not stored' lacks 'hold a key' kube get statefulset consul -o yaml

before=$(pod_uid) || exit 1
"$KUBECTL_CONSUL" deploy -n "$namespace" --show-values >"$scratch/values.yaml"
plugin deploy -n "$namespace" --values "$scratch/values.yaml"
expect 'the values that are shown are taken' 0
plugin deploy -n "$namespace" --set-config "# another comment"$'\n'"$(<"$file")"
expect 'and the same settings with another comment' 0
plugin deploy -n "$namespace" --set-config 'performance { raft_multiplier = 99 }'
expect 'the server checks HCL together with the settings of deploy' 4 'Consul rejects the settings: .*raft_multiplier'
plugin deploy -n "$namespace" --set-config 'raft_logstore { backend = "wal" }' --skip-preflight
expect 'another log store is refused' 4 'raft_logstore.backend cannot change' 'delete its whole raft directory'
check 'none of that restarts the server' test "$before" = "$(pod_uid)"

client_rules() { consul_in consul-0 acl policy read -name kubectl-consul-client -format json | jq -r .Rules; }
consul_in consul-0 acl policy create -name kubectl-consul-client \
	-rules $'node_prefix "" { policy = "write" }\nservice_prefix "" { policy = "read" }' >/dev/null
plugin deploy -n "$namespace"
expect 'deploy updates the policy that an earlier release gave client agents' 0 kubectl-consul-client
check 'they may read feature gates now' grep -qx 'operator = "read"' <(client_rules)
