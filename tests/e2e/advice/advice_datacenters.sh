#!/usr/bin/env bash
# Follows the advice about other datacenters that were connected by hand: a peering with pod addresses, and a WAN federation.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/e2e/support/peering/lib.sh
source "$(dirname "$0")/../support/peering/lib.sh"

peerings_are() { site_api "$1" GET peerings | jq -e "$2"; } # SITE CONDITION
peer_by_hand() {
	site_api east POST peering/token -d '{"PeerName": "west"}' | jq '{PeerName: "east", PeeringToken}' |
		site_api west POST peering/establish -d @- && until_true 120 peerings_are east '.[0].State == "ACTIVE"'
}
reports() { plugin_at "$1" health -o wide && [[ $out == *"$2"* ]]; } # SITE TEXT
has_no_finding() { reports "$1" 'datacenters ' && [[ $out != *CON32[789]* ]]; } # SITE

deploy_site east --mesh --replicas 1
deploy_site west --mesh --replicas 1
must_run until_true 120 set_service east web passing
must_run site_api east PUT config -d '{"Kind": "exported-services", "Name": "default",
	"Services": [{"Name": "web", "Consumers": [{"Peer": "west"}]}]}'

# -------------------------------------------------------------------------------------------------- pod addresses
must_run peer_by_hand
check 'the accepting side suspects pod addresses' reports east CON328
check 'the dialing side suspects pod addresses' reports west CON328
plugin client peer -n "$west" --to-context east --to-namespace "$east" --yes
check 'CON328: the peering gets a lasting address' until_true 120 has_no_finding east
check 'the dialing side has no finding either' until_true 120 has_no_finding west
plugin_at east restart --force --yes
check 'the restart of the only server no longer cuts off the peer' health_arrives east web

plugin_at east uninstall --dry-run
expect 'uninstall names the peer' 0 'Peer west will be cut off'
must_run follow_printed 'consul client peer' --yes
check 'the command that uninstall prints ends the peering' until_true 120 peerings_are west '. == []'

must_run site_api east PUT config -d '{"Kind": "exported-services", "Name": "default",
	"Services": [{"Name": "web", "Consumers": [{"Peer": "west"}]}]}'
must_run peer_by_hand
plugin_at east restart --force --yes
expect 'the plan names the peer that it may cut off' 0 'peer west may be cut off'
check 'the accepting side reports the broken peering' until_true 300 reports east CON327
check 'the dialing side reports the broken peering' until_true 300 reports west CON327
expect 'it has the age and the last error' 3 'no heartbeat (for|since) ' 'consul-0 logged .* ago: '
plugin_at east client peer --to-context east --to-namespace "$west" --yes
check 'CON327: a change of health arrives again' health_arrives east web
check 'the finding has cleared on the accepting side' until_true 120 has_no_finding east
check 'the finding has cleared on the dialing side' until_true 120 has_no_finding west

# ------------------------------------------------------------------------------------------------ a deleted peering
end_on_east() { site_api east DELETE peering/west && until_true 120 reports west CON329; }
check 'a deleted peering is reported on the other side' end_on_east
plugin_at west client peer --to-context east --to-namespace "$east" --yes
check 'CON329: the clusters are connected again' health_arrives east web
must_run end_on_east
plugin exec --context west -n "$west" -- peering delete -name east
check 'CON329: the remaining side is deleted' until_true 120 peerings_are west '. == []'

must_run peer_by_hand
plugin_at east deploy --mesh=false --yes
expect 'the mesh stays while a peer dials the cluster' 4 'would cut off peer west'
must_run follow_printed 'consul exec'
must_run until_true 120 peerings_are east '. == []'
plugin_at east deploy --mesh=false --dry-run
expect 'the printed deletion lets deploy disable the mesh' 0 'restart'

must_run site_api west DELETE peering/east
must_run until_true 120 peerings_are west '. == []'
must_run peer_by_hand
plugin_at west uninstall --delete-data --delete-keys --yes
check 'a peer that is gone is reported' until_true 300 reports east CON327
plugin exec --context east -n "$east" -- peering delete -name west
check 'CON327: the peering of a removed cluster is deleted' until_true 120 peerings_are east '. == []'

# -------------------------------------------------------------------------------------------------- WAN federation
new_namespace wan
must_deploy --replicas 1
for part in gossip ca; do
	fetch "secrets/consul-$part" | jq --arg name "second-$part" '{apiVersion, kind, type, data,
		metadata: {name: $name, labels: (.metadata.labels + {"app.kubernetes.io/instance": "second"})}}' >"$scratch/secret"
	must_run kube create -f "$scratch/secret"
done
must_deploy --name second --replicas 1 --datacenter dc2
in_cluster() { "$KUBECTL_CONSUL" exec -n "$namespace" --name "$1" -- "${@:2}" </dev/null; } # NAME ARGUMENT…
join_first() { in_cluster second join -wan "$(pod_field consul-0 .status.podIP)"; }
reads_across() { in_cluster second kv get -datacenter dc1 color; }
must_run in_cluster consul kv put color blue
must_run join_first
must_run until_true 120 reads_across

plugin health -n "$namespace" --name consul
expect 'health names the federated datacenter' 0 '^datacenters +dc2 \(federated\)'
plugin rotate gossip-key -n "$namespace" --name consul
expect 'the shared gossip key is not rotated' 4 'shared with datacenter dc2'
plugin rotate ca -n "$namespace" --name consul
expect 'a script must choose whether rotate ca pauses' 4 'datacenter dc2' 'choose whether to pause'
plugin restart -n "$namespace" --name second --force --yes
expect 'the plan names the datacenter that it may cut off' 0 'datacenter dc1 may be cut off' 'join -wan ADDRESS'
must_run join_first
check 'the only server joins the WAN pool again' until_true 120 reads_across
