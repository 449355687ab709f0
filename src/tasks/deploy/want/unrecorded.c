#include "unrecorded.h"

#include "consul/definition/record_configmap.h"

static int refuse_unknown(const struct deploy_request *request, const struct deploy_existing *existing,
                          const struct strv *unknown, const struct strv *options, struct err *err)
{
	_cleanup_free_ char *what = strv_join(unknown, ", ", " and "), *words = strv_join(options, " ", " ");
	const bool is_seen = existing->data.known;

	err_set(err, ERR_REFUSED,
	        "there %s data from an earlier cluster \"%s\"%s, but %sconfigmap/%s" RECORD_SUFFIX
	        " %s, so its %s %s unknown",
	        is_seen ? "is" : "may be", request->name,
	        is_seen ? "" : " (its Secrets exist, and you do not have permission to list PVCs)",
	        existing->record ? "" : "no ", request->name,
	        existing->record ? "is damaged or was not created by deploy" : "describes that cluster", what,
	        unknown->count == 1 ? "is" : "are");
	return printed_hint(
	    err, deploy_target(request),
	    "specify the options that the cluster had, at least: %s\nalso specify --mesh, --metrics, --set-config and "
	    "--values, if it had them\nif you do not need the data: kubectl consul uninstall --delete-data "
	    "--keep-backups {set}",
	    words);
}

/*
 * Refuses to recreate the cluster if its Consul version, its datacenter, or whether it used ACLs is unknown. The
 * existing data depends on the first two settings, and the ACLs protect that data.
 */
static int check_given(const struct deploy_request *request, const struct deploy_existing *existing, struct err *err)
{
	const struct {
		bool is_known;
		const char *what, *option;
	} rows[] = {
		{ request->given.image != NULL, "version of Consul", "--image IMAGE" },
		{ request->given.datacenter || existing->certified_datacenter, "datacenter", "--datacenter NAME" },
		{ deploy_names_acls(request) || existing->acl.there || (existing->acl.known && existing->gossip.there),
		  "use of ACLs", "--acls=true|false" },
	};
	_cleanup_strv_ struct strv unknown = STRV_INIT, options = STRV_INIT;

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		if (!rows[i].is_known) {
			strv_add(&unknown, rows[i].what);
			strv_add(&options, rows[i].option);
		}
	return unknown.count > 0 ? refuse_unknown(request, existing, &unknown, &options, err) : 0;
}

static void add_unknown(const struct deploy_request *request, const struct deploy_existing *existing,
                        struct strv *losses)
{
	if (!deploy_names_acls(request) && existing->acl.there)
		strv_add(losses,
		         "the default ACL policy \"allow\", if the cluster had it (specify --acl-default-policy)");
	if (request->given.tls == TRISTATE_UNSET && !existing->tls.known)
		strv_add(losses,
		         "access over plain HTTP, if the earlier cluster ran without TLS (specify --tls or --no-tls)");
	if (!existing->data.known && !request->given.replicas)
		strv_add(losses, "the number of servers, if it was not the default (specify --replicas)");
	if (request->given.mesh == TRISTATE_UNSET)
		strv_add(losses, "the service mesh setting, if the mesh was enabled (specify --mesh or --mesh=false)");
	if (!request->extra && !json_get(request->values, "config"))
		strv_add(losses, "Consul settings, if the cluster had any (specify --set-config FILE or '{}')");
	if (!request->values)
		strv_add(losses, "settings from a values file, if the cluster had any (specify --values FILE)");
}

int deploy_complete_request(const struct deploy_existing *existing, struct deploy_wanted *wanted, struct err *err)
{
	struct deploy_request *request = &wanted->request;
	const struct deploy_data *data = &existing->data;
	/* If the user lacks permission to list PVCs, the Secrets are the only indication that data exists. */
	bool has_some =
	    data->known ? data->servers > 0 && (data->labelled || existing->gossip.there) : existing->gossip.there;

	if (has_some && check_given(request, existing, err) < 0)
		return -1;
	if (has_some)
		add_unknown(request, existing, &wanted->losses);
	if (has_some && !deploy_names_acls(request) && existing->acl.there) {
		request->given.acls = TRISTATE_YES;
		strv_addf(&wanted->warnings, "ACLs remain enabled, because secret/%s-acl exists", request->name);
	}
	if (!has_some)
		return 0;
	/* check_given has made sure that the Secret with the servers' tokens does not exist. */
	request->infers_acls = !deploy_names_acls(request);
	if (request->infers_acls)
		request->given.acls = TRISTATE_NO;
	if (request->given.tls == TRISTATE_UNSET && existing->tls.known && !existing->tls.there &&
	    existing->gossip.there)
		request->given.tls = TRISTATE_NO;
	settings_complete(&request->given, &(struct cluster_settings){ .datacenter = existing->certified_datacenter,
	                                                               .replicas = data->servers,
	                                                               .storage_size = data->size,
	                                                               .storage_class = data->class });
	return 0;
}
