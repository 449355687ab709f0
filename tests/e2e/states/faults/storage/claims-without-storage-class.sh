# shellcheck shell=bash
# https://github.com/hashicorp/consul-helm/issues/284
# The claims have no StorageClass, and there is no volume for them. No server is scheduled.
# shellcheck disable=SC2154,SC2034

cause=CON103
says=(2 'CON103' 'cause Kubernetes reports .*no storage class is set' 'next kubectl describe storageclasses')

make_state() {
	apply_foreign '.set.spec.volumeClaimTemplates[0].spec.storageClassName = ""' &&
		until_true 300 on_all is_unschedulable
}

cure() { remove_foreign && apply_foreign .; }
