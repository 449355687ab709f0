# shellcheck shell=bash
# https://github.com/hashicorp/consul-helm/issues/264
# A fault of Helm has dropped the retry-join flags from the StatefulSet. Each server waits alone.
# shellcheck disable=SC2154,SC2034

cause=CON303
also=CON326
says=(2 'cause it has no retry_join.* so CON402' 'next kubectl exec' 'then that remedy is temporary')

make_state() {
	apply_bare . -bootstrap-expect=3 && until_true 300 on_all log_has 'No cluster leader'
}

cure() { apply_foreign . && replace_pods; }
