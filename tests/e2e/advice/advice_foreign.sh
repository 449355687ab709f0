#!/usr/bin/env bash
# Advice for servers that neither deploy nor Helm manages.
# shellcheck source=tests/e2e/support/advice/lib.sh
source "$(dirname "$0")/../support/advice/lib.sh"

patch_budget() { kube patch poddisruptionbudget consul -p "spec: {maxUnavailable: $1}"; } # NUMBER

# A server outside the StatefulSet becomes a voter, and then fails.
add_dead_voter() {
	eventually consul_in consul-0 operator autopilot set-config -cleanup-dead-servers=false &&
		kube run stranger --image "$E2E_IMAGE" --restart Never -- agent -server -retry-join=consul '-hcl=disable_update_check = true' &&
		eventually eval '[[ $(voters consul-0) == *stranger ]]' && fail_agent stranger
}

copy_node_id() {
	in_pod consul-2 sh -c 'cd /consul/data && printf %s "$0" >node-id && rm -r raft serf' "$(node_id consul-0)" && delete_pods consul-2
}

setup() {
	given apply_foreign '.set.spec += {podManagementPolicy: "OrderedReady", persistentVolumeClaimRetentionPolicy: {whenDeleted: "Delete"}}'
	check 'CON102: the PVCs are protected, and all pods are created' \
		eval 'eventually reports CON102 Retain && follow && finding_cures CON102 "kubectl replace"'

	given kube delete poddisruptionbudget consul
	check 'CON504: a budget is created' finding_cures CON504 create
	given patch_budget 0
	check 'CON505: the budget allows an eviction' finding_cures CON505 patch
	given patch_budget 2
	check 'CON506: the budget allows only one eviction' finding_cures CON506 patch
	given kube create poddisruptionbudget second --selector app=consul --max-unavailable 1
	check 'CON521: the second budget is deleted' finding_cures CON521 delete
	given patch_set 'spec: {updateStrategy: {rollingUpdate: {partition: 2}}}'
	check 'CON523: the patch removes the partition' finding_cures CON523 patch

	given add_dead_voter
	check 'reap advises naming the failed server' eventually hints 'consul reap stranger' reap --dry-run
	check 'the hint removes a dead voter' eval 'hint_unblocks "consul reap stranger" restart --dry-run && exactly 3'

	given copy_node_id
	check 'CON311: the server gets its own node ID' eval 'eventually reports CON311 node-id && follow && eventually reports CON406 reap'
	check "CON406: the server's former peer is removed" eval 'finding_cures CON406 reap && is_healthy_without CON311 && exactly 3'
}

# ---------------------------------------------------------------------------------------------------- joining

join_by_page() { # CODE POD…
	local pod
	for pod in "${@:2}"; do follow_page "$1" 'consul join' "POD=$pod" 'join.*=join ADDRESS' "ADDRESS=$(address_of consul-0)" || return; done
	eventually is_healthy_without "$1"
}

has_join_command() { page_advises "$1" 'consul join' && grep -E -- '-- join( ADDRESS)? *$' <<<"$advice"; } # CODE

# The manual recovery, with one server that has data.
recover_by_page() {
	follow_page CON401 'tar cf' && page_advises CON401 node-id && echo "[$(bash -c "$advice")]" >"$scratch/peers.json" &&
		follow_page CON401 'peers.json|kill' && has_key
}

joining() {
	given apply_bare . -bootstrap-expect=3 -retry-join="missing.$namespace.svc.cluster.local."
	check 'the servers cannot resolve the name' eventually reports CON315 ''
	check 'recover finds no data' eval 'eventually on_all has_no_leader && eventually hints "consul snapshot restore" recover'
	local restore=$advice
	check 'the pages of CON303 and CON402 have the same command' eval 'has_join_command CON303 && has_join_command CON402'
	check 'CON315: the servers join by address' join_by_page CON315 consul-1 consul-2

	given write_key
	given succeeds snapshot save "$scratch/FILE"
	given succeeds exec kv delete kept
	advice=$restore
	check 'the hint restores the data' eval 'follow && has_key'

	given eventually same_log consul-0 consul-1
	given kube scale statefulset consul --replicas 1
	given kube delete pvc data-consul-1 data-consul-2
	given eventually reports CON401 ''
	check 'CON401: the manual recovery restores the quorum' recover_by_page
}

