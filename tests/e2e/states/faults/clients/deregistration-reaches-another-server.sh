# shellcheck shell=bash
# https://github.com/hashicorp/consul/issues/7653
# An application registers through the servers' Service. Its deregistrations mostly reach another server, and fail.
# shellcheck disable=SC2154,SC2034

cause=CON607
says=(0 'CON607 requests from deployment/shop .* PUT /v1/agent/service/deregister' 'cause the requests of one client reach several .* sessionAffinity'
	'[0-9]+ service instances may be dead' 'next kubectl consul health --from')

make_state() {
	deploy_ours --no-tls && run_application shop 1 "CONSUL_HTTP_ADDR=consul-client.$namespace.svc:8500" <<-'END'
		while n=$((n + 1)); do
			echo "service { name=\"shop\" id=\"shop-$n\" check { ttl=\"1h\" } }" >/tmp/shop.hcl
			consul services register /tmp/shop.hcl && sleep 3 && consul services deregister "-id=shop-$n"
		done
	END
}

deregisters() { [ "$(kube logs -l app=shop --tail 16 | grep -c Deregistered)" = 8 ]; }

cure() {
	kube patch service consul-client -p '{"spec":{"sessionAffinity":"ClientIP"}}' && until_true 180 deregisters &&
		kube delete deployment shop --cascade=foreground && "$KUBECTL_CONSUL" reap --services --dead shop -n "$namespace" --yes
}
