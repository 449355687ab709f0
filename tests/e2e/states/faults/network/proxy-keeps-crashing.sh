# shellcheck shell=bash
# https://github.com/hashicorp/consul/issues/5917
# Adapted. RPC connections are redirected to a stand-in for Linkerd's proxy, which exits at every start.
# shellcheck disable=SC2154,SC2034

cause=CON314
says=(2 'redirected to linkerd-proxy, which is not running' 'next kubectl consul explain proxy-down'
	'consul-0 (CrashLoopBackOff|Error) alive [^.]+[.][0-9.]+ [1-9]' 'CON141 container linkerd-proxy .* error: no identity')
also='CON141 CON324'

make_state() {
	apply_with_proxy linkerd-proxy 'echo error: no identity; exit 1' &&
		until_true 300 on_all pod_is 'any(.status.containerStatuses[]; .restartCount >= 3)'
}

cure() { remove_proxy; }
