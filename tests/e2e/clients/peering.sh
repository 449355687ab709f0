#!/usr/bin/env bash
# `client peer` between two default clusters in two contexts: what is missing, both directions, repairs and the removal.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/e2e/support/peering/lib.sh
source "$(dirname "$0")/../support/peering/lib.sh"
src/packaging/deps packages python3-pyte python3-rich || exit 1

peerings_are() { site_api "$1" GET peerings | jq -e "$2"; } # SITE CONDITION
has_no_peering() { peerings_are east '. == []' && peerings_are west '. == []'; }
ids() { site_api east GET peerings | jq -ec 'map([.ID, .ModifyIndex])' && site_api west GET peerings | jq -ec 'map([.ID, .ModifyIndex])'; }
exports_of() { site_api "$1" GET config/exported-services/default | jq -c '[.Services[]? | [.Name, .Consumers[].Peer]]'; }

deploy_site east --mesh
deploy_site west
must_run until_true 120 set_service east web passing
must_run until_true 120 set_service west db passing

# ------------------------------------------------------------------------------------------------ what is missing
peer_from east --export web
expect 'a site without the mesh is refused' 4 "disabled in west/$west"
must_run follow_printed 'consul deploy' --yes --timeout 15m
peer_from east --export web
expect 'the printed command enables the mesh' 4 'no lasting address'
check 'the printed command creates a Service' follow_printed expose
at east
check 'it exposes only the gRPC port' jq -e '[.spec.ports[].port] == [8503]' <(fetch services/consul-peering)
node_port=$(fetch services/consul-peering | jq '.spec.ports[0].nodePort')
check 'the refusals have changed nothing' has_no_peering

# ---------------------------------------------------------------------------------------------------- one command
must_run site_api east PUT config -d '{"Kind": "exported-services", "Name": "default",
	"Services": [{"Name": "web", "Consumers": [{"Peer": "north"}]}]}'
# Compares the output with the manual, in which both clusters have the namespace consul.
screen() { # PAGE COMMAND
	mkdir -p "$scratch/bin" && ln -sf "$KUBECTL_CONSUL" "$scratch/bin/kubectl-consul"
	PATH=$scratch/bin:$PATH NAMESPACES="consul=$east consul=$west" SCREEN_DIRECTORY=$scratch \
		UNSHOWN_OPTIONS="--to-namespace $west" \
		tests/tools/python tests/e2e/support/screens/screen.py "src/manual/$1.md" 0 "$2"
}
check 'one command peers the sites through the node port' \
	screen peering 'client peer -n consul --to-context west --export web'
check 'the token has the node port' peerings_are west ".[0].Meta[\"kubectl-consul-address\"] | endswith(\":$node_port\")"

before=$(ids)
peer_from east --export web
expect 'a repetition has nothing to change' 0 'Nothing to change' 'found 1 instance of web'
check 'the printed command allows DNS queries' follow_printed 'consul client dns'
at west
resolves() { in_pod consul-0 nslookup -type=a web.service.east.peer.consul "$(pod_field consul-0 .status.podIP):8600" | grep -F 192.0.2.7; }
check 'the printed DNS name resolves' until_true 120 resolves
plugin_at west client app shop
application_finds_web() {
	curl -fsSk --noproxy '*' -m 60 -H @<(echo "X-Consul-Token: $(secret_of consul-app-shop CONSUL_HTTP_TOKEN)") \
		"https://$(pod_field consul-0 .status.podIP):8501/v1/health/service/web?peer=east" | jq -e 'length == 1'
}
check 'the token of an application finds the service' until_true 60 application_finds_web
check 'a change of health arrives' health_arrives east web

peer_from west --export db
expect 'the other side exports through the same peering' 0 'found 1 instance of db' 'found 1 instance of web'
check 'neither run has written the peering' test "$before" = "$(ids)"
plugin_at west client list
expect 'client list shows the peer' 0 '^east +east +active +web +db'

# -------------------------------------------------------------------------------------------------------- repairs
repairs() { # NAME SITE [OPTION…]
	peer_from "${@:2}"
	expect "$1" 0 'The peering is active' 'found 1 instance of web' 'found 1 instance of db'
	check "$1: a change of health arrives" health_arrives east web
}
lose_peering() { # SITE
	site_api "$1" DELETE "peering/$(other_site "$1")" && until_true 120 peerings_are "$1" '. == []' &&
		until_true 120 peerings_are "$(other_site "$1")" '.[0].State == "TERMINATED"'
}
must_run lose_peering east
repairs 'the accepting side gets its peering back' west
must_run lose_peering west
repairs 'the dialing side gets its peering back' east

# Nothing listens on port 1 of the server's pod.
peer_from east --address "$(namespace=$east pod_field consul-0 .status.podIP):1" --yes
expect 'an address that does not work is reported' 1 'did not establish the peering' 'check that firewalls'
check 'the open connection has survived' health_arrives east web
repairs 'the plain command returns to the earlier address' east

# --------------------------------------------------------------------------------------------------------- removal
peer_from west --remove
expect 'the removal needs a confirmation' 1 'no longer find the services' '--yes'
peer_from west --remove --yes
expect 'the peering is removed' 0 'removed on both sides'
check 'neither side has a peering' has_no_peering
check 'only the export to the third peer is left' test "$(exports_of east)$(exports_of west)" = '[["web","north"]][]'

# --------------------------------------------------------------------- a peering by hand, in one Kubernetes cluster
by_hand() {
	site_api east POST peering/token -d '{"PeerName": "west"}' | jq '{PeerName: "east", PeeringToken}' |
		site_api west POST peering/establish -d @- && until_true 120 peerings_are east '.[0].State == "ACTIVE"'
}
must_run site_api east POST peering/token -d '{"PeerName": "west"}' -o /dev/null
peer_from east
expect 'a peering that may be meant for a third cluster is refused' 4 'nothing proves that it belongs to'
must_run follow_printed 'consul exec'
check 'the printed command deletes that peering' until_true 120 has_no_peering

must_run by_hand
plugin client peer -n "$east" --to-namespace "$west" --export web --yes
expect "a peering with pod addresses gets the Service's name" 0 'test the connection' "at consul-client.$east.svc:8503" \
	'found 1 instance of web'
check 'a change of health arrives through the Service' health_arrives east web

peer_from east --address "later.$east.svc:8503" --yes
expect 'a name that does not exist yet fails' 1 'to continue: '
must_run kubectl -n "$east" expose service consul-peering --name later
check 'the printed command continues the run' follow_printed 'consul client peer'
check 'the accepting side records the new address' peerings_are east '.[0].Meta["kubectl-consul-address"] | startswith("later.")'
