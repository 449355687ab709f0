#!/usr/bin/env bash
# health and restart compare the servers' ConfigMaps and Secrets with what Consul has loaded, and their advice loads the change.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/e2e/support/states/lib.sh
source "$(dirname "$0")/../support/states/lib.sh"
the_rest_is_long 'changed configuration'

put_config() { kube patch configmap "${3:-settings}" -p "$(jq -n --arg key "$1" --arg text "$2" '{data: {($key): $text}}')" >/dev/null; } # KEY TEXT [NAME]
ask() { plugin health -n "$namespace" -o json; }
lacks() { ask && jq -e --arg code "$1" '.findings | map(select(.code == $code)) | ., length == 0' <<<"$out"; } # CODE
has_loaded() { in_pod consul-0 wget -qO- http://127.0.0.1:8500/v1/agent/self | jq -e ".DebugConfig | $1"; } # FILTER
follow() { # CODE [OPTION]
	local command
	ask
	command=$(jq -er --arg code "$1" '.findings[] | select(.code == $code).command' <<<"$out") &&
		PATH=$(dirname "$KUBECTL_CONSUL"):$PATH sh -c "$command ${2:-}"
}
issue() { # DAYS
	openssl req -x509 -key "$scratch/key" -days "$1" -subj /CN=server.dc1.consul -out "$scratch/crt"
}
presents_issued() { openssl s_client -connect "$(address_of consul-0):8501" </dev/null | openssl x509 | cmp - "$scratch/crt"; }

# Consul rewrites, overrides or hides most of these values.
settings='datacenter = "DC1" domain = "overridden" bootstrap_expect = 1 log_level = "info" max_query_time = "300s"
bind_addr = "{{ GetPrivateIP }}" recursors = ["127.0.0.1:8653"] leave_on_terminate = true session_ttl_min = "11s"
ui_config { enabled = true content_path = "console" } ports { https = 8501 grpc = -2 dns = 1 } raft_trailing_logs = 0
limits { kv_max_value_size = 1000 rpc_rate = -1 } dns_config { only_passing = true service_ttl { "*" = "60s" } }
performance { raft_multiplier = 3 } autopilot { min_quorum = 1 } node_meta { rack = "a" } disable_update_check = false
tls { https { cert_file = "/tls/tls.crt" key_file = "/tls/tls.key" } }'

new_namespace config-loaded
openssl ecparam -name prime256v1 -genkey -noout -out "$scratch/key" && issue 200
kube create secret tls tls --cert "$scratch/crt" --key "$scratch/key" >/dev/null
kube create configmap settings --from-literal "a.hcl=$settings" --from-literal 'b.json={"enable_script_checks": false}' >/dev/null
kube create secret generic private --from-literal 'c.hcl=limits { kv_max_value_size = 2000 }' >/dev/null
check 'a server runs' apply_single 'pod.volumes = [{name: "settings", configMap: {name: "settings"}},
	{name: "private", secret: {secretName: "private"}}, {name: "tls", secret: {secretName: "tls"}}] |
	container.volumeMounts += [{name: "settings", mountPath: "/consul/config"}, {name: "private", mountPath: "/private"},
	{name: "tls", mountPath: "/tls"}]' -config-dir=/private -domain=consul -dns-port=8600
check 'it is ready' kube wait pod/consul-0 --for condition=Ready --timeout 5m
check 'an unchanged configuration is not reported' lacks CON538

put_config a.hcl "$settings # a comment"
check 'a comment is not a difference, and neither are overridden and rewritten values' lacks CON537
put_config b.json '{"log_level": "warn"}'
check 'a setting that may have been reloaded is not a difference' lacks CON537
expect 'but it is noted' 0 CON538 'log_level .*warn.*unless .consul reload'

put_config b.json '{"datacenter": "renamed"}'
plugin restart -n "$namespace" --yes
check 'restart refuses to rename the datacenter' grep -z 'refused.*kubectl edit configmap/settings' <<<"$err"

put_config b.json '{"dns_config": {"node_ttl": "7s"}}'
put_config a.hcl "${settings/leave_on_terminate = true/}"
put_secret private c.hcl 'limits { kv_max_value_size = 3000 }' >/dev/null
ask
expect "health names the changed and removed settings, without a Secret's value" 0 CON537 'dns_config.node_ttl .*7s' \
	'limits.kv_max_value_size(,| and)' 'leave_on_terminate was removed'
plugin restart -n "$namespace" --dry-run
check 'restart warns' grep 'activates the changes to configmap/settings and secret/private' <<<"$err"
check 'the printed command works' follow CON537 --yes
check 'the server has the new settings' has_loaded '.DNSNodeTTL == "7s" and .KVMaxValueSize == 3000 and .LeaveOnTerm == false'
check 'the finding is gone' lacks CON537

issue 300 && put_secret tls tls.crt "$(<"$scratch/crt")" >/dev/null
check 'the reload that is printed right after a renewal works' follow CON529
check 'the server presents the new certificate' presents_issued
remove_foreign >/dev/null

