# shellcheck shell=bash
# What the tests of rotations on the stand-in chart share.
# shellcheck source=tests/e2e/support/helm/lib.sh
source "$(dirname "$0")/../support/helm/lib.sh"

the_rest_is_long 'rotations on a release'
[ -z "${E2E_KUBECONFIG:-}" ] || { echo "# skipped: only the lab's pods are reached by their addresses" && exit 0; }

addresses_of() { kube get pods -l "component=$1" -o jsonpath='{.items[*].status.podIP}' | grep .; } # server|client
ring() { consul_in "$servers-0" keyring -list | awk '$1 ~ /=$/ { print $1 }' | sort -u; }
stored_certificate() { secret_of "$servers-cert" 'tls\.crt'; }
fingerprint() { openssl x509 -noout -fingerprint; }
stored_names() { stored_certificate | openssl x509 -noout -ext subjectAltName | tail -n +2 | tr -d ' ' | tr , '\n' | sort; }
server_processes() { kube get pods -l component=server -o jsonpath='{.items[*].status.containerStatuses[*].containerID}'; }
secret_versions() { kube get secrets -o jsonpath='{.items[*].metadata.resourceVersion}'; }

all_present_the_stored_certificate() {
	local addresses address stored
	addresses=$(addresses_of server) && stored=$(stored_certificate | fingerprint) || return
	for address in $addresses; do
		[ "$(openssl s_client -connect "$address:8501" </dev/null 2>/dev/null | fingerprint)" = "$stored" ] || return
	done
}

agents_are_ready() { kube rollout status daemonset m-consul-client --timeout 10m; }
put() { curl -fsS -m 120 -X PUT -H "X-Consul-Token: $token" -d value "$@"; echo; }

all_pods_are_members() {
	local pods
	pods=$({ addresses_of server && addresses_of client; } | xargs -n 1 | sort) &&
		diff <(echo "$pods") <(consul_in "$servers-0" members | awk '$3 == "alive" { sub(/:.*/, "", $2); print $2 }' | sort)
}

all_agents_write() {
	local addresses address
	addresses=$(addresses_of client) || return
	for address in $addresses; do [ "$(put --insecure "https://$address:8501/v1/kv/agent")" = true ] || return; done
}

# Stops the rotation when it reports LINE. Fails if the rotation finished before the signal arrived.
interrupt() { # LINE ARGUMENT… of rotate
	local pid line
	rm -f "$scratch/lines" && mkfifo "$scratch/lines"
	"$KUBECTL_CONSUL" rotate "${@:2}" -n "$namespace" >"$scratch/lines" 2>&1 &
	pid=$!
	while read -r line; do
		[[ $line != *"$1"* ]] || kill "$pid"
		echo "$line"
	done <"$scratch/lines" | tee "$scratch/interrupted"
	wait "$pid"
	[ $? -gt 128 ]
}

mkdir "$scratch/steps"
run_step() { (cd "$scratch/steps" && PATH=$scratch/bin:$PATH script -qec "$1" /dev/null <<<y); } # COMMAND

# Runs the commands that a paused `rotate ca` has printed for the clients, in $scratch/steps.
follow_ca_steps() { # OUTPUT
	local commands command
	mapfile -t commands < <(sed -nE '/ rotate ca /d; s/^ +(kubectl .*)/\1/p' <<<"$1")
	for command in "${commands[@]}"; do check "rotate ca: ${command:0:56}" run_step "$command"; done
}
