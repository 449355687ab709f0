# shellcheck shell=bash
# https://github.com/hashicorp/consul/issues/17594
# Adapted. The mesh's authority is a Vault that does not answer. Raft works, but the leader can sign no certificate.
# shellcheck disable=SC2154,SC2034

cause=CON528
says=(0 'CON528' 'seen .*(CA is uninitialized|Failed to initialize Connect CA)' 'next kubectl consul logs --errors')

make_state() {
	local vault="address = \"http://vault.$namespace.svc:8200\" token = \"none\""
	local paths='root_pki_path = "root" intermediate_pki_path = "intermediate"'
	kube create service clusterip vault --tcp 8200 &&
		apply_foreign . "-hcl=connect { enabled = true ca_provider = \"vault\" ca_config { $vault $paths } }" &&
		until_true 300 all_vote &&
		until_true 300 on_any log_has 'Failed to initialize Connect CA'
}

use_own_authority() {
	in_pod consul-0 sh -c 'echo "{\"Provider\": \"consul\", \"Config\": {}, \"ForceWithoutCrossSigning\": true}" >/tmp/ca.json &&
		consul connect ca set-config -config-file /tmp/ca.json'
}

cure() { until_true 120 use_own_authority; }
