#!/usr/bin/env bash
# A cluster with TLS, ACLs and agents loses all its data. Only printed commands are followed, and an application then writes and
# holds a lock again. The chart is a stand-in for HashiCorp's.
# shellcheck source=tests/e2e/support/advice/lib.sh
source "$(dirname "$0")/../support/advice/lib.sh"
# shellcheck source=tests/e2e/support/applications/lib.sh
source "$(dirname "$0")/../support/applications/lib.sh"

helm_program=$(tests/e2e/support/helm/get 4) || { echo "# skipped: all tests with Helm, because $helm_program" && exit 0; }
export HELM_CACHE_HOME=$scratch/helm HELM_CONFIG_HOME=$scratch/helm HELM_DATA_HOME=$scratch/helm
ln -s "$helm_program" "$scratch/bin/helm"
# Printed commands run in $scratch, where Helm then finds the stand-in as hashicorp/consul.
mkdir "$scratch/hashicorp" && ln -s "$PWD/tests/e2e/helm/chart" "$scratch/hashicorp/consul"

in_app() { in_users exec deployment/web -- "$@"; }
has_session() { in_app consul kv get -detailed web/leader/.lock | grep -E '^Session +[0-9a-f]{8}-'; }
app_is_working() { in_app test -e /tmp/held && has_session && in_app consul kv put web/tick "$EPOCHSECONDS"; }
has_saved_key() { [ "$(in_app consul kv get web/saved)" = yes ]; }
locks_at_once() { consul_in "$1" lock -timeout 30s probe true; } # POD

prepare_loss() {
	users=$namespace target=(-n "$namespace")
	given app_start web ''
	given eventually app_is_working
	given in_app consul kv put web/saved yes
	given succeeds snapshot schedule --schedule '0 0 1 1 *' --verify=false --now
}

# Follows $advice, and keeps its output in $out, with each command on one line.
follow_and_note() {
	local status=0
	echo "#   after $((SECONDS - lost_at))s: $advice" >>"$scratch/way"
	follow >"$scratch/followed" 2>&1 || status=$?
	out=$(tr -d '\r' <"$scratch/followed" | sed -zE 's/\x1b\[[0-9;?]*[a-zA-Z]//g; s/ \\\n +/ /g') err=''
	echo "$out"
	return "$status"
}

# Follows the restore in $advice, and keeps the steps that it prints in $steps.
restore_as_advised() {
	follow_and_note || return
	steps=$(steps_in "$out")
}

steps_in() { sed -n '/need the following steps/,/^Then check/s/^   \(kubectl\|helm\) /\1 /p' <<<"$1"; } # OUTPUT

follow_steps() {
	local commands
	mapfile -t commands <<<"$steps"
	for advice in "${commands[@]}"; do [ -z "$advice" ] || follow_and_note || return; done
}

# CON501, CON503 and CON505 are about the number of pods and their nodes. CON529 is true after every upgrade of the chart.
has_no_alarm() {
	list_findings --deep && [ "$code" = 0 ] &&
		jq -e '.findings | map(select(.severity != "info" and (.code | test("CON5(01|03|05|29)") | not))) | debug | length == 0' <<<"$out"
}

backs_up_calmly() { succeeds snapshot schedule --now && lacks 'lost' echo "$out$err" && has_no_alarm; }

check_result() { # WHERE
	check "$1: the application writes and holds its lock" catch app_is_working
	echo "#   after $((SECONDS - lost_at))s: the application works" >>"$scratch/way"
	cat "$scratch/way" && rm "$scratch/way"
	check "$1: the application reads its saved key" has_saved_key
	check "$1: health --deep raises no alarm" has_no_alarm
	check "$1: the next backup raises no alarm" backs_up_calmly
}

# ----------------------------------------------------------------------------------------------- our servers

# deploy ends with the verdict CRITICAL, because the data is still lost.
elects_leader() {
	follow_and_note
	[[ $out == *'lower bootstrap_expect to 3'* ]] && reports CON124 'restore latest'
}

