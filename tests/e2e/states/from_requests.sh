#!/usr/bin/env bash
# `health --from` watches real requests. Each fault is named, and its advice makes the application work.
# shellcheck source=tests/e2e/support/top/lib.sh disable=SC2016
source "$(dirname "$0")/../support/top/lib.sh"
# shellcheck source=tests/e2e/support/evidence/lib.sh
source "$(dirname "$0")/../support/evidence/lib.sh"
the_rest_is_long 'health --from with real requests'
[ -z "${E2E_KUBECONFIG:-}" ] || { echo '# skipped: only the lab has the image of the Go application' && exit 0; }
shop_image=$(tests/e2e/support/shop/get image) || exit 1

start_shop() { E2E_IMAGE=$shop_image start "$1" "$2" <<<"exec shop $3"; } # NAME FILTER FLAGS
follow() { run_printed "$(advice "$1" "$2")" && settle "deployment/$1"; } # NAME STEP
last_logged() { kube logs "deployment/$1" --tail 1 | grep -- "$2"; }      # NAME PATTERN
has_instances() { [ "$(cli watch -type service -service "$1" -passingonly true | jq length)" = "$2" ]; }

new_namespace from-requests
must_deploy --replicas 1 --acls --no-tls
read_token
for each in lister orders; do plugin client app "$each" -n "$namespace"; done
plugin client app shop -n "$namespace" --key-prefix app/
cli kv put app/settings/color blue >/dev/null

start_all() {
	kube create configmap store --from-literal 'store.hcl=storage "consul" { address = "127.0.0.1:8500" }' &&
		start_shop lister 'uses("lister")' '-do list -name app/settings/ -log all' &&
		start_shop noisy 'uses("shop")' '-noise vault' && start_shop watcher 'uses("shop")' '-wait 10m' &&
		start_shop renamed 'set("ADDRESS"; "\($servers):8500") |
			app.env += [{name: "ACL_TOKEN", valueFrom: {secretKeyRef: {name: "consul-app-shop", key: "CONSUL_HTTP_TOKEN"}}}]' \
			'-do list -name app/settings/ -http-addr "$ADDRESS" -token "$OLD_TOKEN"' &&
		start_shop typo 'uses("shop") | set("CONSUL_HTTP_ADDR"; "http://consul-server:8500")' '-log all' &&
		start_shop store 'uses("shop") | app.volumeMounts = [{name: "c", mountPath: "/c"}] |
			.spec.volumes = [{name: "c", configMap: {name: "store"}}]' '-config /c/store.hcl -log all' &&
		start orders 'uses("orders")' <<-'END' && kube scale deployment/orders --replicas 3
			echo "service { name = \"orders\" id = \"same-id\" address = \"$IP\" check { tcp = \"$IP:8080\" interval = \"2s\" } }" >/tmp/s.hcl
			consul services register /tmp/s.hcl && exec nc -ll -p 8080 -e true
		END
}
check 'the workloads are created' start_all

expect_soon 'errors of another system are no fault' noisy 0 '^requests +ok +[0-9]+ requests? in [0-9]+s, (all )?successful' 'writes keys app/'
check 'unused steps are omitted' lacks 'not used' echo "$out"
diagnose noisy -o wide
expect '-o wide shows them' 0 '^dns +not used'
diagnose noisy --via exec
expect 'without port forwarding, the spec is the fallback' 2 '^requests +not checked .*--via exec.*rely on the spec'
expect_soon 'a blocking query is seen as a connection' watcher 0 '^requests +ok +1 open connection'

expect_soon 'a filtered read is named' lister 3 '^token +failed +ACLs hide all results of GET /v1/kv/app/settings/' 'no access to keys'
show_last
check 'the advice for the filtered read runs' follow lister token
check 'the application reads its keys' until_true 120 last_logged lister INFO
check 'it still cannot write them' fails_with 'lacks permission' eval 'token=$(secret_of consul-app-lister CONSUL_HTTP_TOKEN) cli kv put app/settings/x 1'
expect_soon 'the filtered read has ended' lister 0 '^OK'

expect_soon 'a token that the script does not use is not trusted' renamed 2 'ACLs hide what the pod reads'
KUBE_EDITOR='sed -i s/OLD_TOKEN/ACL_TOKEN/' kube edit deployment/renamed >/dev/null
expect_soon 'a token in an unknown variable is found' renamed 0 '^OK' 'secret/consul-app-shop, which the application is assumed to use'

