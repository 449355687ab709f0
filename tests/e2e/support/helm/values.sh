# shellcheck shell=bash
# The advice on chart values that is followed both on one server and on three. ../../helm/chart/README.md lists the values.
# shellcheck source=tests/e2e/support/helm/lib.sh
source "$(dirname "$0")/../support/helm/lib.sh"
# shellcheck source=tests/e2e/support/client/machine.sh
source "$(dirname "$0")/../support/client/machine.sh"

the_rest_is_long 'advice on chart values'
[ -z "${E2E_KUBECONFIG:-}" ] || { echo "# skipped: only the lab can connect a machine" && exit 0; }

written=$scratch/vm1
other_image=${E2E_IMAGE/hashicorp/library}

install_with() { # [OPTION…]
	install_release --set "server.image=,global.image=$E2E_IMAGE,ui.enabled=false,shiftGossipAndRPCPorts=true" \
		--set global.tls.enabled=true,global.gossipEncryption.autoGenerate=true "$@"
}
set_text() { helm upgrade m hashicorp/consul -n "$namespace" --reuse-values --set-literal "$1"; } # VALUE=TEXT
write_machine() { kc client machine vm1 "$written" --overwrite && way=$(sed -zE 's/:\n +helm/: helm/g' <<<"$err"); }

# Step 1 of "Change a setting" in the manual. The restart that exposes the servers rolls these settings out too.
hold_settings() { # SERVERS
	local before
	before=$(pod_uids)
	check 'Helm holds back new settings' set_values \
		"server.updatePartition=$1,ui.enabled=true,server.image=$other_image,server.resources.limits.memory=1Gi"
	kc client prometheus --dry-run
	check 'and the telemetry that client prometheus asks for' set_text "server.extraConfig=$(grep -o '{"telemetry.*' <<<"$err")"
	check 'and an annotation' set_text 'server.annotations=config.linkerd.io/skip-inbound-ports: "8300"'
	check 'no server has restarted' test "${before:?}" = "$(pod_uids)"
}

all_pods() { kube get pods -l "component=$1" -o json | jq -e --arg image "$other_image" ".items | length > 0 and all($2)"; }

has_settings() {
	check 'the servers have the image, the limit and the annotation' all_pods server '
		.metadata.annotations["config.linkerd.io/skip-inbound-ports"] and
		(.spec.containers[0] | .image == $image and .resources.limits.memory == "1Gi")'
	check 'the UI is enabled' curl -fsSk -m 60 "https://$(kube get pod "$servers-0" -o 'jsonpath={.status.podIP}'):8501/ui/"
	kc client prometheus --dry-run
	expect 'client prometheus accepts the telemetry' 0
}

machine_reaches_all() { # MEMBERS: their number, including the machine
	local members address
	members=$(machine_api agent/members | jq -r '.[] | select(.Status == 1) | "\(.Addr)/\(.Port)"')
	[ "$(wc -w <<<"$members")" = "$1" ] || return
	for address in $members; do on_machine timeout 10 bash -c ": </dev/tcp/$address" || return; done
	machine_api 'catalog/node/vm1?consistent' | jq -e .Node
}

connect_machine() { # MEMBERS
	write_machine
	check 'client machine has no more warning' does_not_say Warning
	check 'the servers have their UDP host port' all_pods server '.spec.containers[0].ports | any(.name == "serflan-udp" and .hostPort)'
	create_machine "$servers-0"
	copy_directory && start_agent
	check 'the machine joins, and reaches every member' until_true 300 machine_reaches_all "$1"
	stop_agent
}
