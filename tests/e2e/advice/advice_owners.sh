#!/usr/bin/env bash
# Advice about what Helm has left undone. Helm and Consul are real. The chart, its ACL job and its controller are stand-ins.
# HELM_MAJOR selects the version of Helm.
# shellcheck source=tests/e2e/support/advice/lib.sh
source "$(dirname "$0")/../support/advice/lib.sh"

helm_program=$(tests/e2e/support/helm/get "${HELM_MAJOR:-4}") || { echo "# skipped: all tests with Helm, because $helm_program" && exit 0; }
export HELM_CACHE_HOME=$scratch/helm HELM_CONFIG_HOME=$scratch/helm HELM_DATA_HOME=$scratch/helm
ln -s "$helm_program" "$scratch/bin/helm"
# Printed commands run in $scratch, where Helm then finds this chart as hashicorp/consul.
mkdir "$scratch/hashicorp" && ln -s "$PWD/tests/e2e/helm/chart" "$scratch/hashicorp/consul"

curl_image=localhost/owners/curl:1 job=m-consul-server-acl-init token_secret=m-consul-bootstrap-acl-token

install_chart() { # VALUES [OPTION…]
	helm install m tests/e2e/helm/chart -n "$namespace" --set "server.image=$E2E_IMAGE,server.replicas=1,aclJob.image=$curl_image,$1" "${@:2}"
}

set_values() { helm upgrade m tests/e2e/helm/chart -n "$namespace" --reuse-values --set "$@"; } # VALUES [OPTION…]
has_value() { helm get values m -n "$namespace" -o json | jq -e "$1"; } # FILTER
has_status() { helm status m -n "$namespace" -o json | jq -e --arg status "$1" '.info.status == $status'; } # STATUS
job_finishes() { kube wait --for condition=Complete --timeout 5m "job/$job"; }

# Succeeds if the finding's cause, evidence or cure matches.
explains() { # CODE PATTERN
	list_findings && jq -e --arg code "$1" --arg pattern "$2" \
		'any(.findings[] | select(.code == $code) | .. | strings; test($pattern))' <<<"$out"
}

controller_works() {
	kube rollout status deployment/m-consul-sync-catalog --timeout 5m && eventually is_healthy_without CON558 --fail-on=clients
}

# Sets $advice to the command of a cure that starts with START. The command can span several lines.
cure_advises() { # CURE START [PLACEHOLDER=VALUE…]
	advice=$("$KUBECTL_CONSUL" explain "$1" | sed -z 's/\\\n *//g' | grep -E "^ +$2") || return
	fill_in "${@:3}" "NAMESPACE=$namespace" RELEASE=m VERSION="$(helm get metadata m -n "$namespace" -o json | jq -r .version)" \
		POD=m-consul-server-0 "SECRET=$token_secret"
}

reset_by_cure() {
	local index
	cure_advises chart-token-lost 'token=' && index=$(grep -oP 'reset index: \K\d+' <(bash -c "$advice" 2>&1)) &&
		cure_advises chart-token-lost 'kubectl exec' "N=$index" && follow && cure_advises chart-token-lost 'token=' && follow
}

# ------------------------------------------------------------------------------------- a hook that never runs

held_hook() {
	given fails_with 'INSTALLATION FAILED' install_chart aclJob.hook=post-install --wait --timeout 20s
	check 'CON204 says that the ACLs were never bootstrapped' eventually explains CON204 "never bootstrapped.*$job, which is held back"
	check 'CON610 names the producer of the missing Secret' eventually explains CON610 "created by job/$job, which is held back"
	check 'CON558: the repeated installation runs the hook' eval 'reports CON558 "helm install" && follow && controller_works'

	given kube delete secret "$token_secret"
	check 'CON204 says that the token was lost' eventually explains CON204 'have been bootstrapped'
	check 'CON204: the reset stores the token for the chart' eval 'reset_by_cure && controller_works'
}

# ------------------------------------------------------------------------------------------ failed upgrades

advises_no_other_upgrade() { list_findings && jq -e 'all(.findings[]; .code == "CON558" or (.command // "" | test("helm upgrade") | not))' <<<"$out"; }

lose_controller_token() {
	kube delete secret m-consul-sync-catalog-acl-token && kube delete pod -l component=sync-catalog
}

old_job() {
	given install_chart aclJob.note=first
	given job_finishes
	given fails_with 'field is immutable' set_values aclJob.note=second
	check "CON558 quotes Helm's reason" eventually explains CON558 'field is immutable'
	check 'no other finding recommends an upgrade' advises_no_other_upgrade
	check 'CON558: the old Job is deleted, and the upgrade is repeated' \
		eval 'eventually reports CON558 "delete job.*helm upgrade" && follow && job_finishes && controller_works'
	check 'the repeated upgrade has the values of the failed one' has_value '.aclJob.note == "second" and .server.replicas == 1'

	given lose_controller_token
	check 'CON610: the finished job runs again' eval 'eventually reports CON610 "delete job.*helm upgrade" && follow && controller_works'

	given job_finishes
	given lose_controller_token
	check "CON610: the cure's upgrade runs the job" \
		eval 'kube delete job "$job" && cure_advises run-producer-again helm && follow && controller_works'
}

repeat_by_cure() { # CURE START
	cure_advises "$1" "$2" "N=$(helm get metadata m -n "$namespace" -o json | jq .revision)" && follow
}

quota_is_full() { kube get quota pods -o json | jq -e '.status.used.pods'; }

kill_helm() {
	local pid
	helm upgrade m tests/e2e/helm/chart -n "$namespace" --reuse-values --set aclJob.note=killed,aclJob.hook=pre-upgrade >/dev/null 2>&1 &
	pid=$!
	eventually has_status pending-upgrade
	kill -KILL "$pid" && ! wait "$pid"
}

blocked_hook() {
	given job_finishes
	given kube create quota pods --hard pods=1
	given eventually quota_is_full
	given fails_with 'UPGRADE FAILED' set_values aclJob.hook=pre-upgrade --timeout 15s
	check 'CON558 names the quota that blocks a hook' eventually explains CON558 "job/$job is held back.*exceeded quota"

	given kill_helm
	check 'CON558 reports a pending revision' eventually explains CON558 'is pending'
	given kube delete quota pods
	check 'CON558: a rollback ends the pending revision' \
		eval 'repeat_by_cure release-pending "helm rollback" && controller_works && has_value ".aclJob.note == \"killed\""'
	check "CON558: the cure's command repeats the revision" \
		eval 'repeat_by_cure repeat-revision values= && job_finishes && controller_works && has_value ".aclJob.note == \"killed\""'
}

# -------------------------------------------------------------------------------------------------- no ACL job

no_job() {
	given install_chart aclJob.enabled=false
	check 'CON204 says that nothing bootstraps the ACLs' eventually explains CON204 'has no job that bootstraps'
	check 'CON204: the manual bootstrap stores the token for the chart' \
		eval 'cure_advises acls-without-job token= && follow && eventually is_healthy_without CON204'
	check "the chart's job accepts that token" eval 'set_values aclJob.enabled=true && job_finishes && controller_works'
}

given tests/lab/lab image program "$(command -v curl)" "$curl_image"
[ $# -gt 0 ] || set -- held_hook old_job+blocked_hook no_job
run_parts "$@"