expect_soon 'a mistyped Service gets the address of client app' typo 3 "CONSUL_HTTP_ADDR=$(secret_of consul-app-shop CONSUL_HTTP_ADDR) "
check 'the advice for the Service runs' follow typo address
check 'the application reaches Consul' until_true 120 last_logged typo INFO

# https://github.com/hashicorp/vault-helm/issues/280, with a stand-in for Vault: the file overrides the variables.
expect_soon 'the ConfigMap with the wrong address is named' store 3 'kubectl edit configmap/store'
KUBE_EDITOR="sed -i s/127.0.0.1:8500/$(grep -oP 'storage.consul.address to \K\S+(?=\.)' <<<"$out")/" check 'the advice for the file runs' follow store address
check 'the application with the file reaches Consul' until_true 120 last_logged store INFO

# A StatefulSet does not roll out a change while its pod is not ready.
kube get deployment typo -o json | jq '{apiVersion, kind: "StatefulSet", metadata: {name: "stuck"},
	spec: {selector: {matchLabels: {app: "stuck"}}, template: (.spec.template | .metadata.labels.app = "stuck" |
		.spec.containers[0] += {env: [{name: "CONSUL_HTTP_ADDR", value: "http://missing:8500"}], readinessProbe: {timeoutSeconds: 30,
			periodSeconds: 3, exec: {command: ["sh", "-c", "wget -qO- $CONSUL_HTTP_ADDR/v1/status/leader"]}}})}}' | kube create -f - >/dev/null
check 'the pod of a StatefulSet fails' until_true 300 eval 'kube logs stuck-0 | grep ERROR'
plugin health -n "$namespace" --from statefulset/stuck -o json
check 'the advice for the StatefulSet runs' run_printed "$(jq -r '.steps[] | select(.name == "address") | .next[]' <<<"$out")"
check 'its pod becomes ready' settle statefulset/stuck

# https://github.com/spring-cloud/spring-cloud-consul/issues/318, with a stand-in for Spring.
expect_soon 'replicas with one instance ID are counted' orders 3 'service failed \(2 of 3 pods\)' '1 of 3 pods is registered, as same-id'
KUBE_EDITOR="sed -i 's/same-id/\$HOSTNAME/'" check 'the advice for the instance ID runs' follow orders service
check 'lookups return all three pods' until_true 120 has_instances orders 3
expect_soon 'all replicas are OK' orders 0 '^OK .*\(3 pods\)'

# A list of pods is sorted by name, so the last pod is not among those that are always examined.
kube delete deployment lister renamed watcher typo store >/dev/null
check 'twelve replicas start' eval 'kube scale deployment/noisy --replicas 12 && settle deployment/noisy'
expect_soon 'the pods beyond the tenth are watched' noisy 0 '\(10 pods; 2 more only watched\)'
last=$(kube get pods -l app=noisy -o name | tail -n 1)
kube exec "$last" -- sh -c 'shop -do put -name forbidden >/dev/null 2>&1 &'
expect_soon 'a fault in the last pod is found' noisy 3 'token failed \(1 of 1[0-2] pods' "${last#pod/} is ready"
drop_namespace

# ------------------------------------------------------------------------------------------------- many reads
new_namespace from-load
token=
# A busy machine causes elections by itself, so only a timed run uses the default Raft timing.
patient=(--set-config 'performance { raft_multiplier = 10 }')
[ -z "${E2E_TIMED:-}" ] || patient=()
must_deploy --no-tls "${patient[@]}"
cli kv put app/settings/color blue >/dev/null
check 'a client reads 1,000 times a second' start_shop load 'set("CONSUL_HTTP_ADDR"; "\($servers):8500")' '-rate 1000 -workers 50 -log rate'
check 'an idle application starts' eval 'start idle <<<"exec sleep 86400" && settle deployment/idle && settle deployment/load'
term=$(term_of consul-0)
expect_soon 'the busy application is OK' load 0 '^OK' 'requests in .*all successful'
echo "# $(grep ^requests <<<"$out")"
for run in 1 2 3; do expect_soon "the idle application is watched for the full time ($run)" idle 2 'saw no request'; done
echo "# the client logged: $(last_logged load succeeded)"
check 'watching caused no election' stays "${term:-unknown}" term_of consul-0
