#!/usr/bin/env bash
# A real drain hangs on each blocking budget, `health` names the budget, and the drain finishes after its advice is followed.
# The chart and its injector are stand-ins.
# shellcheck source=tests/e2e/support/helm/lib.sh
source "$(dirname "$0")/../support/helm/lib.sh"
needs_default_timers
the_rest_is_long 'node drains'
needs_nodes_alone

injector=m-consul-connect-injector

# Drains one pod from its node, which stays cordoned only until the eviction starts. Ends the drain if a budget denies it.
drain() { # SELECTOR
	local pod node pid log=$scratch/drain mark=drain=$namespace-$RANDOM
	pod=$(kube get pods -l "$1" -o json | jq -er '[.items[].metadata | select(.deletionTimestamp == null)][0].name') &&
		node=$(node_of "$pod") && kube label --overwrite pod "$pod" "$mark" && : >"$log" || return
	kubectl drain "$node" --pod-selector "$mark" --delete-emptydir-data --timeout 5m >"$log" 2>&1 &
	pid=$!
	until_true 120 grep -E 'evicting pod|error|drained' "$log"
	kubectl uncordon "$node"
	until_true 300 grep -E 'error|drained' "$log"
	grep -q drained "$log" || kill "$pid"
	cat "$log"
	wait "$pid" && grep -q "pod/$pod evicted" "$log"
}

budgets_are_current() {
	kube get pdb -o json | jq -e 'all(.items[]; .status.observedGeneration == .metadata.generation and
		.status.expectedPods > 0 and .status.currentHealthy == .status.expectedPods)'
}
settle() {
	kube rollout status "deployment/$injector" --timeout 5m >/dev/null
	kc health --wait --timeout 6m
	until_true 300 budgets_are_current
}
finding() { # BUDGET
	"$KUBECTL_CONSUL" health -n "$namespace" -o json |
		jq -c --arg budget "Budget $1 " '.findings[] | select(.code == "CON505" and (.message | contains($budget)))'
}

# If health has not read the chart's version, it names the values instead of printing a Helm command.
follow_finding() {
	if [[ $(jq -r .cause <<<"$out") =~ set\ ([^ ]+)\ in\ the\ values ]]; then
		set_values "${BASH_REMATCH[1]}"
	else
		eval "$(jq -r .command <<<"$out")"
	fi
}

is_fixed_by_advice() { # BUDGET SELECTOR PATTERN...
	settle
	check "$1: the drain hangs" fails_with 'will retry.*disruption budget' drain "$2"
	out=$(answer_of finding "$1") err='' code=0
	expect "$1: health names the budget and the cost" 0 "${@:3}"
	show_last
	check "$1: the advice runs" follow_finding
	settle
	check "$1: the finding is gone" prints_nothing finding "$1"
	check "$1: the drain finishes" drain "$2"
}

new_namespace drains
install_release --set server.replicas=1,connectInject.enabled=true
check 'a key is written' until_true 300 consul_in "$servers-0" kv put kept yes
is_fixed_by_advice "$injector" component=connect-injector 'only injector' 'helm upgrade .*connectInject.replicas=2'
check 'two injectors get the default budget' set_values connectInject.disruptionBudget.minAvailable=0
is_fixed_by_advice "$injector" component=connect-injector 'one of its pods' 'set .?connectInject.disruptionBudget'
is_fixed_by_advice "$servers" component=server 'an outage' 'helm upgrade .*enabled=false'
kube create pdb by-hand --selector component=server --min-available 1 >/dev/null
is_fixed_by_advice by-hand component=server 'an outage' 'kubectl patch'
check 'the server returns with its data' until_true 300 consul_in "$servers-0" kv get kept
kube delete pdb "$injector" >/dev/null
kube create pdb all-injectors --selector component=connect-injector --min-available 100% >/dev/null
is_fixed_by_advice all-injectors component=connect-injector 'kubectl patch'
drop_namespace

new_namespace drains-three
install_release --set server.disruptionBudget.maxUnavailable=0,connectInject.enabled=true
is_fixed_by_advice "$servers" component=server 'leader election' 'maxUnavailable=1'
drop_namespace

new_namespace drains-ours
must_deploy --replicas 1 --no-tls --mesh
install_injector() {
	"$KUBECTL_CONSUL" client helm -n "$namespace" >"$scratch/values.yaml" &&
		helm template m hashicorp/consul -n "$namespace" -f "$scratch/values.yaml" --set "server.image=$E2E_IMAGE" \
			--show-only templates/injector.yaml | kube create -f -
}
check 'an injector is installed with the values of client helm' install_injector
settle
check 'that injector can be drained' drain component=connect-injector
check 'a single server of deploy can be drained' drain statefulset.kubernetes.io/pod-name=consul-0
