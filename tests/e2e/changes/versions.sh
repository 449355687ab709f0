#!/usr/bin/env bash
# deploy of another Consul version on one server with data: an upgrade that is too far is refused with the next step, --force
# does it, and nothing leads back. --via-versions takes a server from the oldest version to the newest. The
# versions in between cannot be built here: those images have the newest Consul, changed to report another version. The
# steps themselves are from Consul's documentation (include/consul/plan/upgrade.h).
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"

the_rest_is_long 'upgrades between Consul versions'
[ -z "${E2E_KUBECONFIG:-}" ] || { echo "# skipped: the oldest Consul is an image of the lab"; exit 0; }

old_image=$(tests/lab/lab consul old)
old=${old_image##*:} new=${E2E_IMAGE##*:}

set_and_pods() { kube get statefulset,pods -o jsonpath='{.items[*].metadata.uid} {.items[*].metadata.generation}'; }
all_run() { # VERSION
	consul_in consul-0 members | awk -v version="$1" 'NR > 1 && $5 != version { wrong = 1 } END { exit wrong || NR < 2 }'
}
greets() { [ "$(consul_in consul-0 kv get greeting)" = hello ]; }

new_namespace versions
must_deploy --image "$old_image" --replicas 1
check 'a key is written' until_true 120 in_pod consul-0 consul kv put greeting hello

plugin deploy -n "$namespace" --image "$E2E_IMAGE"
expect "$old to $new is refused with the next step" 4 'upgrade docker.io/hashicorp/consul:1\.10\.12 ' "upgrade $E2E_IMAGE --via-versions"

plugin deploy -n "$namespace" --image "$E2E_IMAGE" --force --snapshot "$scratch/before.snap" --timeout 6m
expect 'deploy --force does it' 0 'Warning: .*--force' '1/1 voters'
check "$new runs" all_run "$new"
check 'with the data' greets
check 'the snapshot is whole' tar -tzf "$scratch/before.snap"

before=$(set_and_pods) || exit 1
plugin upgrade -n "$namespace" --rollback
expect 'upgrade --rollback to the older version is refused' 4 "Consul $new cannot be downgraded to $old"
check 'nothing is changed' test "$before" = "$(set_and_pods)"

# ----------------------------------------------------------------------------------------------- all steps

drop_namespace

new_namespace versions-all
must_deploy --image "$old_image" --replicas 1
must_run "$KUBECTL_CONSUL" snapshot schedule -n "$namespace" --storage-size 100Mi
check 'a key is written' until_true 120 in_pod consul-0 consul kv put greeting hello
plugin diff -n "$namespace" --image "$E2E_IMAGE" --via-versions
mapfile -t versions < <(grep '^upgrade:' <<<"$out" | grep -oE '[0-9]+\.[0-9]+\.[0-9]+')
for version in "${versions[@]}"; do
	[ "$version" = "$old" ] || [ "$version" = "$new" ] || check "an image for $version" image_that_reports "$version"
done

saved_versions() { "$KUBECTL_CONSUL" snapshot list -n "$namespace" 2>&1 | grep -oE 'saved by Consul [0-9.]+' | xargs; }
# The shell has a command in the background ignore SIGINT.
all_steps() {
	cd "$scratch" &&
		exec env --default-signal=INT "$KUBECTL_CONSUL" upgrade "$E2E_IMAGE" -n "$namespace" --via-versions
}
second_begins() { [ "$(grep -c '^upgrade:' "$scratch/steps")" -ge 2 ]; }

all_steps >"$scratch/steps" 2>&1 &
steps=$!
check 'the second step begins' until_true 400 second_begins
kill -INT "$steps"
code=0
wait "$steps" || code=$?
out=$(<"$scratch/steps") err=''
expect 'Ctrl-C in the middle names the command that goes on' 130 "to resume: .*upgrade $E2E_IMAGE --via-versions"
check 'a copy was saved before the first step' test "$(saved_versions)" = "saved by Consul $old"

code=0
(all_steps) >"$scratch/steps" 2>&1 || code=$?
out=$(<"$scratch/steps")
expect 'the same command goes on to the newest version' 0 '1/1 voters'
check "$new runs" all_run "$new"
check 'with the data' greets
check 'the first copy remains after the second run' grep -E "^saved by Consul $old saved by" <<<"$(saved_versions)"

# ---------------------------------------------------------------------------------------------- with a proxy

has_proxy() { consul_in consul-0 catalog services | grep -x edge; }
plugin deploy -n "$namespace" --mesh
consul_in consul-0 services register -kind mesh-gateway -name edge -port 8443 >/dev/null
check 'a gateway is registered' until_true 120 has_proxy
check 'an image for 1.15.10' image_that_reports 1.15.10
check 'an image for 1.16.6' image_that_reports 1.16.6
plugin upgrade 1.16.6 -n "$namespace"
expect 'then no version is skipped' 4 'while the service mesh has proxies' 'next step: .*:1\.15\.10 '
plugin upgrade 1.16.6 -n "$namespace" --via-versions --snapshot "$scratch/mesh.snap" --yes
expect 'and --via-versions stops after each' 4 "stopped at Consul 1\.15\.10: before you upgrade, make sure that the mesh proxies \(edge\)" 'to resume'
check '1.15.10 runs' all_run 1.15.10
