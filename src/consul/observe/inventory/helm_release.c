#include "consul/observe/inventory/helm_release.h"

#include <string.h>

#include "kube/objects/secret.h"
#include "kube/rest/resource.h"
#include "util/base64.h"
#include "util/buf.h"
#include "util/gzip.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"
#include "util/yaml.h"

/* A Secret holds at most one megabyte. The release of HashiCorp's chart unpacks to a few megabytes. */
#define PACKED_MAX  ((size_t)2 * 1024 * 1024)
#define RELEASE_MAX ((size_t)32 * 1024 * 1024)
#define SEPARATOR   "\n---\n"

int helm_release_unpack(const cJSON *secret, cJSON **ret_release, struct err *err)
{
	_cleanup_buf_ struct buf value = { .max = PACKED_MAX, .secret = true };
	_cleanup_buf_ struct buf packed = { .max = PACKED_MAX, .secret = true };
	_cleanup_buf_ struct buf text = { .max = RELEASE_MAX, .secret = true };

	if (secret_bytes(secret, "release", &value, err) < 0 || base64_decode(buf_text(&value), &packed, err) < 0)
		return -1;
	if (gzip_decompress(packed.data, packed.len, &text) < 0)
		return err_set(err, ERR_INVALID, "the release is damaged, or too large");
	return json_parse(buf_text(&text), text.len, ret_release, err);
}

/*
 * Returns the replicas and updateStrategy of the StatefulSet in this YAML document, or NULL if the document is another
 * object.
 */
static cJSON *spec_in(const char *document, size_t length, const char *set_name)
{
	_cleanup_secret_ char *text = xstrndup(document, length);
	_cleanup_json_secret_ cJSON *object = NULL;
	_cleanup_err_ struct err invalid = ERR_INIT;

	/* Most of the manifest is CustomResourceDefinitions, which need not be parsed. */
	if (!strstr(text, "StatefulSet") || yaml_parse_first(text, length, &object, &invalid) < 0 ||
	    !str_equal(json_string_at(object, "kind"), "StatefulSet") ||
	    !str_equal(json_string_at(object, "metadata.name"), set_name))
		return NULL;
	return json_object("replicas", cJSON_Duplicate(json_at(object, "spec.replicas"), true), "updateStrategy",
	                   cJSON_Duplicate(json_at(object, "spec.updateStrategy"), true), NULL);
}

/* The user's values take precedence over the defaults of a parent chart. Both can address Consul as a subchart. */
static void read_ca_key(const cJSON *release, struct owner *owner)
{
	static const char *const places[] = { "config", "config.consul", "chart.values", "chart.values.consul" };

	for (size_t i = 0; i < ARRAY_SIZE(places) && !owner->ca_key_secret; i++) {
		const cJSON *value = json_at(json_at(release, places[i]), "global.tls.caKey");

		if (str_is_empty(json_string_at(value, "secretName")))
			continue;
		owner->ca_key_secret = xstrdup(json_string_at(value, "secretName"));
		owner->ca_key_entry = xstrdup_null(json_string_at(value, "secretKey"));
	}
}

int helm_release_decode(const cJSON *secret, const char *set_name, struct owner *owner, struct err *err)
{
	_cleanup_json_secret_ cJSON *release = NULL;

	if (helm_release_unpack(secret, &release, err) < 0)
		return -1;
	for (const char *at = json_string_at(release, "manifest"); at && !owner->spec;) {
		const char *end = strstr(at, SEPARATOR);

		owner->spec = spec_in(at, end ? (size_t)(end - at) : strlen(at), set_name);
		at = end ? end + strlen(SEPARATOR) : NULL;
	}
	if (!owner->spec)
		return err_set(err, ERR_NOT_FOUND, "the release has no StatefulSet \"%s\"", set_name);
	/*
	 * Read from the release whether Helm uses server-side apply. The Helm version is not enough to tell, because
	 * Helm 4 keeps the apply method of the previous revision, which Helm 3 may have created.
	 */
	if (owner->kind == OWNER_HELM)
		owner->applies = str_equal(json_string_at(release, "apply_method"), "ssa");
	/*
	 * Record the chart version only if Consul's chart is the release's top-level chart. The version is used to
	 * print `helm upgrade` commands. If Consul's chart is a subchart, the names of the Helm values in those
	 * commands would be wrong.
	 */
	if (str_equal(json_string_at(release, "chart.metadata.name"), "consul"))
		replace_string(&owner->chart_version, xstrdup_null(json_string_at(release, "chart.metadata.version")));
	read_ca_key(release, owner);
	owner->has_expect = json_int_at(release, "config.server.bootstrapExpect", 0) > 0;
	if (json_int_at(owner->spec, "replicas", -1) >= 0) {
		owner->replicas_known = true;
		owner->replicas = json_int_at(owner->spec, "replicas", 0);
	}
	return 0;
}

/* Returns the newest revision. After an interrupted upgrade, several revisions have the status "deployed". */
static const cJSON *newest_of(const cJSON *list)
{
	const cJSON *newest = NULL;

	JSON_FOR_EACH (item, json_get(list, "items")) {
		const char *name = json_string_at(item, "metadata.name");

		if (name && (!newest || str_compare_natural(name, json_string_at(newest, "metadata.name")) > 0))
			newest = item;
	}
	return newest;
}

/* If no revision is deployed, reads a failed one, because a first installation that times out leaves its objects. */
static int read_in(struct kube_client *client, const char *namespace_name, const char *status,
                   struct cluster_state *state, int64_t deadline_ms, struct err *err)
{
	struct owner *owner = &state->owner;
	_cleanup_buf_ struct buf query = BUF_TEXT;
	_cleanup_json_secret_ cJSON *list = NULL;
	_cleanup_err_ struct err unusable = ERR_INIT;
	_cleanup_free_ char *path = NULL;

	if (!owner->release || !namespace_name || owner->spec)
		return 0;
	buf_addf(&query, "labelSelector=owner=helm,status=%s,name=", status);
	buf_add_url(&query, owner->release);
	path = kube_list_path(KUBE_SECRETS, namespace_name, buf_text(&query));
	if (kube_get_optional(client, path, deadline_ms, &list, err) < 0)
		return -1;
	if (list && !newest_of(list) && owner->is_chart && str_equal(status, "deployed"))
		return read_in(client, namespace_name, "failed", state, deadline_ms, err);
	if (helm_release_decode(newest_of(list), state->set.name, owner, &unusable) < 0)
		err_release(&unusable);
	return 0;
}

int helm_release_read(struct kube_client *client, struct cluster_state *state, int64_t deadline_ms, struct err *err)
{
	const struct owner *owner = &state->owner;

	if (read_in(client, owner->release_namespace, "deployed", state, deadline_ms, err) < 0)
		return -1;
	return str_equal(owner->flux_namespace, owner->release_namespace)
	           ? 0
	           : read_in(client, owner->flux_namespace, "deployed", state, deadline_ms, err);
}
