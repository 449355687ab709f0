#!/usr/bin/env bash
# Advice for the needs of the image's entry point, for a refusal to start, and for the settings that Consul applies only once.
# shellcheck source=tests/e2e/support/advice/lib.sh
source "$(dirname "$0")/../support/advice/lib.sh"

# The pod neither runs as root nor has a writable root file system, and the entry point needs both.
entry_point() {
	given apply_bare "$http_probe"' | .set.spec.replicas = 1 | container.securityContext.readOnlyRootFilesystem = true |
		container.env[1] = {name: "CONSUL_LOCAL_CONFIG", value: "{}"}' -bootstrap-expect=1
	check 'CON107: the entry point gets a directory for its configuration' \
		eval 'eventually reports CON107 emptyDir && follow && eventually reports CON107 CONSUL_DISABLE_PERM_MGMT'
	check 'CON107: the entry point keeps the user' advice_cures CON107
}

# A stand-in for Consul 1.15 and later, which log the refusal for a minute before they exit. It exits only when the file is gone.
refusal() {
	given apply_one 'container.command = ["sh", "-c", "while [ -e /consul/data/server_metadata.json ]; do echo \"$REFUSAL\"; " +
			"sleep 5 & wait; [ -e /consul/data/server_metadata.json ] || exit; done; exec consul agent -server -bootstrap-expect=1 -client=0.0.0.0 -data-dir=/consul/data"] |
		del(container.args) | container.env += [{name: "REFUSAL", value:
			"[ERROR] agent: startup error: error=\"refusing to rejoin cluster because of server_rejoin_age_max\""}]'
	given write_key
	given in_pod consul-0 touch /consul/data/server_metadata.json
	given replace_pods
	check 'CON121: the refusal counts while the container runs' eventually reports CON121 recover
	check 'CON121: the commands of recover start the server' \
		eval 'ours recover; show_last; advice=$(sed -n "/^# consul-0/,\$p" <<<"$out") && advice_cures CON121 && has_key'
}

settings() { # PROTOCOL TRAILING_LOGS LEAF_TTL KEY TOKEN
	cat <<-END
		encrypt = "$4"
		acl { enabled = true, default_policy = "deny", tokens { initial_management = "$5", agent = "$5" } }
		autopilot { max_trailing_logs = $2 }
		connect { enabled = true, ca_config { leaf_cert_ttl = "$3" } }
		config_entries {
		  bootstrap = [
		    { kind = "proxy-defaults", name = "global", config { protocol = "$1" } },
		    { kind = "service-resolver", name = "web", connect_timeout = "90s", subsets { v1 { only_passing = true } } },
		    { kind = "service-intentions", name = "web", sources = [{ name = "*", action = "deny" }, { name = "shop", action = "allow" }] },
		  ]
		}
	END
}

configure() { # PROTOCOL TRAILING_LOGS LEAF_TTL KEY TOKEN
	export CONSUL_HTTP_TOKEN=$5
	settings "$@" | kube create configmap settings --from-file server.hcl=/dev/stdin --dry-run=client -o json | kube apply -f - &&
		apply_one 'pod.volumes = [{name: "settings", configMap: {name: "settings"}}] |
			container.volumeMounts += [{name: "settings", mountPath: "/consul/config"}]' "-node-meta=settings:$((++generation))" &&
		kube rollout status statefulset/consul --timeout 8m && write_key
}

differences() { # Prints the cures of the findings.
	ours health --deep -o json && [ "$code" = 0 ] && jq -r '[.findings[] | select(.code == "CON560").cureTopic] | sort | join(" ")' <<<"$out"
}

differs_in() { local found && found=$(differences) && echo "found: $found" && [ "$found" = "$*" ]; } # CURE…
has_cured() { local found && found=$(differences) && echo "found: $found" && [[ $found != *"$1"* ]]; } # CURE

update_entry() {
	follow_page update-config-entry 'config read' KIND=proxy-defaults ENTRY=global &&
		jq '.Config.protocol = "http"' "$scratch/entry.json" >"$scratch/edited.json" &&
		follow_page update-config-entry 'config write' "INDEX=$(jq .ModifyIndex "$scratch/entry.json")" && has_cured update-config-entry
}

root_of_mesh() { succeeds exec -- connect ca get-config >/dev/null && in_pod consul-0 wget -qO- http://127.0.0.1:8500/v1/connect/ca/roots | jq -er .ActiveRootID; }

update_ca() {
	local root
	root=$(root_of_mesh) && follow_page update-mesh-ca get-config &&
		jq '.Config.LeafCertTTL = "24h"' "$scratch/ca.json" >"$scratch/edited.json" &&
		follow_page update-mesh-ca set-config && has_cured update-mesh-ca && [ "$(root_of_mesh)" = "$root" ]
}

retire_token() {
	ours health --deep -o wide && follow_page retire-initial-token delete \
		"ACCESSOR=$(tr -s ' \n' ' ' <<<"$out" | grep -oP 'accessor ID is \K[0-9a-f-]{36}')" && has_cured retire-initial-token
}

hides() { ours health --deep -o json && [[ $out == *CON560* ]] && ! grep -F "${@/#/-e}" <<<"$out"; } # SECRET…

applied_once() {
	local generation=0 keys=("$(openssl rand -base64 32)" "$(openssl rand -base64 32)") tokens
	tokens=("$(</proc/sys/kernel/random/uuid)" "$(</proc/sys/kernel/random/uuid)")
	given configure tcp 300 48h "${keys[0]}" "${tokens[0]}"
	check 'CON560: a new cluster has no difference' eventually eval 'differs_in && ours health --deep -o wide && [[ $out != *"config entry"* ]]'

	given configure http 400 24h "${keys[1]}" "${tokens[1]}"
	check 'CON560: each changed setting is reported' \
		eventually differs_in retire-initial-token update-autopilot update-config-entry update-gossip-setting update-mesh-ca
	check 'CON560: no secret is printed' hides "${keys[@]}" "${tokens[@]}"
	check "CON560: the finding's command prints the entry" eval 'reports CON560 "config read" --deep && follow | grep tcp'
	check 'CON560: the config entry is updated' update_entry
	check 'CON560: autopilot is updated' \
		eval 'follow_page update-autopilot set-config SETTING=max-trailing-logs VALUE=400 && has_cured update-autopilot'
	check 'CON560: the mesh CA is updated, and keeps its root' update_ca
	check 'CON560: the earlier token is deleted' retire_token
	check 'CON560: the page prints the gossip key in use' eval 'follow_page update-gossip-setting keyring | grep -F "${keys[0]}"'

	given configure http 400 24h "${keys[0]}" "${tokens[1]}"
	given succeeds exec -- config delete -kind service-resolver -name web
	check 'CON560: a deleted entry is reported' eventually differs_in configured-but-absent
	check 'CON560: a restart creates the entry' eval 'follow_page configured-but-absent restart && eventually differs_in'
	unset CONSUL_HTTP_TOKEN
}

[ $# -gt 0 ] || set -- entry_point refusal applied_once
run_parts "$@"
