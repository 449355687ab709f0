#!/usr/bin/env bash
# Runs the commands whose output the manual and the README's picture show, one after the other on one cluster. Each line that
# the documentation shows must still be printed. `make screens` sets RENEW_SCREENS=1, which writes the output instead.
# No group runs this file, because `make test` notices a reworded message: see tests/tools/quotations.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../../lib.sh"
needs_default_timers

the_rest_is_long 'the output that the manual shows'
[[ $E2E_IMAGE == */consul:1.14.11 ]] || { echo '# skipped: the manual shows the output with Consul 1.14.11' && exit 0; }
src/packaging/deps packages python3-pyte python3-rich || exit 1

# The names are as long as "consul" and "shop", which the manual shows in their place.
printf -v namespace 'z%05d' $(($$ % 100000))
printf -v shop 'q%03d' $(($$ % 1000))
for name in "$namespace" "$shop"; do
	kubectl create namespace "$name" >/dev/null || exit 1
	namespaces+=("$name")
done
mkdir "$scratch/bin" "$scratch/work"
ln -s "$KUBECTL_CONSUL" "$scratch/bin/kubectl-consul"
export PATH=$scratch/bin:$PATH NAMESPACES="consul=$namespace shop=$shop" SCREEN_DIRECTORY=$scratch/work

screen() { # PAGE COMMAND [EXIT-CODE]
	check "$1.md: $2" tests/tools/python tests/e2e/support/screens/screen.py "src/manual/$1.md" "${3:-0}" "$2"
}

write_keys() {
	local pair
	for pair in app/{color=blue,database/host=db.shop.svc,database/port=5432} flags/{checkout,search}=on; do
		consul_in consul-0 kv put "${pair%=*}" "${pair#*=}" || return
	done
}

run_snapshot_job() { # NAME
	kube create job "$1" --from cronjob/consul-snapshot &&
		kube wait --for condition=complete "job/$1" --timeout 10m
}

first_deployment() {
	screen deploy 'deploy -n consul --image 1.14.11 --preflight'
	screen deploy 'deploy -n consul --image 1.14.11'
	check 'the first job saves a snapshot' kube wait --for condition=complete job --all --timeout 10m
	read_token
	check 'keys are written' until_true 120 write_keys
	screen use 'exec -n consul -- kv get -recurse app/'
	screen clients 'client app web -n consul --to-namespace shop'
	screen tokens 'client list -n consul'
	screen clients 'client dns -n consul'
	screen scale 'scale 5 -n consul --dry-run'
	screen upgrade 'upgrade -n consul'
	screen upgrade 'upgrade 1.16.6 -n consul --dry-run'
}

snapshots() {
	screen backup 'snapshot save -n consul consul.snap'
	screen backup 'snapshot verify -n consul consul.snap'
	check 'keys are deleted' consul_in consul-0 kv delete -recurse app/database/
	screen restore 'snapshot restore -n consul consul.snap'
}

backups() {
	check 'a job saves a snapshot' run_snapshot_job first
	check 'a key is added' consul_in consul-0 kv put flags/reviews on
	check 'a second job saves a snapshot' run_snapshot_job second
	check 'keys are deleted' consul_in consul-0 kv delete -recurse app/database/
	screen backup 'snapshot list -n consul'
	check 'a key is created' consul_in consul-0 kv put web/color blue
	check 'a third job saves a snapshot' run_snapshot_job third
	check 'the key is changed' consul_in consul-0 kv put web/color green
	check 'a fourth job saves a snapshot' run_snapshot_job fourth
	screen restore 'snapshot list -n consul --key web/color'
}

changes() {
	"$KUBECTL_CONSUL" deploy -n "$namespace" --show-values=all | sed 's/^replicas: 3/replicas: 5/' >"$scratch/work/cluster.yaml"
	screen values 'diff -n consul --values cluster.yaml' 1
	echo 'log_level = "debug"' >"$scratch/work/server.hcl"
	screen settings 'deploy -n consul --set-config server.hcl'
	screen certificates 'rotate certs -n consul'
	screen certificates 'rotate ca -n consul --dry-run'
	screen security 'rotate gossip-key -n consul'
}

