# shellcheck shell=bash
# https://github.com/helm/charts/issues/1067
# All servers have the same node ID, and refuse each other. In the report it comes from their common host; here from a
# flag.
# shellcheck disable=SC2154,SC2034

cause=CON311
says=(2 'CON311 .* so CON402' 'next kubectl edit statefulset consul')

make_state() {
	apply_foreign . -node-id="$(</proc/sys/kernel/random/uuid)" &&
		until_true 300 on_all has_no_leader &&
		until_true 180 on_any log_has 'conflicting node ID'
}

cure() { apply_foreign . && replace_pods; }
