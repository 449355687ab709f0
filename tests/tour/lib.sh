# shellcheck shell=bash
# The tour of `make test`: the main commands, on clusters with TLS and ACLs. Its two parts mostly wait, so they run at the same
# time. They must pass with every Consul that the demo may have. tests/e2e has the details of each command.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../e2e/lib.sh"

# A step that has failed leaves a cluster on which the next ones would only wait for their deadlines.
step() { # NAME CODE PATTERN… -- ARGUMENT…
	local expected=()
	while [ "$1" != -- ]; do expected+=("$1") && shift; done
	[ "$failures" -eq 0 ] || { echo '# skipped after that failure: the rest of the tour' && exit 1; }
	plugin "${@:2}" -n "$namespace"
	expect "${expected[@]}"
}

start_tour() { # NAME
	new_namespace "tour-$1"
	echo "# Consul ${E2E_IMAGE##*:}, Kubernetes $(kubectl get nodes -o 'jsonpath={.items[0].status.nodeInfo.kubeletVersion}')"
	step 'deploy' 0 HEALTHY -- deploy --image "$E2E_IMAGE" --storage-size 1Gi --acls --timeout 6m
	read_token
	check 'raft has 3 voters' exactly 3
}
