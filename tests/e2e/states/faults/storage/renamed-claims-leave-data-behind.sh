# shellcheck shell=bash
# https://github.com/hashicorp/consul-helm/issues/167
# Adapted. An upgrade creates the StatefulSet again with other names for its claims. The servers form a new, empty
# cluster, and an application misses its keys, which are on the former claims. In the report the StatefulSet's name
# changes, too.
# shellcheck disable=SC2154,SC2034

cause=CON119
says=(0 'CON119 .* data-consul-0' 'next kubectl describe pvc data-consul-.')

run_shop() {
	run_application shop 1 "CONSUL_HTTP_ADDR=consul.$namespace.svc:8500" <<-'END'
		while sleep 3; do
			timeout 10 wget -qO /dev/null "http://$CONSUL_HTTP_ADDR/v1/kv/config/shop/database" && echo 'settings loaded'
		done
	END
}

create_again() { # FILTER
	kube delete statefulset consul --cascade=foreground && apply_foreign "$1" && until_true 300 is_settled consul
}

make_state() {
	apply_foreign . && until_true 300 is_settled consul && until_true 120 consul_in consul-0 kv put config/shop/database postgres &&
		run_shop && until_true 120 last_said shop loaded &&
		create_again '(.set.spec.volumeClaimTemplates[0].metadata.name, container.volumeMounts[0].name) = "data-prod"' &&
		until_true 120 last_said shop ' 404 '
}

cure() { create_again . && kube delete pvc data-prod-consul-{0,1,2} && until_true 120 last_said shop loaded; }
