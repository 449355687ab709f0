# shellcheck shell=bash
# https://github.com/hashicorp/consul-helm/issues/865
# The servers have a CPU limit of 100m, and clients ask for more than that allows.
# shellcheck disable=SC2154,SC2034

cause=CON135
says=(0 'CON135' 'has reached its CPU limit of 100m in [0-9]+ of the last' 'next kubectl set resources .*--limits=cpu=1')

options=(--deep)

put_large_value() { head -c 300000 /dev/zero | kube exec -i consul-0 -- consul kv put large -; }
make_state() {
	echo 'resources: {limits: {cpu: 100m}}' | deploy_ours --no-tls --values - && until_true 120 put_large_value &&
		kube run load --image "$E2E_IMAGE" --restart Never --command -- sh -c \
			'for i in 1 2 3 4 5 6 7 8; do while :; do wget -qO /dev/null consul-0.consul:8500/v1/kv/large; done & done; wait'
}

cure() { kube delete pod load --now && follow_advice && kube rollout status statefulset consul --timeout 10m; }