# Only one follower gets the leave message, so the other follower cannot refute it.
list_as_leaving() {
	local followers
	mapfile -t followers < <(consul_in consul-0 operator raft list-peers | awk '$4 == "follower" { print $1 }')
	[ ${#followers[@]} = 2 ] && drop_between_servers udp 8301 &&
		consul_in "${followers[0]}" force-leave "${followers[1]}" && remove_rules
}

stale_leave() {
	given apply_foreign .
	given eventually succeeds health
	at_exit remove_rules
	given eventually list_as_leaving
	check 'CON304: scale corrects a member list' finding_cures CON304 'consul scale'
}

# --------------------------------------------------------------------------------------------------- templates

set_image() { kube set image statefulset/consul "consul=$1"; } # IMAGE

# With OrderedReady, Kubernetes does not replace the broken pod after the template was corrected.
break_and_correct() {
	set_image localhost/consul && eventually pod_is consul-2 '.status.containerStatuses[0].state.waiting.reason | test("Pull")' &&
		set_image "$E2E_IMAGE"
}

templates() {
	# The servers cannot start one at a time, so a StatefulSet with OrderedReady adopts their pods.
	given apply_foreign .
	given eventually is_settled consul
	given kube delete statefulset consul --cascade=orphan
	given apply_foreign '.set.spec.podManagementPolicy = "OrderedReady"'
	given eventually is_settled consul
	given break_and_correct
	check 'the hint continues a stuck rolling update' hint_unblocks 'delete pod consul-2' restart --dry-run

	# The old image can become ready before it crashes. The partition protects the other servers.
	given patch_set 'spec: {updateStrategy: {rollingUpdate: {partition: 2}}}'
	given set_image "$(tests/lab/lab consul old)"
	check "CON112: the server returns to the other servers' image" finding_cures CON112 'set image'
}

single() {
	given apply_one ''
	given write_key
	given set_image "$(tests/lab/lab consul old)"
	check 'CON112: the only server returns to its image' eval 'finding_cures CON112 "rollout undo" && has_key'

	given kube scale statefulset consul --replicas 2
	given eventually has_leader consul-1
	check 'the hint removes a server that has its own cluster' eval 'follow_hint scale restart --dry-run && eventually succeeds health'

	given kube set resources statefulset/consul --limits memory=200Mi
	given kube rollout status statefulset/consul --timeout 5m
	given use_memory consul-0
	check 'CON132: the memory limit is raised' eval 'finding_cures CON132 "set resources" --deep && kube rollout status statefulset/consul --timeout 5m &&
		use_memory consul-0 && eventually is_healthy_without CON132 --deep'
}

# The limit applies from the next reload.
write_limit() { in_pod consul-0 sh -c "echo 'limits { http_max_conns_per_client = $1 }' >/consul/config/limit.hcl"; } # NUMBER

leftovers() {
	given apply_one ''
	given patch_set 'spec: {updateStrategy: {type: OnDelete, rollingUpdate: null}}'
	given write_key
	given eval 'write_limit 20 && consul_in consul-0 reload && hold_connections && write_limit 200'
	check 'CON212: a reload raises the limit' page_cures CON212 HUP

	given kube set env statefulset/consul 'CONSUL_LOCAL_CONFIG={"wrong": true}'
	given delete_pods consul-0
	given eventually reports CON107 ''
	given kube set env statefulset/consul 'CONSUL_LOCAL_CONFIG={}'
	check 'CON107: a new pod gets the corrected template' eval 'finding_cures CON107 "^kubectl delete pod" && has_key'
}

# ----------------------------------------------------------------------------------------------------- storage

# The volume is a tmpfs, and the test enlarges it as a storage driver would.
expand_volume() { # REQUEST SIZE
	[ "$(kube get pvc data-consul-0 -o 'jsonpath={.spec.resources.requests.storage}')" = "$1" ] &&
		on_node consul-0 mount -o "remount,size=$2" "$(directory_of consul-0)"
}

is_full() {
	in_pod consul-0 sh -c 'cat /dev/zero >/consul/data/filler; head -c 400000 /dev/urandom | timeout 20 consul kv put big -'
	reports CON130 'patch pvc' --deep
}

storage() {
	given apply_one 'del(.set.spec.volumeClaimTemplates, container.volumeMounts) | container.args[2] = "-data-dir=/tmp/data"'
	given write_key
	given eventually reports CON114 'snapshot save'
	given follow
	given remove_foreign
	given add_expanding_class
	given apply_one ".set.spec.volumeClaimTemplates[0].spec.storageClassName = \"$namespace\""
	check 'CON114: the snapshot moves the data to a volume' \
		eval 'follow_page CON114 restore FILE=consul.snap && has_key && is_healthy_without CON114'

	given on_node consul-0 mount -t tmpfs -o size=20m,mode=777 tmpfs "$(directory_of consul-0)"
	at_exit "lab_node $(node_of consul-0) exec umount -l $(directory_of consul-0)"
	given delete_pods consul-0
	given write_key
	given succeeds recover --accept-data-loss --yes # the tmpfs was empty
	check 'CON130: the PVC is expanded' \
		eval 'eventually is_full && follow && expand_volume 2Gi 200m && write_key && eventually is_healthy_without CON130 --deep'
}

is_sealed() {
	in_pod consul-0 sh -c 'head -c 500000 /dev/urandom >/tmp/value && for i in $(seq 60); do timeout 10 consul kv put big @/tmp/value || break; done'
	log_has consul-2 'segment is sealed'
}

# The image is Consul 1.14 with a write-ahead log, as in wal.sh.
without_claims() {
	local E2E_IMAGE id
	E2E_IMAGE=$(tests/lab/lab image wal) || exit 1
	given apply_foreign "$http_probe"' | del(.set.spec.volumeClaimTemplates) |
		pod.volumes = [{name: "data", emptyDir: {medium: "Memory", sizeLimit: "200Mi"}}]'
	given write_key
	id=$(node_id consul-2)
	check 'replace: the hint gives a server without a PVC new data' \
		eval 'follow_hint "consul restart" replace consul-2 && is_another consul-2 "$id" && eventually exactly 3'

	given in_pod consul-2 sh -c 'head -c 100000000 /dev/zero >/consul/data/filler'
	given until_true 900 is_sealed
	given in_pod consul-2 rm /consul/data/filler
	check 'CON138: the server stores data after its process has restarted' \
		eval 'page_cures CON138 kill POD=consul-2 && eventually same_log consul-0 consul-2'
}

# -------------------------------------------------------------------------------------------------- Deployment

first_pod() { kube get pods --sort-by .metadata.creationTimestamp -o 'jsonpath={.items[0].metadata.name}'; }

deployment() {
	given apply_foreign "$http_probe"' | .set.kind = "Deployment" | .set.spec |= {replicas, selector, template} |
		pod.volumes = [{name: "data", emptyDir: {}}]' '-hcl=autopilot { cleanup_dead_servers = false }'
	given write_key
	given delete_pods "$(first_pod)"
	check 'CON305: the former server of a Deployment is removed' finding_cures CON305 force-leave
}

# -------------------------------------------------------------------------------------------------------- ACLs

# Sets the token that the plugin uses.
bootstrap_by_page() {
	local commands index
	page_advises CON204 'kubectl exec' && mapfile -t commands <<<"$advice" || return
	index=$(bash -c "${commands[0]}" 2>&1 | grep -oP 'reset index: \K\d+')
	bash -c "${commands[1]/echo N/echo $index}" && CONSUL_HTTP_TOKEN=$(bash -c "${commands[2]}" | awk '/^SecretID/ { print $2 }')
}

datacenters() {
	local -x CONSUL_HTTP_TOKEN=''
	local primary=$namespace acls='-hcl=primary_datacenter = "dc1" connect { enabled = false } acl { enabled = true default_policy = "deny" '
	given apply_one '' "$acls }"
	given eventually consul_in consul-0 acl bootstrap
	check 'CON204: the manual reset issues a management token' \
		eval 'eventually reports CON204 "" && bootstrap_by_page && eventually is_healthy_without CON204'
	check 'CON136: the agent gets a token' page_cures CON136 set-agent-token "token agent=token agent $CONSUL_HTTP_TOKEN"

	new_namespace advice-secondary
	given apply_one '' -datacenter=dc2 "-retry-join-wan=consul.$primary.svc" \
		"$acls tokens { agent = \"$CONSUL_HTTP_TOKEN\" replication = \"$(</proc/sys/kernel/random/uuid)\" } }"
	check 'CON321: replication gets a valid token' page_cures CON321 replication "TOKEN=$CONSUL_HTTP_TOKEN"
	drop_namespace
	namespace=$primary
	check 'CON320: the datacenter is forgotten' page_cures CON320 force-leave NODE=consul-0 DATACENTER=dc2
}

[ $# -gt 0 ] || set -- setup+stale_leave+templates joining single+leftovers storage without_claims deployment datacenters
run_parts "$@"
