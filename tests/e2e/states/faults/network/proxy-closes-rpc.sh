# shellcheck shell=bash
# https://github.com/hashicorp/consul/issues/5917
# Adapted. A stand-in for Istio's proxy accepts each RPC connection, and closes it without forwarding anything.
# shellcheck disable=SC2154,SC2034

cause=CON402
says=(2 'istio-proxy intercepts .* proves nothing .* guess istio-proxy breaks' 'next kubectl consul explain proxy-bypass')
also=CON324

make_state() {
	apply_with_proxy istio-proxy 'exec nc -ll -p 15006 -e sleep 1' && until_true 300 on_any log_has 'rpc error'
}

cure() { follow_advice | grep -w remove && remove_proxy; }
