/* What a cluster is, and what a request changes, by the keys of a values file. */
#include "existing.h"
#include "util/json.h"
#include "util/mem.h"

/* existing->cluster_domain has that of the run's request, whichever request this is. */
static const char *domain_of(const struct deploy_request *request, const struct deploy_existing *existing)
{
	if (request->cluster_domain || existing->certified_domain)
		return request->cluster_domain ? request->cluster_domain : existing->certified_domain;
	return cJSON_GetStringValue(json_get(json_at(existing->set, "metadata.annotations"), DEPLOY_ANNOTATION_DOMAIN));
}

static cJSON *definition_of(const struct deploy_request *request, const struct deploy_existing *existing)
{
	const struct manifest_settings settings = deploy_resolve(request, existing);
	const enum manifest_acls acls = deploy_wanted_acls(request, existing);
	const char *size = json_string_at(deploy_live_claim(existing->set), "spec.resources.requests.storage");
	const char *domain = domain_of(request, existing), *policy = acls == MANIFEST_ACLS_DENY ? "deny" : "allow";

	if (!size || !manifest_same_quantity(size, settings.storage_size))
		size = settings.storage_size;
	if (domain && certificate_same_domain(domain, CERTIFICATE_DOMAIN))
		domain = NULL;
	/* clang-format off */
	return json_object(
		"replicas", json_int(request->replicas ? request->replicas : settings.replicas),
		"image", json_string(settings.image),
		"datacenter", json_string(settings.datacenter),
		"tls", json_bool(deploy_wanted_tls(request, existing) != MANIFEST_TLS_OFF),
		"acls", json_bool(acls != MANIFEST_ACLS_OFF),
		"aclDefaultPolicy", json_string(acls == MANIFEST_ACLS_OFF ? NULL : policy),
		"mesh", json_bool(settings.mesh),
		"metrics", json_bool(settings.metrics),
		"storageSize", json_string(size),
		"storageClass", json_string(settings.storage_class),
		"clusterDomain", json_string(domain),
		"licenseSecret", json_string(request->license_secret ? request->license_secret
								     : manifest_license_secret_of(existing->set)),
		NULL);
	/* clang-format on */
}

static cJSON *present_definition(const struct deploy_request *request, const struct deploy_existing *existing)
{
	return definition_of(
	    &(struct deploy_request){ .namespace_name = request->namespace_name, .name = request->name }, existing);
}

int deploy_read_definition(struct kube_client *client, const struct deploy_request *request, int64_t deadline_ms,
                           cJSON **ret_definition, struct err *err)
{
	_cleanup_(deploy_existing_release) struct deploy_existing existing = DEPLOY_EXISTING_INIT;

	if (deploy_read_existing(client, request, deadline_ms, &existing, err) < 0)
		return -1;
	if (!existing.set)
		return err_set(err, ERR_NOT_FOUND, "statefulset.apps/%s was deleted during this run", request->name);
	*ret_definition = present_definition(request, &existing);
	return 0;
}

static char *text_of(const cJSON *value)
{
	if (cJSON_IsString(value))
		return str_visible(value->valuestring, 0);
	return value ? json_text(value) : xstrdup("(none)");
}

/* How often all servers are replaced for a change of this key; 0: that is not for this key to say. */
static int count_stages(const char *key, const struct deploy_request *request, const struct deploy_existing *existing)
{
	const enum manifest_tls wanted = deploy_wanted_tls(request, existing);
	int stages = 0;

	if (!deploy_has_servers(existing))
		return 0;
	if (str_equal(key, "acls"))
		return deploy_wanted_acls(request, existing) == MANIFEST_ACLS_DENY ? 2 : 1;
	for (enum manifest_tls tls = manifest_tls_of(existing->config); str_equal(key, "tls") && tls != wanted;
	     stages++)
		tls = manifest_next_tls(tls, wanted);
	return stages;
}

/* An option says what the user wants now. In a file such a line is easily overlooked. */
static void add_weakening(const char *key, const char *before, const char *after, struct strv *losses)
{
	static const char *const rows[][3] = {
		{ "tls", "true", "RPC and the HTTP API are no longer encrypted" },
		{ "aclDefaultPolicy", "deny", "requests without a token may read and write" },
		{ "mesh", "true", "services get no more certificates" },
		{ "metrics", "true", "Prometheus gets no more metrics" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		if (str_equal(key, rows[i][0]) && str_equal(before, rows[i][1]))
			strv_addf(losses, "%s: %s -> %s: %s", key, before, after, rows[i][2]);
}

/* An absent key keeps what the cluster has, so the revert of a commit that has added one changes no setting. */
static void list_unsaid(const struct deploy_request *request, struct deploy_plan *plan)
{
	_cleanup_json_ cJSON *of_new = definition_of(request, &(struct deploy_existing){ 0 });

	JSON_FOR_EACH (item, plan->definition) {
		_cleanup_free_ char *kept = text_of(item), *usual = text_of(json_get(of_new, item->string));

		if (!str_equal(kept, usual) &&
		    !(str_equal(item->string, "storageSize") && manifest_same_quantity(kept, usual)))
			strv_addf(&plan->unsaid, "%s: %s", item->string, kept);
	}
}

void deploy_define(const struct deploy_request *request, const struct deploy_existing *existing,
                   struct deploy_plan *plan)
{
	_cleanup_json_ cJSON *present = existing->set ? present_definition(request, existing) : NULL;

	plan->definition = definition_of(request, existing);
	if (!present)
		return;
	if (request->values)
		list_unsaid(request, plan);
	JSON_FOR_EACH (item, plan->definition) {
		_cleanup_free_ char *before = text_of(json_get(present, item->string)), *after = text_of(item);
		const int stages = count_stages(item->string, request, existing);

		if (str_equal(before, after))
			continue;
		strv_add(&plan->changed_keys, item->string);
		if (stages > 1)
			strv_addf(&plan->changes, "%s: %s -> %s, in %d stages; each replaces all servers", item->string,
			          before, after, stages);
		else
			strv_addf(&plan->changes, "%s: %s -> %s", item->string, before, after);
		if (json_get(request->keys, item->string))
			add_weakening(item->string, before, after, &plan->losses);
	}
}
