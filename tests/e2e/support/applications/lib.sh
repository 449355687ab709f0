# shellcheck shell=bash
# Real applications, set up only by what `client` prints. They run in the namespace $users; "${target[@]}" leads to the servers.
# shellcheck disable=SC2154 # the file that uses this sets both

in_users() { kubectl -n "$users" "$@"; }
as_user() { "$KUBECTL_CONSUL" "$@" "${target[@]}"; }
consul_command() { "$KUBECTL_CONSUL" exec "${target[@]}" -- "$@"; }

agents_start() { # [OPTION…]
	as_user client agent "$@" >"$scratch/agents.yaml" && kubectl apply -f "$scratch/agents.yaml" && agents_rolled_out
}
agents_rolled_out() { kubectl -n "$namespace" rollout status daemonset -l app.kubernetes.io/name=consul-agent --timeout 10m; }

# app_start NAME PARTS [OPTION…]: a Deployment that runs app.sh.
app_start() {
	local lines
	lines=$(as_user client app "$1" --to-namespace "$users" --key-prefix "$1/" "${@:3}") || return
	[[ $2 != *mesh* ]] || consul_command intention create -replace "$1" "$1" || return
	kubectl create --dry-run=client -o json -f - <<END |
apiVersion: apps/v1
kind: Deployment
metadata: {name: $1, namespace: $users}
spec:
  strategy: {type: Recreate}
  selector: {matchLabels: {app: $1}}
  template:
    metadata: {labels: {app: $1}}
    spec:
      terminationGracePeriodSeconds: 1
      ${lines//$'\n'/$'\n'      }
END
		jq --arg image "$E2E_IMAGE" --rawfile script tests/e2e/support/applications/app.sh --arg name "$1" --arg parts "$2" \
			'.spec.template.spec.containers[0] += {image: $image, command: ["dumb-init", "sh", "-c", $script, "sh", $name, $parts]}' |
		kubectl apply -f - && app_rolled_out "$1"
}
app_rolled_out() { in_users rollout status "deployment/$1" --timeout 10m; }
app_restart() { in_users rollout restart "deployment/$1" && app_rolled_out "$1"; }
app_log() { in_users logs "deployment/$1"; }
app_lost_locks() { app_log "$1" | awk '/^lock lost/ { count++ } END { print count + 0 }'; }

# app_works NAME [dns] [mesh]: from inside its pod.
app_works() { in_users exec "deployment/$1" -- sh -c "$(<tests/e2e/support/applications/works.sh)" sh "$1" "${*:2}"; }
