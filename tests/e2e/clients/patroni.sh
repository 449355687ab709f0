#!/usr/bin/env bash
# Real Patroni and PostgreSQL during changes to Consul. In each change, either no write fails and the primary stays, or the
# plan has named Patroni's leader lock in advance.
# shellcheck disable=SC2119 # agents_start needs no options
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"
the_rest_is_long 'Patroni and PostgreSQL during changes'
# shellcheck source=tests/e2e/support/applications/lib.sh
source tests/e2e/support/applications/lib.sh
# shellcheck source=tests/e2e/support/patroni/lib.sh
source tests/e2e/support/patroni/lib.sh

lock=service/pg/leader

set_up() {
	deploy_ours --acls && read_token && agents_start && as_user client app pg --key-prefix service/pg/ || return
	cat >"$scratch/spec.yaml" <<END
containers:
- name: patroni
  env:
  - name: PATRONI_CONSUL_TOKEN
    valueFrom: {secretKeyRef: {name: consul-app-pg, key: CONSUL_HTTP_TOKEN}}
END
	patroni_start "$scratch/spec.yaml" "consul: {host: 'consul-agent.$namespace.svc:8500', register_service: true}" &&
		patroni_writer_start
}

is_settled() { patroni_is_up && patroni_writes_after "$(($1 + 4))"; } # COUNT

# Runs the plugin, and waits until the client writes again. Sets $failed, and $before and $after to the primary and its timeline.
change() { # ARGUMENT…
	local first
	first=$(patroni_attempts | wc -l)
	before=$(answer_of patroni_members | grep leader)
	plugin "$@" --yes "${target[@]}"
	expect "$*" 0
	check "$*: the database accepts writes afterwards" until_true 600 is_settled "$(patroni_attempts | wc -l)"
	after=$(answer_of patroni_members | grep leader)
	patroni_attempts "$first" >"$scratch/attempts"
	failed=$(grep -c '^failed' "$scratch/attempts")
	echo "#   $*: $failed of $(wc -l <"$scratch/attempts") writes failed; before: $before; after: $after"
}

was_harmless() { [ "$failed" = 0 ] && [ -n "$before" ] && [ "$before" = "$after" ]; }
was_harmless_or_announced() { was_harmless || grep "^note: .*$lock" <<<"$out"; }

new_namespace patroni
users=$namespace target=(-n "$namespace")
check 'Consul, its agents, Patroni and a client start' set_up
[ "$failures" -eq 0 ] || exit 1

# The lab has one current Consul version, so the upgrade changes only the image's name. It replaces every server all the same.
for words in 'scale 4 --force' 'scale 3' "upgrade ${E2E_IMAGE#docker.io/}"; do
	# shellcheck disable=SC2086 # the command and its argument
	change $words
	check "$words: no write fails and the primary stays, or the plan named the lock" was_harmless_or_announced
done

# ------------------------------------------------------------------------------------ agents that start late

agent_uids() { kube get pods -l app.kubernetes.io/name=consul-agent -o 'jsonpath={.items[*].metadata.uid}'; }
patch_agents() { kube patch daemonset consul-agent -p "$1"; }

# This follows "Apply a new template with a plan" in the manual. The init container stands in for a slow image pull.
hold_new_template() {
	patch_agents '{"spec":{"updateStrategy":{"type":"OnDelete"}}}' &&
		as_user client agent | kubectl apply -f - &&
		patch_agents "spec: {template: {spec: {initContainers: [{name: late, image: '$E2E_IMAGE', command: [sleep, '25']}]}}}"
}
uids=$(agent_uids)
check 'the agents get a template that starts 25 s late' hold_new_template
primary_node=$(node_of "$(answer_of patroni_primary)")
plugin restart --agents --dry-run "${target[@]}"
expect 'the plan names the leader lock, and restarts its node last' 0 "^note: $primary_node has .*$lock" "^3 +$primary_node "
check 'no agent has restarted yet' test "$(agent_uids)" = "${uids:?}"

patronictl() { in_pod pg-0 patronictl -c /tmp/pg.yml "$@"; }
check 'Patroni is paused, as the manual advises' patronictl pause --wait
change restart --agents
check 'with Patroni paused, no write fails and the primary stays' was_harmless
check 'Patroni is resumed' patronictl resume --wait
check 'Patroni holds its lock again' until_true 300 patroni_is_up

uids=$(agent_uids)
patch_agents '{"spec":{"updateStrategy":{"type":"RollingUpdate"}}}' >/dev/null
check 'kubectl rollout status works again' agents_rolled_out
check 'returning to RollingUpdate restarts no agent' test "$(agent_uids)" = "${uids:?}"
