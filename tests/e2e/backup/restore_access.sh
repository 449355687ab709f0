#!/usr/bin/env bash
# A restore does not change who has access, at any moment and with any number of clients. A killed restore is reported, and
# finishing it loses no write.
# shellcheck source=tests/e2e/support/advice/lib.sh
source "$(dirname "$0")/../support/advice/lib.sh"
# shellcheck source=tests/e2e/support/access/lib.sh
source "$(dirname "$0")/../support/access/lib.sh"
# shellcheck source=tests/e2e/support/backup/kills.sh
source "$(dirname "$0")/../support/backup/kills.sh"

follow_undo() { has_hint_after 'To undo the restore' 'consul snapshot restore' && follow; }

keys_in() { request "$token" GET "kv/$1?keys" | jq -r '.[]'; } # PREFIX
has_keys() { diff <(echo "$2") <(keys_in "$1" | wc -l); }      # PREFIX COUNT
write_keys() {                                                 # PREFIX COUNT
	consul_in consul-0 kv import "$(jq -cn "[range($2) | {key: \"$1\(.)\", value: \"eA==\"}]")"
}

start_cluster() {
	given deploy_ours --replicas 1 --no-tls --acls
	read_token
	address=$(ip_of consul-0)
	given eventually write_keys saved/ 20
}

# ----------------------------------------------------------------------------------------------------- access

# Prints the tokens.
add_clients() { # FIRST LAST
	local i
	for i in $(seq "$1" "$2"); do "$KUBECTL_CONSUL" client token "team-$i" -n "$namespace" --write-prefix shop/ || return; done
}
add_current() { add_clients "$@" >>"$scratch/current"; } # FIRST LAST

add_auth_method() {
	jwt=$(kube create token default --duration 3h) && let_review_tokens &&
		responds 200 "$token" PUT acl/policy -d '{"Name": "pods", "Rules": "key_prefix \"shop/\" { policy = \"read\" }"}' &&
		responds 200 "$token" PUT acl/role -d '{"Name": "pods", "Policies": [{"Name": "pods"}]}' &&
		responds 200 "$token" PUT acl/auth-method -d "$(kube get configmap kube-root-ca.crt -o json | jq --arg jwt "$jwt" '{Name: "pods",
			Type: "kubernetes", Config: {Host: "https://kubernetes.default.svc", CACert: .data["ca.crt"], ServiceAccountJWT: $jwt}}')" &&
		responds 200 "$token" PUT acl/binding-rule -d '{"AuthMethod": "pods", "BindType": "role", "BindName": "pods"}'
}
log_in() { request anonymous POST acl/login -d "{\"AuthMethod\": \"pods\", \"BearerToken\": \"$jwt\"}" | jq -er .SecretID; }

list_acls() {
	local kind
	for kind in tokens policies roles auth-methods binding-rules; do
		request "$token" GET "acl/$kind" | jq -eS 'sort_by(.AccessorID, .ID, .Name) | .[]' || return
	done
}
note_acls() { list_acls >"$scratch/acls"; }
has_same_acls() { list_acls | diff "$scratch/acls" -; }

# --restore-acls also brings back the snapshot's policies and logins.
has_same_tokens() { diff <(issued_tokens <"$scratch/acls") <(list_acls | issued_tokens); }
issued_tokens() { jq 'select(.AccessorID and .AuthMethod == null)'; }

probe_pid=''
at_exit '[ -z "$probe_pid" ] || kill "$probe_pid"'
start_probes() {
	prefix=shop/$EPOCHSECONDS/
	python3 tests/e2e/support/access/probe.py "$address" "$scratch/revoked" "$scratch/current" "$prefix" >"$scratch/probes" &
	probe_pid=$!
	given catch grep -q ^wrote "$scratch/probes"
}
probes() { grep -c "^$1" "$scratch/probes"; } # START
has_probed() { [ "$(probes revoked)" -ge "$1" ]; }

# Continues until every current token was used again.
stop_probes() { # WHEN
	given catch has_probed $(($(probes revoked) + $(wc -l <"$scratch/current") / 4 + 2))
	kill "$probe_pid" && wait "$probe_pid"
	probe_pid=''
	echo "#   $1: $(grep -v ^wrote "$scratch/probes" | sort | uniq -c | awk '{ printf "%s%s %s %s", comma, $1, $2, $3; comma = ", " }')"
}

check_probes() { # WHEN
	stop_probes "$1"
	check "$1: the revoked token is never accepted" test "$(probes 'revoked accepted')" = 0 -a "$(probes 'revoked denied')" -gt 0
	check "$1: a current token is never denied" test "$(probes 'current denied')" = 0 -a "$(probes 'current accepted')" -gt 0
}

# Omits the requests whose number depends on the elapsed time: renewals of the Lease, polls of the temporary pod, and the wait
# for a healthy cluster after the Lease was released.
count_requests() {
	sed '\,^POST .*/jobs$,,\,/exec$,d' "$scratch/requests" | tac | sed -n '\,^PUT .*/leases/,,$p' | grep '^[A-Z]' | grep -cv /leases/
}

