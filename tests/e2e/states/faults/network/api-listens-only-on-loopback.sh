# shellcheck shell=bash
# https://github.com/hashicorp/docker-consul/issues/16
# Adapted. The servers have no client address, so their API listens on 127.0.0.1. Probes inside the pods pass, and all
# other pods are refused.
# shellcheck disable=SC2154,SC2034

cause=CON601
says=(0 'CON601' 'only on its loopback address' 'next kubectl edit statefulset consul')

run_web() {
	run_application web 1 "CONSUL_HTTP_ADDR=consul.$namespace.svc:8500" <<-'END'
		while sleep 3; do wget -qO /dev/null "http://$CONSUL_HTTP_ADDR/v1/catalog/services" && echo 'services refreshed'; done
	END
}

make_state() {
	apply_foreign 'container.args -= ["-client=0.0.0.0"]' && until_true 300 is_settled consul &&
		run_web && until_true 120 last_said web 'Connection refused'
}

cure() { apply_foreign . && replace_pods && until_true 300 is_settled consul && until_true 120 last_said web refreshed; }
