# shellcheck shell=bash
# What the tests with Helm share: the release "m" of the chart beside this file, with ACLs. Ends the test if there is no Helm.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"

for major in 3 4; do
	found=$(tests/e2e/support/helm/get "$major") || { echo "# skipped: all tests with Helm, because $found" && exit 0; }
	helms[major]=$found
done
major=4
servers=m-consul-server
management_token=11111111-2222-3333-4444-555555555555
export HELM_CACHE_HOME=$scratch/helm HELM_CONFIG_HOME=$scratch/helm HELM_DATA_HOME=$scratch/helm

# Helm of the version in $major, with the tests' chart in the place of HashiCorp's.
helm() { "${helms[major]}" "${@/#hashicorp\/consul/tests/e2e/helm/chart}"; }

read_token() { token=$management_token; }

install_release() { # [OPTION…]
	read_token
	check "Helm $major installs the chart" helm install m hashicorp/consul -n "$namespace" --timeout 8m \
		--set "server.image=$E2E_IMAGE,token=$token" "$@"
	kc health --wait --timeout 6m
	kc_until 0 health
}

set_values() { helm upgrade m hashicorp/consul -n "$namespace" --reuse-values --set "$1"; } # VALUES

# The plugin, with no option but -n. In $out each finding is one line.
kc() { # COMMAND ARGUMENT…
	plugin "$1" -n "$namespace" "${@:2}" </dev/null
	out=$(sed -zE 's/\n {4,}/ /g' <<<"$out")
}
kc_ends_with() { kc "${@:2}" && [ "$code" = "$1" ]; }
kc_until() { until_true 300 kc_ends_with "$@" || true; } # CODE COMMAND ARGUMENT…

says() { grep -qE -- "$1" <<<"$out"$'\n'"$err"; } # PATTERN: of the last plugin
does_not_say() { [ -n "$out$err" ] && ! says "$1" || { show_last && false; }; } # PATTERN
now_says() { kc "${@:2}" && says "$1"; } # PATTERN COMMAND ARGUMENT…

# Runs the last Helm command that the plugin has printed, as it stands.
follow_advice() {
	local advice
	advice=$(grep -oE 'helm upgrade m .*' <<<"$out"$'\n'"$err" | tail -n 1)
	echo "$advice"
	[ -n "$advice" ] && eval "$advice"
}

# Its output stays in $scratch/restart.
interrupt_restart() { # CONDITION [OPTION…]
	local pid
	rm -f "$scratch/restart"
	"$KUBECTL_CONSUL" restart -n "$namespace" --yes "${@:2}" >"$scratch/restart" 2>&1 &
	pid=$!
	until_true 600 "$1"
	kill "$pid"
	wait "$pid"
}

set_json() { kube get statefulset "$servers" -o json --show-managed-fields; }

# All that the owner has written to the StatefulSet, and who manages it.
as_owned() {
	set_json | jq -S '{spec, annotations: .metadata.annotations, managers: [.metadata.managedFields[] |
		select(.subresource != "status") | {manager, operation, fieldsV1}] | sort_by(.manager, .operation)}'
}

pod_uids() { kube get pods -l component=server -o jsonpath='{.items[*].metadata.uid}'; }

finds() { # PATTERN COMMAND ARGUMENT…
	plugin_until 0 "${@:2}" </dev/null
	expect "$2 finds the servers" 0 "$1"
}

# Leaves the key "kept", and $scratch/saved.snap.
every_command_finds() {
	finds '^HEALTHY' status -n "$namespace"
	finds "$servers-2 .*alive" exec -n "$namespace" members
	finds 'Success' exec -n "$namespace" kv put kept yes
	finds 'Consul agent running' logs -n "$namespace" --tail 1000
	finds 'nothing to reap' reap -n "$namespace" --yes
	finds "replace $servers-0" restart -n "$namespace" --dry-run
	finds "$servers-[012]" failover -n "$namespace" --dry-run
	finds "$scratch/saved.snap" snapshot save "$scratch/saved.snap" -n "$namespace"
	finds '^version' upgrade -n "$namespace"
	check 'shell finds the servers' grep "$servers-2 .*alive" <(
		script -qec "'$KUBECTL_CONSUL' shell -n $namespace" /dev/null <<<$'consul members\nexit\n')
	kc recover
	expect 'recover finds the servers' 4 'the cluster has a leader'
	kc uninstall --yes
	expect 'uninstall leaves them to Helm' 1 'helm uninstall'
	rm -f "$scratch/ui"
	"$KUBECTL_CONSUL" ui -n "$namespace" --no-browser >"$scratch/ui" 2>&1 &
	local ui_pid=$!
	check 'ui finds the servers' until_true 300 grep -q 'token in secret/m-consul-bootstrap-acl-token' "$scratch/ui"
	kill "$ui_pid"
	wait "$ui_pid"
}

# Two of three servers lose their volumes, and the survivor restarts. `recovers` also expects the key "kept".
lose_two() {
	kube delete pvc "data-$namespace-$servers-"{1,2,3} --ignore-not-found --wait=false >/dev/null
	delete_pods "$servers-"{1,2} --grace-period=1
	check 'two servers lose their data' until_true 300 now_says "$servers-1 and $servers-2 run without Raft data" health
	expect 'health advises recover' 2 '^CRITICAL' 'next +kubectl consul recover'
	kc_until 0 recover
	expect 'recover knows that they are empty' 0 "these servers have no data, and will join automatically: $servers-1 and $servers-2"
	delete_pods "$servers-0" --grace-period=1
}

recovers() {
	until_true 300 now_says 'next +kubectl consul recover' health
	expect 'health still advises recover' 2 '^CRITICAL' 'run without Raft data' 'next +kubectl consul recover'
	check 'and does not blame the token' does_not_say 'was deleted|were reset|by itself'
	kc recover --yes --timeout 12m
	expect 'recover needs no --force' 0 'write raft/peers.json' '^HEALTHY .*3/3 voters'
	kc exec kv get kept
	expect 'the key is still there' 0 '^yes$'
}

way=''
mkdir "$scratch/bin"
ln -s "$KUBECTL_CONSUL" "$scratch/bin/kubectl-consul"

# The command in step NUMBER of the way that the plugin has printed, from $way.
step_of() { grep -E "^ *(hint: +)?$1\. " <<<"$way" | grep -oE '(helm upgrade|kubectl consul) .*'; } # NUMBER

# Runs a printed command as it stands; the plugin on a terminal, where its question gets a "y".
paste() { # COMMAND
	echo "$1"
	case $1 in
	helm*) eval "$1" ;;
	kubectl*) PATH=$scratch/bin:$PATH script -qec "$1" /dev/null <<<y ;;
	*) return 1 ;;
	esac
}