# The picture shows a crashed follower, because the crash of a leader would add findings about the election.
damaged_volume() {
	check 'consul-1 is a follower' until_true 300 leader_is_not_consul_1
	check 'consul-1 cannot open its log' in_pod consul-1 chmod 0 /consul/data/raft/raft.db
	crash consul-1
	check 'autopilot has removed consul-1' until_true 600 is_removed consul-1
	check 'health has found the cause' until_true 300 has_found_cause
	check 'the picture' shows_picture_between_restarts
	check 'the kubelet begins a long back-off' until_true 600 has_crashed_again "$(restarts_of consul-1)"
	screen volumes 'replace consul-1 -n consul'
}

leader_is_not_consul_1() {
	[ "$(leader)" != consul-1 ] || consul_in consul-1 operator raft transfer-leader || crash consul-1
	[[ $(leader) == consul-[02] ]] && exactly 3
}

is_removed() { # POD
	local nodes
	nodes=$(consul_in consul-0 catalog nodes) && [[ $nodes != *"$1"* ]] && [ "$(members_that_are left)" = "$1" ]
}

has_found_cause() {
	plugin health -n "$namespace"
	[[ $out == *CrashLoopBackOff*'permission denied'* ]]
}

# The kubelet can start the container again at any moment, and health then describes that attempt.
shows_picture() { has_found_cause && tests/tools/python tests/e2e/support/screens/screen.py .github/health.svg 3 'health -n consul'; }
shows_picture_between_restarts() { until_true 300 shows_picture || shows_picture; }

# `replace` describes a running container differently. After the third restart, the kubelet waits at least 40 s.
has_crashed_again() { # RESTARTS so far
	local restarts
	restarts=$(restarts_of consul-1) && ((restarts > $1 && restarts >= 3)) && is_backing_off consul-1
}

lost_quorum() {
	check 'consul-1 has the whole log' until_true 120 same_log consul-1 "$(answer_of leader)"
	lose consul-0 consul-2
	screen recover 'recover -n consul --save backup --yes'
}

# A follower adds a prefix to the error. The application removes it, so that the screen does not depend on the server.
start_application() {
	kubectl -n "$shop" create -f - <<END && kubectl -n "$shop" rollout status statefulset/web --timeout=5m
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: web}
spec:
  serviceName: web
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: app
        image: $E2E_IMAGE
        command: [sh, -c, 'while :; do consul catalog services 2>&1 >/dev/null | sed "s/rpc error making call: //"; sleep 1; done']
        envFrom: [{secretRef: {name: consul-app-web}}]
        volumeMounts: [{name: ca, mountPath: /etc/consul-ca}]
      volumes: [{name: ca, secret: {secretName: consul-app-web, items: [{key: ca.crt, path: ca.crt}]}}]
END
}

delete_application_token() {
	local secret accessor
	secret=$(kubectl -n "$shop" get secret consul-app-web -o 'jsonpath={.data.CONSUL_HTTP_TOKEN}' | base64 -d) &&
		accessor=$(token=$secret consul_in consul-0 acl token read -self -format json | jq -er .AccessorID) &&
		consul_in consul-0 acl token delete -id "$accessor"
}

has_logged_unknown_token() { [[ $(kubectl -n "$shop" logs web-0) == *'ACL not found'* ]]; }

lost_token() {
	healthy_again
	check 'an application starts' start_application
	check 'its token is deleted' until_true 120 delete_application_token
	check 'it logs the failure' until_true 120 has_logged_unknown_token
	screen applications 'health -n consul --from statefulset/web' 3
}

first_deployment
damaged_volume
snapshots
backups
changes
lost_quorum
lost_token
