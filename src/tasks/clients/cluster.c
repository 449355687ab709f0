#include "tasks/clients/cluster.h"

#include "consul/manifest/user_config.h"

/* Returns the settings for clients, which work now and after the remaining TLS stages of a paused deploy. */
static struct manifest_settings live_settings(const struct clients_request *request,
                                              const struct deploy_existing *existing)
{
	struct manifest_settings settings = deploy_present_settings(request->target, existing);
	_cleanup_json_ cJSON *extra = user_config_keys(existing->extra);

	settings.names = manifest_names_of_image(settings.image);
	settings.mesh = manifest_mesh_of(existing->config) || manifest_mesh_of(extra);
	/* Only a deploy copies the CA of another issuer to the ConfigMap, so that copy can expire unattended. */
	if (!existing->is_ca_published || existing->renewer)
		settings.bundle = NULL;
	if (unfinished_deploy_of(existing->set).goal.ends_without_tls)
		settings.tls = MANIFEST_TLS_OFF;
	return settings;
}

static int check_cluster(const struct clients_request *request, const struct deploy_existing *existing, struct err *err)
{
	_cleanup_free_ char *resource = xasprintf("statefulset.apps/%s", request->target.set_name);

	if (!existing->set) {
		err_set(err, ERR_NOT_FOUND, "%s does not exist", resource);
		return err_hint(err, "deploy the servers first, or select another cluster with -n and --name");
	}
	if (!manifest_is_ours(existing->set) || !existing->config) {
		err_set(err, ERR_REFUSED,
		        "%s was not created by kubectl consul, so the plugin does not know which Secrets it uses",
		        resource);
		return err_hint(err, "configure the client manually, or with the tool that created the StatefulSet");
	}
	return 0;
}

int clients_read_cluster(struct kube_client *client, const struct clients_request *request, int64_t deadline_ms,
                         struct deploy_existing *ret_existing, struct manifest_settings *ret_settings, struct err *err)
{
	if (deploy_read_existing(client, request->target, deadline_ms, ret_existing, err) < 0 ||
	    check_cluster(request, ret_existing, err) < 0)
		return -1;
	*ret_settings = live_settings(request, ret_existing);
	return 0;
}
