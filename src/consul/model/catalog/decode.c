/* This file decodes Consul's responses into the entries of consul/model/catalog/catalog.h. */
#include <stdlib.h>

#include "consul/model/catalog/catalog.h"
#include "util/cidr.h"
#include "util/clock.h"
#include "util/json.h"

#define LOGIN_DESCRIPTION "token created via login"

/* Returns a copy of the string at path, or NULL if the string is missing or empty. */
static char *text_at(const cJSON *json, const char *path)
{
	const char *text = json_string_at(json, path);

	return str_is_empty(text) ? NULL : xstrdup(text);
}

static struct catalog_entry *add_entry(struct catalog *catalog, enum entry_kind kind, const char *id, const char *group)
{
	struct catalog_entry *entry = ARRAY_PUSH(catalog->entries, catalog->count);

	catalog->counts[kind]++;
	*entry = (struct catalog_entry){ .kind = kind, .id = xstrdup(id), .group = xstrdup(group) };
	return entry;
}

static int check_count(size_t count, const char *what, struct err *err)
{
	return count <= CATALOG_MAX
	           ? 0
	           : err_set(err, ERR_TOO_LARGE, "found more than the limit of %d %s", CATALOG_MAX, what);
}

static bool can_be_name(const char *text)
{
	return !str_is_empty(text) && !text[strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789-.")];
}

/*
 * Records the entry's pod, but only if `namespace_name` and `pod` are valid Kubernetes names. Without this check, an
 * unexpanded variable such as $(POD_NAME) would be mistaken for the name of a deleted pod.
 */
static void set_pod(struct catalog_entry *entry, const char *namespace_name, const char *pod, const char *uid)
{
	if (!can_be_name(namespace_name) || !can_be_name(pod))
		return;
	entry->namespace_name = xstrdup(namespace_name);
	entry->pod = xstrdup(pod);
	entry->uid = can_be_name(uid) ? xstrdup(uid) : NULL;
}

/* ------------------------------------------------------------------------------------------- instances */

/*
 * Returns true if an agent actively runs the check. The checks that consul-k8s creates have other types, and keep their
 * last status forever.
 */
static bool is_probe(const cJSON *check)
{
	static const char *const probes[] = { "http", "tcp", "udp", "grpc", "h2ping", "script", "docker", NULL };
	const char *type = json_string_at(check, "Type");

	if (!str_is_empty(type))
		return str_is_one_of(type, probes);
	return !str_is_empty(json_string_at(check, "Definition.HTTP")) ||
	       !str_is_empty(json_string_at(check, "Definition.TCP"));
}

/* Consul shows maintenance mode as a critical check. */
static bool is_maintenance(const char *check_id)
{
	return check_id &&
	       (str_starts_with(check_id, "_service_maintenance") || str_equal(check_id, "_node_maintenance"));
}

/*
 * Records what a health check reveals about its instance or node (enum check_sign). Of the node checks, only serfHealth
 * can set SIGN_FAILING, because a critical serfHealth check means that the node's agent has failed.
 */
static void take_check(struct catalog *catalog, const cJSON *json)
{
	const char *id = json_string_at(json, "CheckID"), *service = json_string_at(json, "ServiceID");
	const bool is_critical = str_equal(json_string_at(json, "Status"), "critical");
	const bool is_of_service = !str_is_empty(service);
	const bool signs[SIGNS] = {
		[SIGN_CRITICAL] = is_critical,
		[SIGN_FAILING] = is_critical && (is_of_service || str_equal(id, "serfHealth")),
		[SIGN_MAINTENANCE] = is_maintenance(id),
		[SIGN_PROBED] = !is_critical && is_of_service && is_probe(json),
		[SIGN_HEARTBEAT] = !is_critical && is_of_service && str_equal(json_string_at(json, "Type"), "ttl"),
		[SIGN_EXTERNAL] = str_equal(id, "externalNodeHealth"),
	};

	for (size_t sign = 0; sign < SIGNS; sign++)
		if (signs[sign])
			strv_add(&catalog->signs[sign], is_of_service ? service : "");
}

/*
 * Reads the pod and the origin of an instance from its metadata. Catalog sync records a pod only for the instances that
 * it creates from endpoints.
 */
static void take_meta(struct catalog_entry *entry, const cJSON *meta)
{
	static const char *const outside[] = { "nomad", "aws", "terraform", NULL };
	const char *source = json_string_at(meta, "external-source"), *uid = json_string_at(meta, "pod-uid");

	entry->is_external = source && str_is_one_of(source, outside);
	entry->is_synced = json_get(meta, "external-k8s-ns") != NULL;
	entry->synced_node = text_at(meta, "external-k8s-node-name");
	if (!entry->is_synced)
		set_pod(entry, json_string_at(meta, "k8s-namespace"), json_string_at(meta, "pod-name"), uid);
	else if (str_equal(json_string_at(meta, "external-k8s-ref-kind"), "Pod"))
		set_pod(entry, json_string_at(meta, "external-k8s-ns"), json_string_at(meta, "external-k8s-ref-name"),
		        uid);
}

int catalog_take_part(void *context, const cJSON *json, struct err *err)
{
	struct catalog *catalog = context;
	const char *id = json_string_at(json, "ID"), *service = json_string_at(json, "Service");
	struct catalog_entry *entry;

	if (!str_is_empty(json_string_at(json, "PeerName")))
		return 0;
	if (json_get(json, "CheckID")) {
		take_check(catalog, json);
		return check_count(++catalog->pending_checks, "checks on one node", err);
	}
	if (str_is_empty(id) || !service || str_equal(id, "consul"))
		return 0;
	entry = add_entry(catalog, ENTRY_INSTANCE, id, service);
	entry->address = cidr_canonical(json_string_at(json, "Address"));
	take_meta(entry, json_get(json, "Meta"));
	entry->destination = text_at(json, "Proxy.DestinationServiceID");
	entry->index = json_int_at(json, "ModifyIndex", 0);
	catalog->pending++;
	return check_count(catalog->counts[ENTRY_INSTANCE], "service instances", err);
}

/* ----------------------------------------------------------------------------------------------- nodes */

static int compare_entries(const void *a, const void *b)
{
	return entry_compare(a, b);
}

static bool has_sign(const struct catalog *catalog, const struct catalog_entry *entry, enum check_sign sign)
{
	return strv_search(&catalog->signs[sign], entry->id) || strv_search(&catalog->signs[sign], "");
}

static void adopt_instances(struct catalog *catalog, struct catalog_node *node)
{
	node->count = catalog->pending;
	node->first = catalog->count - node->count;
	for (size_t sign = 0; sign < SIGNS; sign++)
		strv_sort(&catalog->signs[sign]);
	if (node->count > 1)
		qsort(catalog->entries + node->first, node->count, sizeof(*catalog->entries), compare_entries);
	for (size_t i = node->first; i < catalog->count; i++) {
		struct catalog_entry *entry = &catalog->entries[i];

		entry->node = node;
		entry->is_external |= has_sign(catalog, entry, SIGN_EXTERNAL);
		entry->is_critical = has_sign(catalog, entry, SIGN_CRITICAL);
		entry->is_failing =
		    has_sign(catalog, entry, SIGN_FAILING) && !has_sign(catalog, entry, SIGN_MAINTENANCE);
		entry->is_probed = has_sign(catalog, entry, SIGN_PROBED);
		entry->has_heartbeat = has_sign(catalog, entry, SIGN_HEARTBEAT);
		if (!entry->address)
			entry->address = xstrdup_null(node->address);
	}
	catalog->pending = catalog->pending_checks = 0;
	for (size_t sign = 0; sign < SIGNS; sign++)
		strv_release(&catalog->signs[sign]);
}

static void add_node_entry(struct catalog *catalog, enum entry_kind kind, struct catalog_node *node)
{
	struct catalog_entry *entry = add_entry(catalog, kind, node->name, "");

	entry->node = node;
	entry->address = xstrdup_null(node->address);
}

int catalog_take_node(void *context, const cJSON *json, struct err *err)
{
	struct catalog *catalog = context;
	const char *name = json_string_at(json, "Node");
	const bool is_imported = !str_is_empty(json_string_at(json, "PeerName"));
	struct catalog_node *node;

	if (str_is_empty(name) || (is_imported && catalog->pending > 0))
		return err_set(err, ERR_PROTOCOL,
		               "Consul returned an invalid catalog node: either the node has no name, or it was "
		               "imported from a cluster peer but has local service instances");
	if (is_imported)
		return 0;
	node = xcalloc(1, sizeof(*node));
	*ARRAY_PUSH(catalog->nodes, catalog->node_count) = node;
	node->name = xstrdup(name);
	node->address = cidr_canonical(json_string_at(json, "Address"));
	node->pod = text_at(json, "Meta|pod-name");
	node->host_ip = cidr_canonical(json_string_at(json, "Meta|host-ip"));
	node->is_virtual = str_equal(json_string_at(json, "Meta|synthetic-node"), "true") &&
	                   str_is_empty(json_string_at(json, "ID")) && str_ends_with(name, CATALOG_VIRTUAL_SUFFIX);
	if (str_equal(json_string_at(json, "Meta|external-node"), "true"))
		strv_add(&catalog->signs[SIGN_EXTERNAL], "");
	adopt_instances(catalog, node);
	if (node->is_virtual)
		add_node_entry(catalog, ENTRY_NODE, node);
	return check_count(catalog->node_count, "nodes", err);
}

void catalog_take_members(struct catalog *catalog, const struct agent_view *view)
{
	for (size_t i = 0; i < catalog->node_count; i++) {
		struct catalog_node *node = catalog->nodes[i];
		const struct member *member = node->is_virtual ? NULL : agent_view_member_by_name(view, node->name);

		node->has_agent = member != NULL;
		node->has_live_agent = member && member->status == MEMBER_ALIVE;
		if (member && member->status == MEMBER_FAILED && !member->is_server)
			add_node_entry(catalog, ENTRY_AGENT, node);
	}
}

/* ---------------------------------------------------------------------------------------------- tokens */

int catalog_take_token(void *context, const cJSON *json, struct err *err)
{
	struct catalog *catalog = context;
	const char *accessor = json_string_at(json, "AccessorID"), *method = json_string_at(json, "AuthMethod");
	const char *description = json_string_at(json, "Description"), *pod, *slash;
	_cleanup_json_ cJSON *meta = NULL;
	struct catalog_entry *entry;

	if (str_is_empty(accessor) || str_is_empty(method) || !description ||
	    !str_starts_with(description, LOGIN_DESCRIPTION))
		return 0;
	/* The metadata follows after ": ", unless the login had none. */
	description += strlen(LOGIN_DESCRIPTION);
	description += strspn(description, ": ");
	meta = json_parse_or_null(description, strlen(description));
	pod = json_string_at(meta, "pod");
	slash = pod ? strchr(pod, '/') : NULL;
	entry = add_entry(catalog, ENTRY_TOKEN, accessor, method);
	entry->never_expires = !json_string_at(json, "ExpirationTime");
	if (slash) {
		_cleanup_free_ char *namespace_name = xstrndup(pod, (size_t)(slash - pod));

		set_pod(entry, namespace_name, slash + 1, json_string_at(meta, "pod-uid"));
		/*
		 * Older releases of consul-k8s record the pod as "NAMESPACE/", without a name, if the pod had not been
		 * named yet when the sidecar was injected.
		 */
		if (!slash[1] && can_be_name(namespace_name) &&
		    clock_parse_rfc3339(json_string_at(json, "CreateTime"), &entry->created_at) == 0 &&
		    entry->created_at > 0)
			entry->namespace_name = TAKE(namespace_name);
	}
	entry->index = json_int_at(json, "ModifyIndex", 0);
	entry->is_shared = !json_bool_at(json, "Local", false);
	return check_count(catalog->counts[ENTRY_TOKEN], "login tokens", err);
}
