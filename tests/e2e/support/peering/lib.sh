# shellcheck shell=bash disable=SC2154,SC2034
# Two clusters for the tests of peering, after lib.sh. The sites are named east and west. Each has a context and a datacenter
# of that name, and its namespace is in $east or $west.
#
# Both run on the one lab, so this is a stand-in for two Kubernetes clusters: the context west spells the API server's URL
# differently, which makes the plugin choose an address for another Kubernetes cluster. The pods could still reach each other.

the_rest_is_long 'two peered clusters'
[ -z "${E2E_KUBECONFIG:-}" ] || { echo "# skipped: only the lab's nodes are known to reach each other's node ports" && exit 0; }

kubectl config view --raw --minify --flatten -o json | jq '
	.contexts[0].context as $own | .clusters[0] as $lab |
	.clusters += [$lab | .name = "west" | .cluster.server |= sub(":(?<port>[0-9]+)/?$"; ":0\(.port)")] |
	.contexts = [{name: "east", context: $own}, {name: "west", context: ($own | .cluster = "west")}] |
	.["current-context"] = "east"' >"$scratch/kubeconfig" || exit 1
# The namespaces are deleted after $scratch.
at_exit "export KUBECONFIG=$(printf %q "$KUBECONFIG")"
export KUBECONFIG=$scratch/kubeconfig

new_namespace east
east=$namespace
new_namespace west
west=$namespace

other_site() { if [ "$1" = east ]; then echo west; else echo east; fi; }

# Makes the functions of lib.sh work on this site.
at() { namespace=${!1} && read_token; } # SITE

plugin_at() { plugin "${@:2}" --context "$1" -n "${!1}"; } # SITE ARGUMENT…

peer_from() { # SITE [OPTION…]
	local other
	other=$(other_site "$1")
	plugin_at "$1" client peer --to-context "$other" --to-namespace "${!other}" "${@:2}"
}

deploy_site() { namespace=${!1} && must_deploy_plain --datacenter "$1" "${@:2}"; } # SITE [OPTION…]

# Runs the first printed command that starts with these words.
follow_printed() { # WORDS [OPTION…]
	local command
	command=$(grep -oE -m 1 "(kubectl[- ])$1 .*" <<<"$out"$'\n'"$err") || return
	echo "$command"
	eval "$(sed -E "s|^kubectl[- ]consul|\"\$KUBECTL_CONSUL\"|" <<<"$command") ${*:2}"
}

# Sends a request to a server of the site, with the management token.
site_api() { # SITE METHOD PATH [OPTION of curl…]
	local namespace token address
	at "$1"
	address=$(fetch pods | jq -er 'first(.items[] | select(.metadata.name | test("^consul-[0-9]+$")) |
		select(.metadata.deletionTimestamp == null and .status.containerStatuses[0].ready) | .status.podIP)') || return
	curl -fsSk --noproxy '*' -m 60 -H @<(echo "X-Consul-Token: $token") -X "$2" "https://$address:8501/v1/$3" "${@:4}"
}

# Registers an instance on an external node, so that it does not depend on any pod.
set_service() { # SITE NAME passing|warning|critical
	site_api "$1" PUT catalog/register -d "$(jq -n --arg name "$2" --arg status "$3" '{Node: "machine", Address: "192.0.2.7",
		Service: {Service: $name, Port: 80}, Check: {CheckID: $name, Name: $name, ServiceID: $name, Status: $status}}')"
}

imports() { # SITE NAME STATUS: the site finds the other site's service in this state
	site_api "$1" GET "health/service/$2?peer=$(other_site "$1")" | jq -e --arg status "$3" '[.[].Checks[].Status] == [$status]'
}

health_arrives() { # SITE NAME: two changes of the site's service reach the other site
	local status
	for status in critical passing; do
		until_true 120 set_service "$1" "$2" "$status" && until_true 300 imports "$(other_site "$1")" "$2" "$status" || return
	done
}

# Deploys both sites with the mesh, and exports east's service web to west. East accepts the connection at a node port.
must_peer_sites() { # [OPTION of deploy…]
	deploy_site east --mesh "$@"
	deploy_site west --mesh "$@"
	must_run until_true 120 set_service east web passing
	peer_from east --export web
	must_run follow_printed expose
	peer_from east --export web
	[ "$code" = 0 ] || { show_last && exit 1; }
}