# A changed annotation makes the kubelet update the volume at once.
has_file() { [ "$(in_pod consul-0 cat /consul/config/b.hcl)" = "$1" ]; } # TEXT
reload_with() { # TEXT
	put_config b.hcl "$1" && kube annotate pod consul-0 --overwrite "test/sync=$RANDOM" && until_true 180 has_file "$1" &&
		in_pod consul-0 consul reload -token "$CONSUL_HTTP_TOKEN"
}
refuses_restart() { plugin restart -n "$namespace" --dry-run; [ "$code" = 4 ] && grep -- "$1" <<<"$err"; } # PATTERN

new_namespace config-reloaded
export CONSUL_HTTP_TOKEN=only-for-this-test
kube create configmap settings --from-literal b.hcl= --from-literal "a.hcl=data_dir = \"/consul/data\"
	acl { enabled = true tokens { initial_management = \"$CONSUL_HTTP_TOKEN\" } }" >/dev/null
check 'a server runs with ACLs' apply_single 'pod.volumes = [{name: "settings", configMap: {name: "settings"}}] |
	container.volumeMounts += [{name: "settings", mountPath: "/consul/config"}] |
	container.command = ["consul"] | container.args -= ["-data-dir=/consul/data"]' -config-dir=/consul/config
check 'it is ready' kube wait pod/consul-0 --for condition=Ready --timeout 5m
check 'a policy makes the keyring and events read-only' in_pod consul-0 consul acl policy create -token "$CONSUL_HTTP_TOKEN" \
	-name read-only -rules 'keyring = "read" event_prefix "" { policy = "read" }'
check 'the anonymous token has it' in_pod consul-0 consul acl token update -token "$CONSUL_HTTP_TOKEN" \
	-id 00000000-0000-0000-0000-000000000002 -policy-name read-only
put_config b.hcl 'acl { default_policy = "allow" }'
check 'its rules are not mistaken for the policy deny' lacks CON537
for setting in 'datacenter = "other"' 'data_dir = "/consul/data/other"'; do
	check "$setting is reloaded" reload_with "$setting"
	check 'restart still refuses' refuses_restart "settings: ${setting%% *}"
	put_config b.hcl '# reverted'
	check 'reverting the file is enough' lacks CON537
done
check 'disabled ACLs are reloaded' reload_with 'acl { enabled = false }'
ask
expect 'health knows that ACLs are still enabled' 0 'acl.enabled true -> false'
check 'the policy deny is reloaded' reload_with 'acl { default_policy = "deny" }'
ask
expect 'health knows that the policy is still allow' 0 'acl.default_policy [^ ]+allow[^ ]+ -> [^ ]+deny'
check 'the printed command works' follow CON537 --yes
check 'the finding is gone' lacks CON537
check 'the policy allow is reloaded' reload_with 'acl { default_policy = "allow" }'
ask
expect 'health knows that the policy is still deny' 0 'acl.default_policy [^ ]+deny[^ ]+ -> [^ ]+allow'
unset CONSUL_HTTP_TOKEN
remove_foreign >/dev/null

# This stand-in copies its extraConfig as HashiCorp's chart does. It also has a relative data directory.
names_source() { ask; grep 'retention_time is set by extra-from-values.json' <<<"$out" && grep 'kubectl edit configmap/settings' <<<"$out"; }
new_namespace config-copied
kube create configmap settings --from-literal 'extra-from-values.json={"data_dir": "data", "telemetry": {"prometheus_retention_time": "1d"}}' \
	--from-literal a.hcl= >/dev/null
check 'a server has an invalid extraConfig' apply_bare '.set.spec.replicas = 1 |
	pod.volumes = [{name: "settings", configMap: {name: "settings"}}, {name: "copy", emptyDir: {}}] |
	container.volumeMounts += [{name: "settings", mountPath: "/consul/tmp/extra-config"}, {name: "copy", mountPath: "/consul/extra-config"},
	{name: "settings", mountPath: "/consul/config/a.hcl", subPath: "a.hcl"}] |
	container.command = ["sh", "-ec", "cd /consul\ncp /consul/tmp/extra-config/extra-from-values.json /consul/extra-config/extra-from-values.json\n" +
	"exec consul agent -server -bootstrap -client=0.0.0.0 -config-dir=/consul/extra-config -config-dir=/consul/config"] | container.args = []'
check 'health names the ConfigMap behind the copy' until_true 180 names_source
put_config extra-from-values.json '{"data_dir": "data"}'
kube annotate pod consul-0 test/sync=now >/dev/null
plugin health -n "$namespace" --wait --timeout 6m
expect 'editing that ConfigMap repairs the server' 0 HEALTHY
put_config a.hcl 'data_dir = "data"'
check 'a relative data directory is not reported as empty' lacks CON537
remove_foreign >/dev/null

new_namespace config-ours
must_deploy --replicas 1
put_config server.json "$(kube get configmap consul-server -o json | jq '.data["server.json"] | fromjson | .session_ttl_min = "12s"')" consul-server
ask
expect "health reports only the manual edit of deploy's ConfigMap" 0 'loaded: session_ttl_min [^ ]+ -> [^ ]+12s[^ ]+$'
check 'the printed command works' follow CON537 --yes
check 'the finding is gone' lacks CON537
