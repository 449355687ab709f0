#!/usr/bin/env bash
# Clusters of format 4, which commit 584a66e creates: the clients' Secrets, and backups in a remote.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/e2e/support/formats/lib.sh
source "$(dirname "$0")/../support/formats/lib.sh"

the_rest_is_long 'clusters of format 4'
use_release 584a66e || exit 0
size=1

# Without rclone this ends the file, so it is the last case.
its_remote() {
	local form="the remote of release $release" first
	# shellcheck source=tests/e2e/support/backup/lib.sh
	source tests/e2e/support/backup/lib.sh
	new_namespace remote
	check "release $release deploys" release_deploys --acls --yes
	read_token
	check "$form: keys are written" write_keys
	write_secret right
	check "$form is scheduled" "$released" snapshot schedule -n "$namespace" --to "$remote" --remote-secret backup --keep 2 \
		--schedule '0 0 1 1 *' --rclone-image "$rclone_image"
	check "$form gets a snapshot" job_completes first
	first=$(in_bucket | grep -v notes.txt)

	plugin snapshot fetch -n "$namespace" --from "$remote" --remote-secret backup "$scratch/remote.snap"
	check "$form: that file is fetched" cmp "$scratch/remote.snap" <(bucket cat "$remote/$first")
	check "$form: the keys are deleted" consul_in consul-0 kv delete -recurse released/
	plugin snapshot restore -n "$namespace" "$scratch/remote.snap" --yes
	check "$form: its snapshot restores them" until_true 120 has_keys consul-0

	plugin snapshot schedule -n "$namespace"
	expect "$form: the schedule is renewed" 0
	check "$form gets another snapshot" job_completes second
	plugin snapshot list -n "$namespace" -o json
	check "$form: both are verified, and of one series" \
		jq -en 'input | .items | length == 2 and all(.verified) and (map(.series) | unique | length == 1)' <<<"$out"
	check "$form gets a third" job_completes third
	check "$form: the oldest has gone" lacks "^$first$" in_bucket
	check "$form: two stay, and the other file" test "$(in_bucket | grep -vcF .undo.snap)" = 3
}

in_app() { in_pod app consul "$@"; }
start_app() { # FILE: with the part of a pod, which runs on the agent's node
	kube run app --image "$E2E_IMAGE" --overrides "{\"spec\": {\"nodeName\": \"$(node_of consul-0)\"}}" \
		--dry-run=client -o yaml --command -- dumb-init sleep 7200 |
		kubectl patch --local -f - -o yaml -p "spec:"$'\n'"$(sed 's/^/  /' "$1")" | kube create -f - &&
		kube wait --for=condition=Ready pod/app --timeout=5m
}
clients_work() {
	in_app services register -name web && grep -x web <(in_pod consul-0 consul catalog services) &&
		token=$(secret_of "$namespace-consul-prometheus" token) consul_in consul-0 info &&
		grep 'alive .*client' <(consul_in consul-0 members)
}
is_revoked() { fails_with 'ACL not found' in_app acl token read -self; }

# Each prints to $scratch/KIND.
connect_clients() { # PROGRAM
	"$1" client app web -n "$namespace" >"$scratch/app" && "$1" client prometheus -n "$namespace" >"$scratch/prometheus" &&
		"$1" client dns -n "$namespace" >"$scratch/dns"
}

release_creates clients --acls --datacenter north --set-config 'log_level = "debug"' --mesh --metrics --values "$scratch/values.yaml"
release_schedules
check "$form: agents run" apply_agents "$released"
check "$form: the clients get their Secrets" connect_clients "$released"
check "$form: an application runs" start_app "$scratch/app"
check "$form: the clients work" until_true 120 clients_work
remember
stays_unchanged

check "$form: the clients are connected again" connect_clients "$KUBECTL_CONSUL"
check "$form: no server has restarted for the clients" no_restart
is_adopted
is_upgraded
check "$form: the clients still work" until_true 120 clients_work
plugin client app web -n "$namespace" --remove
expect "$form: the application is removed" 0 'secret/consul-app-web deleted'
check "$form: its token is revoked" until_true 120 is_revoked
drop_namespace

its_remote