scaled_down() {
	given deploy_ours --replicas 5 --acls --mesh
	given succeeds scale 3 --delete-claims --yes
	read_token
	target=(-n "$namespace")
	given succeeds client dns
	given agents_start
	prepare_loss

	destroy consul-{0,1,2}
	lost_at=$SECONDS
	check 'health names the command that lowers bootstrap_expect' catch reports CON402 'consul deploy'
	check 'a restore names the same command' catch hints 'consul deploy' snapshot restore latest --yes
	check 'CON402: deploy lets the empty servers elect a leader' elects_leader
	check 'the command of health restores the data' restore_as_advised
	check 'a lock can be taken directly after the restore' locks_at_once consul-0
	check 'the steps after the restore run' follow_steps
	check_result 'our servers'
}

accepts() { token=$1 consul_in consul-0 acl token read -self; } # TOKEN

# The last backup has a token that is then revoked, and not all of the application's permissions.
plain_defaults() {
	local revoked
	must_deploy_plain
	given succeeds client dns
	given succeeds client token leaver --write-prefix web/
	revoked=$out
	users=$namespace target=(-n "$namespace")
	given app_start web ''
	given eventually app_is_working
	given in_app consul kv put web/saved yes
	given succeeds snapshot schedule --now
	given succeeds client app web --write-prefix orders/ --key-prefix web/
	given accepts "$revoked"
	given succeeds client token leaver --remove

	destroy consul-{0,1,2}
	lost_at=$SECONDS
	check 'defaults: health advises a restore' eventually reports CON124 'restore latest'
	check 'defaults: the command of health restores the data' restore_as_advised
	check 'defaults: the steps after the restore run' follow_steps
	check_result defaults
	check 'defaults: the application has the permission that is newer than the backup' in_app consul kv put orders/1 yes
	check 'defaults: the revoked token is denied' fails_with 'ACL not found' accepts "$revoked"
}

# The empty server logs for a while that it does not know its token. No step follows this restore.
directly_afterward() {
	given deploy_ours --replicas 1 --acls
	read_token
	given succeeds client dns
	given succeeds snapshot schedule --schedule '0 0 1 1 *' --verify=false --now
	destroy consul-0
	given eventually logs_unknown_token
	given reports CON124 'restore latest'
	given follow
	check 'health --deep raises no alarm directly after a restore' has_no_alarm
	check 'a lock can be taken' locks_at_once consul-0
	check 'the next backup raises no alarm' backs_up_calmly
}

logs_unknown_token() { [ "$(kube logs consul-0 | grep -c 'Coordinate update error.*ACL not found')" -ge 4 ]; }

# ------------------------------------------------------------------------------------------------- the chart

install_release() { # [OPTION…]
	helm install m tests/e2e/helm/chart -n "$namespace" --set "server.image=$E2E_IMAGE,token=$token,client.enabled=true" \
		--set global.tls.enabled=true,global.tls.enableAutoEncrypt=true,global.gossipEncryption.autoGenerate=true \
		--set tlsInitCleanup=true,global.acls.manageSystemACLs=true,connectInject.enabled=true "$@"
}

remove_release() {
	helm uninstall m -n "$namespace" && eventually has_no pods -l chart=consul-helm &&
		kube delete pvc "data-$namespace-m-consul-server-"{0,1,2} --ignore-not-found
}

# The stand-in's ACL hook is a pod. This Job has the name and labels of HashiCorp's, which remains after it has failed.
leave_failed_job() {
	kube create job m-consul-server-acl-init --image "$E2E_IMAGE" --dry-run=client -o json -- false |
		jq '.spec.backoffLimit = 0 |
			.spec.template.metadata.labels = {app: "consul", chart: "consul-helm", component: "server-acl-init", release: "m"}' |
		kube create -f - && kube wait --for condition=Failed --timeout 5m job/m-consul-server-acl-init
}

is_installed() { has_no job/m-consul-server-acl-init && helm status m -n "$namespace" | grep 'STATUS: deployed'; }

agents_write() {
	local pod pods
	pods=$(kube get pods -l component=client -o name | grep .) || return
	for pod in $pods; do consul_in "$pod" kv put probe yes || return; done
}

# The snapshot has nodes with the same names and other addresses.
agents_are_registered() {
	local address addresses
	addresses=$(kube get pods -l component=client -o 'jsonpath={.items[*].status.podIP}' | grep .) || return
	for address in $addresses; do consul_in m-consul-server-0 catalog nodes | grep -wF "$address" || return; done
}

