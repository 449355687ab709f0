# shellcheck shell=bash
# https://github.com/hashicorp/consul-helm/issues/245
# An application registers with the host name of its pod, which the cluster's DNS does not have. Its pods work, but all
# their checks are critical.
# shellcheck disable=SC2154,SC2034

cause=CON617
says=(0 'CON617 .* orders is the name of a pod' 'so CON608 .* orders .2 critical' 'next kubectl consul explain pod-name-address')

run_orders() {
	run_application orders 2 "CONSUL_HOST=consul-1.consul.$namespace.svc" <<-'END'
		put() {
			printf 'PUT /v1/%s HTTP/1.0\r\nContent-Length: %s\r\n\r\n%s' "$1" "${#2}" "$2" | nc -w 5 "$CONSUL_HOST" 8500
		}
		mkdir -p /tmp/www && echo UP >/tmp/www/health && httpd -p 8080 -h /tmp/www
		address=$(hostname ${PREFER_IP_ADDRESS:+-i})
		trap 'put "agent/service/deregister/$HOSTNAME" ""; exit' TERM
		until put agent/service/register '{"Name": "orders", "ID": "'$HOSTNAME'", "Address": "'$address'", "Port": 8080,
			"Check": {"HTTP": "http://'$address':8080/health", "Interval": "10s"}}' | grep ' 200 '; do sleep 3; done
		while :; do sleep 3600 & wait; done
	END
}

# Asks the agent: while the status stays the same, the catalog gets the output only after minutes.
both_checks() { # FILTER
	in_pod consul-1 wget -qO- http://127.0.0.1:8500/v1/agent/checks | jq -en "input | length == 2 and all($1)"
}

make_state() {
	apply_foreign . && until_true 300 is_settled consul && run_orders &&
		until_true 120 both_checks '.Output | contains("lookup orders-")'
}

cure() { kube set env deployment/orders PREFER_IP_ADDRESS=true && until_true 120 both_checks '.Status == "passing"'; }
