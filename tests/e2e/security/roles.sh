#!/usr/bin/env bash
# The three Roles of src/manual/access.md, exactly as the page shows them, on one default cluster, which has TLS and ACLs.
# Each Role is sufficient for the commands that the page lists, and the read-only Role cannot change the cluster.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"

the_rest_is_long 'the Roles of the manual'

# The same image under a second name lets `upgrade` replace the servers without another version of Consul.
other_image=${E2E_IMAGE#docker.io/}
[ "$other_image" != "$E2E_IMAGE" ] || { echo '# skipped: the image has no second name'; exit 0; }

file=$scratch/cluster.yaml

from_manual() { sed -n "/^    # $1\$/,/^\$/s/^    //p" src/manual/access.md; } # FILE

# ------------------------------------------------------------------------------------------------------ users

grant() { # ROLE: binds it to the user $namespace-ROLE
	from_manual "$1.yaml" | kube apply -f - &&
		kube create rolebinding "consul-$1" --role "consul-$1" --user "$namespace-$1" &&
		until_true 120 kube auth can-i list pods --as "$namespace-$1"
}

# The ClusterRole and its binding are named after the namespace, and are deleted with it.
grant_cluster_checks() { # ROLE: whose user gets them
	local uid
	uid=$(kubectl get namespace "$namespace" -o 'jsonpath={.metadata.uid}')
	{
		from_manual cluster-checks.yaml | kubectl create -f - --dry-run=client -o json
		kubectl create clusterrolebinding any --clusterrole "$namespace" --user "$namespace-$1" --dry-run=client -o json
	} | jq --arg name "$namespace" --arg uid "$uid" \
		'.metadata = {name: $name, ownerReferences: [{apiVersion: "v1", kind: "Namespace", name: $name, uid: $uid}]}' |
		kubectl create -f - && until_true 120 kubectl auth can-i list nodes --as "$namespace-$1"
}

# run ARGUMENT…: the plugin as the user of $role. The requests that the API server refused are moved from $err to $refused.
run() {
	local request='^(GET|POST|PUT|PATCH|DELETE) https?://' words=1
	[[ $1 != @(snapshot|client) ]] || words=2
	plugin "${@:1:words}" -n "$namespace" --as "$namespace-$role" -v 6 "${@:words+1}"
	refused=$(grep -E "${request}[^ ]+ 403 " <<<"$err")
	err=$(grep -vE "$request" <<<"$err")
}

# Succeeds if each request in the namespace that the API server refused matches the pattern $withheld.
refused_only_withheld() { ! grep -E "/namespaces/${namespace}[/? ]" <<<"$refused" | grep -vE "${withheld:-^$}" | grep .; }

# The progress lines quote events. A kubelet is refused a new pod's objects until the node authorizer has seen that pod.
kubelet_was_refused='failed to fetch PVC from API server: [^:]*forbidden|forbidden: User "system:n'

# Succeeds if the last command missed only permissions that the page mentions. $announced has the patterns of those notes.
misses_only_announced() {
	local text pattern
	text=$(sed -z 's/\n  */ /g' <<<"$out"$'\n'"$err") # unwraps the findings of health
	for pattern in "$kubelet_was_refused" "${announced[@]}"; do text=$(sed -E "s#$pattern##g" <<<"$text"); done
	! grep -oiE '.{0,80}(forbidden|not (fully )?checked|did not check|could not check|not fully check|no permission|not have permission|permission denied|may not|not allowed to|could not (test|validate)|was not tested|unknown whether the snapshot|lack that permission|might not be enforced).{0,120}' <<<"$text" &&
		refused_only_withheld
}

# allowed NAME CODE PATTERN…: as expect, and the command missed no permission.
allowed() {
	local before=$failures
	expect "$role: $1" "${@:2}" >"$scratch/result"
	if [ "$failures" = "$before" ] && ! misses_only_announced >"$scratch/missed"; then
		not_ok "$role: $1: a permission is missing"
		sed 's/^/#   /' "$scratch/missed"
	else
		cat "$scratch/result"
	fi
}

run_until() { # CODE ARGUMENT…: as plugin_until
	exits_with() { run "${@:2}"; [ "$code" = "$1" ]; }
	until_true 300 exits_with "$@" || true
}

# A report prints only the first things that it omits, so the complete list in the archive is added to $out.
run_report() {
	rm -f "$scratch/report.tar.gz"
	run report "$scratch/report.tar.gz"
	out+=$'\n'$(tar -xOf "$scratch/report.tar.gz" --wildcards '*/missing.txt' 2>/dev/null)
}

# What the page says under "Optional cluster-wide permissions".
other_namespaces='(not checked: |, | and )((the Secrets of applications|agents and controllers) in other namespaces|mesh pods) \(permission denied\)'
cluster_wide=(
	'could not fully check whether new pods can start: no permission to (list nodes|list storageclasses|get persistentvolumes|, | and )+$'
	'(nodes|persistentvolumes) "[^"]+" is forbidden'
	"$other_namespaces"
)

# ------------------------------------------------------------------------------------------------------ state

field_of() { kube get "$1" -o "jsonpath={$2}"; } # OBJECT PATH
is() { echo "$1" && [ "$1" = "$2" ]; }          # FOUND EXPECTED
changed() { [ -n "$1" ] && [ "$1" != "$2" ]; }  # NOW BEFORE
is_absent() { fails_with NotFound kube get "$1"; }
greeting_is() { is "$(answer_of consul_in consul-0 kv get greeting)" "$1"; }

write_file() { # REPLICAS [MORE LINES…]
	printf '%s\n' "replicas: $1" "image: $E2E_IMAGE" 'storageSize: 1Gi' "${@:2}" >"$file"
}
schedule='snapshotSchedule: {schedule: "0 0 1 1 *", keep: 3, storageSize: 100Mi}'
settings='config: {log_level: debug}'

# --------------------------------------------------------------------------------------------------- pipeline

# The restarts happen while there is only one server, because that is faster.
test_pipeline() {
	local role=pipeline announced=("${cluster_wide[@]}") withheld='' pod
	write_file 1 "$schedule" 'networkPolicy: {}'
	run diff --values "$file"
	allowed 'diff before the first deploy' 1 '^\+kind: StatefulSet'
	run deploy --values "$file" --yes --timeout 10m
	allowed 'the first deploy' 0 '^HEALTHY' '^cronjob.batch/consul-snapshot created' '^networkpolicy.*/consul-servers created'
	[ "$code" = 0 ] || exit 1
	read_token
	run diff --values "$file"
	allowed 'diff finds no difference' 0

	pod=$(field_of pod/consul-0 .metadata.uid)
	write_file 1 'snapshotSchedule: {remove: true}' "$settings"
	run deploy --values "$file" --yes --timeout 10m
	allowed 'deploy changes a setting, and removes the schedule and the policies' 0 '^HEALTHY'
	check 'the server has a new pod' changed "$(field_of pod/consul-0 .metadata.uid)" "$pod"
	check 'the CronJob is deleted' is_absent cronjob/consul-snapshot
	check 'the NetworkPolicy is deleted' is_absent networkpolicy/consul-servers

	run upgrade "$other_image" --yes --timeout 10m
	allowed 'upgrade' 0 '^HEALTHY'
	check 'the server runs the other image' is "$(field_of pod/consul-0 '.spec.containers[0].image')" "$other_image"
	run upgrade --rollback --yes --timeout 10m
	allowed 'upgrade --rollback' 0 '^HEALTHY'
	check 'the server runs the first image' is "$(field_of pod/consul-0 '.spec.containers[0].image')" "$E2E_IMAGE"

	write_file 3 "$schedule" "$settings"
	run deploy --values "$file" --yes --timeout 10m
	allowed 'deploy scales to three servers, and adds a schedule' 0 '3/3 voters' '^cronjob.batch/consul-snapshot created'
	check 'three servers vote' until_true 120 exactly 3
	run_until 0 health -o wide
	allowed 'health' 0 '^HEALTHY'
}

# -------------------------------------------------------------------------------------------------- read-only

withheld_from_read_only='/secrets[/? ]|dryRun=All|/exec\?'

create_token() { # NAME: prints a token with the rules on standard input, created by the operator
	local role=operator
	run exec -- acl policy create -name "$1" -rules -
	run exec -- acl token create -policy-name "$1" -description alice
	awk '$1 == "SecretID:" { print $2 }' <<<"$out"
}

# Every Kubernetes user may create the self-subject reviews, which store nothing.
may_only_read() {
	local rules
	rules=$(kube create -f - --as "$namespace-read-only" --validate=false -o json <<END
{"apiVersion": "authorization.k8s.io/v1", "kind": "SelfSubjectRulesReview", "spec": {"namespace": "$namespace"}}
END
	) || return
	is "$(jq -r '.status.resourceRules[] | .verbs as $verbs | .resources[] |
		select($verbs - ["get", "list"] != [] or test("^(secrets|pods/(exec|attach|proxy)|\\*)$")) |
		select(startswith("selfsubject") | not)' <<<"$rules")" pods/portforward
}

objects_now() {
	kube get statefulsets,pods,pvc,secrets,configmaps,services,cronjobs,leases -o json |
		jq -S '.items[] | {uid: .metadata.uid, spec, data}'
}

test_read_only() {
	local role=read-only before command words
	local -x CONSUL_HTTP_TOKEN_FILE=''
	local withheld=$withheld_from_read_only
	local announced=(
		'could not fully check whether new pods can start: no permission to (get secrets|create pods|list nodes|get persistentvolumes|, | and )+$'
		"${cluster_wide[@]}"
		', access without a token \([^)]*acl:read.\)'
		'the configured values of one-time settings \(secrets "consul-gossip" is forbidden[^)]*\), '
		'not checked: volume and memory usage \(no permission to exec into the pods\)( and|,) certificate authorities \(you are not allowed to get secret/consul-tls\)'
		'(,| and) the gossip key in the Secret \(permission denied\)'
		'needed to redact the Secret.s values from the logs\): secrets "[^"]+" is forbidden'
		"could not check whether the server certificate is due for renewal: no permission to get its Secret"
		'Not checked: server-side defaults, admission'
	)
	from_manual read-only.hcl | create_token read-only >"$scratch/read-only.token"
	CONSUL_HTTP_TOKEN_FILE=$scratch/read-only.token
	consul_in consul-0 kv put greeting hello >/dev/null
	before=$(objects_now)

	run_until 0 health -o wide --token-file "$scratch/read-only.token"
	allowed 'health' 0 '^HEALTHY' '3/3 voters' 'server certificate: [0-9]+ years left' 'CON540'
	run logs --since 1h
	expect "$role: logs" 0 '^consul-0 ' '^consul-1 ' '^consul-2 '
	run_report
	allowed 'report' 0 '^report saved'
	run deploy --show-values=all
	allowed 'deploy --show-values' 0 '^replicas: 3$' '^snapshotSchedule:'
	run diff --values "$file"
	allowed 'diff does not show the Secret of the schedule as new' 0 'no object would change'
	write_file 3 "$settings"
	run diff --values "$file"
	allowed 'diff finds no difference' 0
	write_file 5 'config: {log_level: info}'
	run diff --values "$file"
	allowed 'diff shows a change' 1 'replicas: 3 -> 5' 'config: changed'
	run snapshot schedule --show
	allowed 'snapshot schedule --show' 0 '^schedule +0 0 1 1 \*'
	for command in 'scale 5' restart reap; do
		read -ra words <<<"$command"
		run_until 0 "${words[@]}" --dry-run
		allowed "$command --dry-run" 0 'nothing was changed'
	done

	check "$role: Kubernetes allows nothing but reading and port forwarding, and no Secrets" may_only_read
	check "$role: port forwarding is limited to the servers" \
		is "$(kube auth can-i get pods/consul-snapshot-1 --subresource portforward --as "$namespace-$role")" no
	for command in 'scale 5 --yes' 'restart --yes' 'replace consul-1 --yes' 'failover --yes' 'rotate certs' \
		'rotate gossip-key' "deploy --values $file --yes" 'snapshot schedule --remove' 'client app web' \
		'uninstall --yes' "snapshot save $scratch/refused.snap" 'exec kv put greeting changed'; do
		read -ra words <<<"$command"
		run "${words[@]}"
		[ "$code" != 4 ] || code=1 # a preflight check or a safety rule found the missing permission first
		expect "$role: ${command// $scratch\/*/} is refused" 1 '[Ff]orbidden|[Pp]ermission|not allowed to'
	done
	run exec --local -- sh -c 'curl -s -X PUT -H "X-Consul-Token: $CONSUL_HTTP_TOKEN" -d changed "$CONSUL_HTTP_ADDR/v1/kv/greeting"'
	expect "$role: Consul refuses a write through the tunnel" 0 'Permission denied'
	check 'no object has changed' diff <(echo "${before:-unknown}") <(objects_now)
	check 'the key is unchanged' greeting_is hello
}

# During an outage, health also reads events, revisions and the logs of containers.
read_only_sees_outage() {
	local role=read-only withheld=$withheld_from_read_only
	run_until 2 health -o wide --token-file "$scratch/read-only.token"
	expect "$role: health reports the outage" 2 '^CRITICAL'
	check "$role: health can read its evidence" refused_only_withheld
}

# ------------------------------------------------------------------------------------------- declared clients

test_declared_clients() {
	local role=pipeline announced=("${cluster_wide[@]}") withheld='' users=$namespace-apps file=$scratch/clients.yaml
	kubectl create namespace "$users" >/dev/null
	namespaces+=("$users")
	write_file 3 "$schedule" "$settings" "clients: {agents: true, apps: [{name: web, namespace: $users, read: [web/]}]}"
	run deploy --values "$file" --yes
	expect "$role: another namespace needs a second Role" 1 "cannot read secret/consul-app-web in namespace $users"
	check 'and nothing was created' is_absent daemonset/consul-agent
	sed -n '/^    # secrets.yaml$/,/^$/s/^    //p' src/manual/declare.md | kubectl apply -n "$users" -f - >/dev/null
	kubectl create rolebinding consul-secrets -n "$users" --role consul-secrets --user "$namespace-$role" >/dev/null
	must_run until_true 120 kubectl auth can-i delete secrets -n "$users" --as "$namespace-$role"
	run deploy --values "$file" --yes --timeout 10m
	allowed 'deploy sets up the clients' 0 'declared clients configured'
	run diff --values "$file"
	allowed 'diff finds no difference in them' 0

	role=read-only
	run diff --values "$file" --token-file "$scratch/read-only.token"
	expect "$role: diff does not call unread access unchanged" 2 'cannot compare the access'
	{ from_manual read-only.hcl && echo 'acl = "read"'; } | create_token reviewer >"$scratch/reviewer.token"
	run diff --values "$file" --token-file "$scratch/reviewer.token"
	expect "$role: with acl = read, diff compares the tokens" 0 'Not checked: the Secrets of 2 declared clients'
	sed -i 's/read: \[web/write: [web/' "$file"
	run diff --values "$file" --token-file "$scratch/reviewer.token"
	expect "$role: and shows a change" 1 '\+ write access to web/'

	role=pipeline
	write_file 3 "$schedule" "$settings"
	run deploy --values "$file" --yes --timeout 10m
	expect "$role: deploy removes the clients" 0 'not all workloads could be read'
	check 'the agents are deleted' is_absent daemonset/consul-agent
	check 'the Secret is deleted' fails_with NotFound kubectl get secret consul-app-web -n "$users"
}

# --------------------------------------------------------------------------------------------------- operator

operator_uses_consul() {
	local pid
	run exec kv put greeting saved
	allowed 'exec' 0 'Data written'
	check "$role: shell" grep -q saved <(script -qec "'$KUBECTL_CONSUL' shell -n $namespace --as $namespace-$role" /dev/null \
		<<<$'consul kv get greeting\nexit\n')
	"$KUBECTL_CONSUL" ui -n "$namespace" --as "$namespace-$role" >"$scratch/ui" 2>/dev/null &
	pid=$!
	until_true 120 grep -q '^http://' "$scratch/ui"
	check "$role: ui" grep -qi '<title>Consul' <(curl -sL "$(head -n 1 "$scratch/ui")")
	kill "$pid"
	wait "$pid"
	run client app web
	allowed 'client app' 0
	check 'the application has a token' changed "$(secret_of consul-app-web CONSUL_HTTP_TOKEN)" ''
	run_until 0 health -o wide
	allowed 'health' 0 '^HEALTHY'
	run_report
	allowed 'report' 0 '^report saved'
	local withheld='dryRun=All' announced=('Not checked: server-side defaults, admission')
	run diff --values "$file"
	allowed 'diff predicts what the operator cannot change' 1 'replicas: 3 -> 5'
}

operator_rotates() {
	local what secret key before options
	while read -r what secret key; do
		before=$(secret_of "$secret" "$key")
		options=()
		[ "$what" != ca ] || options=(--pause=false) # The Role cannot look for clients in other namespaces.
		run rotate "$what" "${options[@]}" --timeout 10m </dev/null
		allowed "rotate $what" 0
		check "secret/$secret has changed" changed "$(secret_of "$secret" "$key")" "$before"
	done <<'END'
certs consul-tls tls\.crt
gossip-key consul-gossip gossip\.json
ca consul-ca tls\.crt
END
}

operator_backs_up() {
	run snapshot save "$scratch/saved.snap"
	allowed 'snapshot save' 0 '^snapshot saved'
	create_token snapshots >"$scratch/snapshots.token" <<<'acl = "write" agent_prefix "" { policy = "read" }'
	run_until 0 snapshot save "$scratch/second.snap" --token-file "$scratch/snapshots.token"
	expect 'the two ACL rules of permissions.md are sufficient for snapshot save' 0 '^snapshot saved'
	run snapshot verify "$scratch/saved.snap"
	allowed 'snapshot verify' 0 '^Consul v[0-9.]+.* restored '
	consul_in consul-0 kv put greeting overwritten >/dev/null
	run snapshot restore "$scratch/saved.snap" --yes
	allowed 'snapshot restore' 0
	check 'the key is restored' greeting_is saved

	run snapshot schedule --remove
	allowed 'snapshot schedule --remove' 0 '^cronjob.batch/consul-snapshot deleted'
	run snapshot schedule --schedule '0 0 1 1 *' --keep 2
	allowed 'snapshot schedule' 0 '^cronjob.batch/consul-snapshot created'
	check "$role: starts a job" kube create job first --from cronjob/consul-snapshot --as "$namespace-$role"
	check 'the job completes' kube wait job/first --for condition=complete --timeout 10m
	run snapshot list
	allowed 'snapshot list' 0 ' yes '
	run snapshot fetch "$scratch/fetched.snap"
	allowed 'snapshot fetch' 0 '^snapshot saved'
	run snapshot get latest no/such/key
	allowed 'snapshot get' 1 'has no key "no/such/key"'
	run snapshot restore latest --dry-run
	allowed 'snapshot restore latest' 0
}

operator_repairs() {
	local before
	before=$(field_of pod/consul-1 .metadata.uid)
	run restart consul-1 --yes --timeout 10m
	allowed 'restart' 0
	check 'the server has a new pod' changed "$(field_of pod/consul-1 .metadata.uid)" "$before"
	before=$(field_of pvc/data-consul-2 .metadata.uid)
	run replace consul-2 --yes --timeout 10m
	allowed 'replace' 0
	check 'the server has a new PVC' changed "$(field_of pvc/data-consul-2 .metadata.uid)" "$before"
	before=$(field_of pod/consul-1 '.status.containerStatuses[0].restartCount')
	run failover --pod consul-1 --probe --yes --timeout 10m
	allowed 'failover --probe' 0
	check 'the server was restarted' changed "$(field_of pod/consul-1 '.status.containerStatuses[0].restartCount')" "$before"

	lose consul-1 consul-2
	read_only_sees_outage
	run recover --yes
	allowed 'recover' 0 'HEALTHY'
	check 'three servers vote' until_true 120 exactly 3
	check 'the key is kept' greeting_is saved
}

operator_scales_down() {
	run scale 2 --force --delete-claims --yes --timeout 10m
	allowed 'scale' 0
	check 'two servers vote' until_true 120 exactly 2
	check 'the PVC is deleted' until_true 120 is_absent pvc/data-consul-2
	run reap consul-2 --prune --yes
	allowed 'reap' 0 'consul-2'
	is_pruned() { lacks '^consul-2 ' consul_in consul-0 members; }
	check 'the member is removed' until_true 120 is_pruned
}

test_operator() {
	local role=operator announced=("${cluster_wide[@]}") withheld=''
	operator_uses_consul
	operator_rotates
	operator_backs_up
	operator_repairs
	operator_scales_down

	announced=()
	check 'the optional ClusterRole is granted' grant_cluster_checks operator
	run_until 0 scale 3 --dry-run
	allowed 'with the ClusterRole, a plan skips no check' 0 'nothing was changed'
	run_report
	allowed 'with the ClusterRole, the report is complete' 0 '^report saved'
}

new_namespace roles
for role in read-only operator pipeline; do check "the $role Role is granted" grant "$role"; done
test_pipeline
test_read_only
test_declared_clients
test_operator