in_injector() { kube exec deployment/m-consul-connect-injector -- "$@"; }

# Uses the token with which the injector has logged in.
injector_works() {
	local secret
	secret=$(in_injector cat /tmp/token) &&
		token=$secret consul_in m-consul-server-0 acl token read -self | grep connect-inject-acl-role
}

ca_of_servers() { secret_of m-consul-ca-cert 'tls\.crt'; }
app_has_ca() { [ "$(in_app cat /etc/consul-ca/ca.crt)" = "$1" ]; } # CA
restarts_app_first() { grep -m 1 restart <<<"$steps" | grep 'rollout restart deployment/web'; }

reinstalled() {
	local lost_ca
	token=$(</proc/sys/kernel/random/uuid)
	given install_release --timeout 8m
	given kube rollout status daemonset/m-consul-client --timeout 8m
	given eventually succeeds health
	given eventually injector_works
	prepare_loss
	lost_ca=$(ca_of_servers)

	given remove_release
	lost_at=$SECONDS
	check 'the leftover Secret blocks the new installation' fails_with post-install install_release --timeout 20s
	given kube rollout status statefulset/m-consul-server --timeout 8m
	given leave_failed_job
	check 'the servers have a new CA' test "$(ca_of_servers)" != "$lost_ca"
	check 'health advises a restore' catch reports CON125 'restore latest'
	check 'the restore bootstraps the ACLs' restore_as_advised
	check 'a lock can be taken directly after the restore' locks_at_once m-consul-server-0
	check 'the agents register before they restart' eventually agents_are_registered
	check 'the agents restart only once, and before the servers' \
		grep -xE '(--agents )?(-n )?' <<<"$(awk '$2 == "consul" && $3 == "restart" { printf "%s ", $4 }' <<<"$steps")"
	check 'no step is printed twice' prints_nothing uniq -d <(sort <<<"$steps")
	check 'the application restarts first' restarts_app_first
	check 'the steps after the restore finish the installation' eval 'follow_steps && is_installed'
	check 'every agent writes' agents_write
	check 'the application has the new CA' app_has_ca "$(ca_of_servers)"
	check "the injector's token works" eventually injector_works
	check_result 'the chart'
}

# A longer upload leaves more time to suspend the plugin before Consul has all of it.
write_filler() {
	local key
	for key in {1..10}; do
		consul_in m-consul-server-0 kv put "filler/$key" @/tmp/filler || return
	done
}

let_injector_log_in() { in_injector rm /tmp/hold && catch injector_works; }

# Runs the restore in $advice, and suspends it when the upload starts, until the injector has logged in.
restore_around_login() {
	local command line pid status=1
	read -ra command <<<"${advice#kubectl consul }"
	mkfifo "$scratch/restore"
	"$KUBECTL_CONSUL" "${command[@]}" --yes </dev/null >"$scratch/restore" 2>&1 &
	pid=$! out=''
	while IFS= read -r line; do
		out+=$line$'\n'
		[[ $line == Restoring* && $status != 0 ]] || continue
		kill -STOP "$pid"
		let_injector_log_in </dev/null && status=0
		kill -CONT "$pid"
	done <"$scratch/restore"
	echo "$out"
	steps=$(steps_in "$out")
	wait "$pid" && return "$status"
}

# The restore recreates the management token, which wakes the ACL hook. The injector can then log in at any moment.
late_login() {
	local small=(--set 'server.replicas=1,client.enabled=false')
	token=$(</proc/sys/kernel/random/uuid)
	given install_release "${small[@]}" --timeout 8m
	given eventually injector_works
	given in_pod m-consul-server-0 sh -c 'head -c 400000 /dev/urandom >/tmp/filler'
	given write_filler
	given succeeds snapshot schedule --schedule '0 0 1 1 *' --verify=false --now

	given remove_release
	lost_at=$SECONDS
	given fails_with post-install install_release "${small[@]}" --timeout 20s
	given eventually in_injector touch /tmp/hold
	given catch reports CON125 'restore latest'
	check 'the injector logs in just before the upload' restore_around_login
	check 'the steps after a late login run' follow_steps
	check "the injector's token works after a late login" catch injector_works
}

[ $# -gt 0 ] || set -- plain_defaults scaled_down directly_afterward reinstalled late_login
run_parts "$@"
