#!/usr/bin/env bash
# The entry point of the lab's image is as strict as that of HashiCorp's. The cases are written from the source of that one;
# on kind they run with it. The lab's nodes never ask a registry for an image.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"

start() { # NAME MEMBERS: of the container, as YAML in flow style
	kube create -f - <<-END
		apiVersion: v1
		kind: Pod
		metadata: {name: $1}
		spec:
		  restartPolicy: Never
		  containers: [{name: consul, image: "$E2E_IMAGE", $2}]
		  volumes: [{name: data, emptyDir: {}}, {name: config, configMap: {name: none, optional: true}}]
	END
}

logs() { grep -E "$2" <(kube logs "$1"); } # POD PATTERN
is_in() { [ "$(kube get pod "$1" -o 'jsonpath={.status.phase}')" = "$2" ]; } # POD PHASE
ends() { until_true 300 is_in "$1" "$2" && logs "$1" "$3"; } # POD PHASE PATTERN
are_of_consul() { [ "$(in_pod root stat -c %u:%g /consul/data /consul/data/node-id | xargs)" = '100:1000 100:1000' ]; }

user='securityContext: {runAsUser: 100}'
read_only='volumeMounts: [{name: config, mountPath: /consul/config}]'

new_namespace entry
check 'the namespace takes pods' until_true 120 start root 'args: [agent], volumeMounts: [{name: data, mountPath: /consul/data}]'
{
	start user "args: [version], $user"
	start read-only "args: [version], $read_only"
	start disabled "args: [version], $user, $read_only, env: [{name: CONSUL_DISABLE_PERM_MGMT}]"
} >/dev/null

check 'root gives the data to the user consul, and runs Consul as that user' until_true 300 are_of_consul
check 'another user fails' ends user Failed 'setgroups.*Operation not permitted'
check 'a read-only configuration fails' ends read-only Failed 'chown.*Read-only file system'
check 'both work with CONSUL_DISABLE_PERM_MGMT' ends disabled Succeeded '^Consul v'

[ -z "${E2E_KUBECONFIG:-}" ] || { echo "# skipped: only the lab's nodes have no registry" && exit 0; }

pull_failures() { kube get events --field-selector "involvedObject.name=$1,reason=Failed" -o 'jsonpath={.items[*].message}'; } # POD
fails_on_loopback() { grep 'dial tcp 127\.0\.0\.1:1: connect: connection refused' <(pull_failures "$1"); } # POD

# The first name cannot be resolved anywhere. A real registry is named only after the nodes have passed that check.
E2E_IMAGE=registry.invalid/missing:1 start missing 'args: [version]' >/dev/null
check 'the pull of a missing image fails on loopback' until_true 300 fails_on_loopback missing
[ "$failures" -eq 0 ] || exit 1
start always 'imagePullPolicy: Always' >/dev/null
check 'imagePullPolicy Always fails on loopback' until_true 300 fails_on_loopback always