# Sets $requests, and leaves the cluster with the data of the undo copy.
measure_restore() { # WHEN COMPARISON [OPTION…]
	given note_acls
	start_probes
	restore_until '' "$scratch/early.snap" "${@:3}"
	expect "$1: the snapshot is restored" 0 '^undo copy saved' '^snapshot restored'
	check_probes "$1"
	requests=$(count_requests)
	check "$1: the ACLs are unchanged" "$2"
	keys_in "$prefix" >"$scratch/kept"
	check "$1: the restore has removed the first write" lacks "^${prefix}0$" cat "$scratch/kept"
	check "$1: the printed undo returns it" eval 'follow_undo && keys_in "$prefix" | grep -x "${prefix}0"'
	keys_in "$prefix" >>"$scratch/kept"
	echo "#   $1: $requests requests ($(grep -c '^[A-Z]' "$scratch/requests") with polls);" \
		"$(sed -n 's/^wrote //p' "$scratch/probes" | grep -cvxFf "$scratch/kept") of $(probes wrote) acknowledged writes" \
		'are in neither the cluster nor the undo copy'
}

# The snapshot has the token that is then revoked.
save_and_revoke() {
	add_clients 0 0 >"$scratch/revoked" && succeeds snapshot save "$scratch/early.snap" --overwrite &&
		succeeds client token team-0 --remove
}

many_clients() {
	local requests few few_with_acls step prefix
	start_cluster
	given add_auth_method
	given succeeds snapshot schedule --schedule '0 0 1 1 *' --verify=false --storage-size 100Mi
	# Random data makes the upload longer than a frame.
	given responds 200 "$token" PUT kv/padding --data-binary @<(head -c 400000 /dev/urandom)
	given save_and_revoke
	given add_current 1 1
	answer_of log_in >>"$scratch/current"
	measure_restore '1 client' has_same_acls
	few=$requests
	measure_restore '1 client, --restore-acls' has_same_tokens --restore-acls
	few_with_acls=$requests

	given add_current 2 100
	given save_and_revoke
	given add_current 101 200
	given responds 200 "$(sed -n 2p "$scratch/current")" POST acl/logout
	sed -i "2s/.*/$(answer_of log_in)/" "$scratch/current"
	given succeeds client list -o json
	check 'the record has 200 clients' jq -e '[.items[] | select(.kind == "token" and .status == "ok")] | length == 200' <<<"$out"
	measure_restore '200 clients' has_same_acls
	check '200 clients need at most 10 more requests than one' test "$requests" -le $((few + 10)) -a "$few" -gt 0

	for step in before_copy after_copy during_upload at_confirmation during_remaining_steps; do
		start_probes
		check "a restore is killed ${step//_/ }" is_killed "${!step}" "$scratch/early.snap" --snapshot "$scratch/$step.snap"
		check_probes "killed ${step//_/ }"
		check "killed ${step//_/ }: the ACLs are unchanged" has_same_acls
	done
	given succeeds snapshot restore "$scratch/early.snap" --yes
	measure_restore '200 clients, --restore-acls' has_same_tokens --restore-acls
	check 'with --restore-acls, they also need at most 10 more' test "$requests" -le $((few_with_acls + 10))

	start_probes
	given responds 200 "$token" PUT snapshot --data-binary "@$scratch/early.snap"
	stop_probes 'without the plugin'
	check 'the probes notice a restore without the plugin' test "$(probes 'revoked accepted')" -gt 0 -a "$(probes 'current denied')" -gt 0
}

# ----------------------------------------------------------------------------------------- unfinished restores

# Sets $advice. The killed command's Lease must expire first.
reports_unfinished() { eventually reports CON128 'snapshot restore'; }
resolves_consul() { in_pod consul-0 nslookup -type=a consul.service.consul 127.0.0.1:8600; }

unfinished() {
	local newer
	start_cluster
	given succeeds client dns
	given eventually resolves_consul
	given succeeds snapshot schedule --schedule '0 0 1 1 *' --verify=false --storage-size 100Mi --now
	given succeeds client dns --remove
	given succeeds client app web --write-prefix web/
	newer=$(token_of web)
	given write_keys replaced/ 30

	given is_killed "$during_remaining_steps" latest
	given write_keys later/ 100
	check 'health reports a restore that was killed after its upload' reports_unfinished
	check 'CON128: the printed command finishes the restore' advice_cures CON128
	check 'finishing keeps the 100 later keys, so it has uploaded nothing' has_keys later/ 100
	check 'the data is from the snapshot' eval 'has_keys saved/ 20 && has_keys replaced/ 0'
	check 'a token that is newer than the snapshot works' responds 200 "$newer" PUT kv/web/a
	check 'a removed client dns stays removed' fails_with NXDOMAIN resolves_consul

	given is_killed "$at_confirmation" latest
	given has_keys later/ 0
	given write_keys between/ 50
	check 'health reports an upload whose confirmation was lost' reports_unfinished
	out=$(follow) err=''
	printf '%s\n' "$out" >"$scratch/repeated"
	check 'the printed command uploads again' eval 'show_last && has_keys between/ 0'
	check 'the printed undo returns the writes between the attempts' eval 'follow_undo && has_keys between/ 50'
	out=$(<"$scratch/repeated") err=''
	check 'the other printed command returns the data from before the first attempt' \
		eval 'has_hint_after "An earlier attempt" "consul snapshot restore" && follow && has_keys later/ 100'

	given is_killed "$after_copy" latest
	given reports_unfinished
	check 'CON128: the user can abandon the restore' page_cures CON128 accept-data-loss
	check 'the cluster then keeps its data' has_keys later/ 100

	ours snapshot restore latest --restore-acls --dry-run
	expect '--restore-acls names the access that it would return to DNS' 0 'These tokens get other permissions' '- requests without a token'
}

[ $# -gt 0 ] || set -- unfinished many_clients
run_parts "$@"
