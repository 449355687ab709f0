#!/usr/bin/env bash
# Writes the fixtures of tests/cli/uninstalled.c: a released program creates a cluster on the lab, and uninstalls it.
#   STORE='6 7' tests/e2e/run tests/e2e/support/formats/store.sh
# The current program never touches these clusters. A fixture is written only once.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../../lib.sh"
# shellcheck source=tests/e2e/support/formats/lib.sh
source "$(dirname "$0")/lib.sh"
size=1

# Certificates expire, so the test issues its own. The tokens and the gossip key belong to a cluster that no longer exists.
remaining_objects() {
	kube get statefulset,service,serviceaccount,configmap,secret,poddisruptionbudget,pvc,networkpolicy,ingress,cronjob,lease \
		--show-managed-fields -o json | jq '[.items[] | select(.metadata.name | IN("default", "kube-root-ca.crt") | not) |
		(select(.kind == "Secret").data[]? | select(@base64d | startswith("-----BEGIN"))) = "PEM"]'
}

store() { # FUNCTION OPTION...: the function runs after the release's deploy
	local origin fixture=tests/cli/fixtures/$release/uninstalled.json
	origin="Written by tests/e2e/support/formats/store.sh with commit $release, on Kubernetes $(kubectl get --raw /version | jq -r .gitVersion)."
	origin+=' rendered: the output of deploy -o json, without Secrets. remaining: the objects after uninstall, with PEM for PEM data.'
	release_deploys "${@:2}" && "$1" && release_deploys "${@:2}" -o json >"$scratch/rendered.json" && release_uninstalls &&
		remaining_objects | jq --tab --arg origin "$origin" --arg namespace "$namespace" --slurpfile rendered "$scratch/rendered.json" \
			'{$origin, $namespace, rendered: [$rendered[0].items[] | select(.kind != "Secret")], remaining: .}' >"$fixture"
}

schedule() { "$released" snapshot schedule -n "$namespace" --storage-size 100Mi; }
add_machine() { "$released" client machine vm1 "$scratch/vm1" -n "$namespace"; }
north=(--acls --datacenter north --mesh --values "$scratch/values.yaml" --set-config)

store_2() { store schedule "${north[@]}" "$scratch/debug.json"; }
store_3() { store schedule "${north[@]}" 'log_level = "debug"'; }
store_4() { store schedule "${north[@]}" 'log_level = "debug"' --metrics; }
store_6() { format_6_values 17400 >"$file" && store add_machine --values "$file"; }
store_7() { store true --acls; }

commits=([2]=d628472 9fb4f92 584a66e [6]=998cf7e5 fe68de94)
for format in ${STORE:?names the formats}; do
	use_release "${commits[format]}" || exit 1
	new_namespace "format-$format"
	check "format $format is stored" "store_$format"
	drop_namespace
done
