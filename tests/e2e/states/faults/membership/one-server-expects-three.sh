# shellcheck shell=bash
# https://github.com/hashicorp/consul-helm/issues/169
# Adapted. The replicas were set to 1, but bootstrap-expect is still 3. The server waits for two that never come.
# shellcheck disable=SC2154,SC2034

cause=CON402
says=(2 'cause the cluster was never bootstrapped: bootstrap_expect is 3' 'next kubectl edit statefulset consul')

make_state() {
	apply_foreign '.set.spec.replicas = 1' && until_true 300 log_has consul-0 'No cluster leader'
}

cure() { apply_bare '.set.spec.replicas = 1' -bootstrap-expect=1 && replace_pods; }
