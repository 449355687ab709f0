# shellcheck shell=bash
# https://github.com/hashicorp/consul-helm/issues/524
# Adapted. A new installation with one server gets a PVC of a former one with three servers. The user discards the data.
# shellcheck disable=SC2154,SC2034

cause=CON401
says=(2 'or to delete that data permanently.* kubectl delete pvc data-consul-0 data-consul-1 data-consul-2'
	'next kubectl get statefulset consul')

make_state() { reinstall_as_single; }

cure() {
	follow_advice discardCommand && until_true 300 consul_in consul-0 kv put new written &&
		[ "$(consul_in consul-0 kv get -recurse)" = new:written ] &&
		[ "$(kube get pvc -o name)" = persistentvolumeclaim/data-consul-0 ]
}
