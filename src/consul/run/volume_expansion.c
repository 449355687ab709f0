#include "consul/run/volume_expansion.h"

#include <string.h>

#include "consul/model/volume_spec.h"
#include "kube/rest/patch.h"
#include "kube/rest/resource.h"
#include "util/mem.h"

int volumes_expand(const struct consul_cluster *cluster, const char *claim, const char *size, bool as_test,
                   bool *ret_can, struct err *err)
{
	_cleanup_free_ char *path = kube_object_path(KUBE_CLAIMS, cluster->namespace_name, claim);
	struct kube_patch patch = { .path = path,
		                    .dry_run = as_test,
		                    .deadline_ms = cluster_deadline(cluster, REQUEST_REQUIRED) };

	*ret_can = kube_patch(cluster->client, &patch, volume_spec_claim((struct volume_spec){ .size = size }), NULL,
	                      err) == 0;
	if (*ret_can)
		return 0;
	if (!as_test || !strstr(err->message, "must support resize"))
		return err_wrap(err, "cannot expand persistentvolumeclaim/%s to %s", claim, size);
	err_release(err);
	return 0;
}
