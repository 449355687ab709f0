#include "consul/model/migrations.h"

#include <zlib.h>

#include "consul/model/labels.h"
#include "kube/objects/containers.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

#define FORMER_MEMORY "128Mi"

static cJSON *template_of(cJSON *set)
{
	return json_member(json_member(set, "spec"), "template");
}

static cJSON *container_of(cJSON *rendered)
{
	return json_member(json_member(template_of(rendered), "spec"), "containers")->child;
}

static cJSON *parse_config(const cJSON *set)
{
	return cJSON_Parse(json_string_at(set, "spec.template.metadata.annotations|" MANIFEST_ANNOTATION_SERVER));
}

static void store_config(cJSON *rendered, const cJSON *config)
{
	cJSON *annotations = json_member(json_member(template_of(rendered), "metadata"), "annotations");
	_cleanup_free_ char *text = json_text(config);

	cJSON_ReplaceItemInObjectCaseSensitive(annotations, MANIFEST_ANNOTATION_SERVER, json_string(text));
}

static bool has_host_ports(const cJSON *rendered)
{
	return str_starts_with(manifest_probe_of(rendered), MANIFEST_PROBE_BEGINNING_NODE);
}

/* ------------------------------------------------------------------------------------------ spreading */

static bool has_no_spreading(const cJSON *set)
{
	return !json_at(set, "spec.template.spec.topologySpreadConstraints");
}

static void remove_spreading(const struct migrations *migrations, cJSON *rendered)
{
	(void)migrations;
	json_set(json_member(template_of(rendered), "spec"), "topologySpreadConstraints", NULL);
}

/* ---------------------------------------------------------------------------------------------- probe */

static const char *after_line(const char *text)
{
	const char *end = text ? strchr(text, '\n') : NULL;

	return end ? end + 1 : NULL;
}

static unsigned long checksum_of(const char *text)
{
	return text ? crc32_z(0, (const Bytef *)text, strlen(text)) : 0;
}

/*
 * Formats 1 to 3 have a standard script, and a variant for the default ACL policy "allow". In formats 4 to 9, only the
 * two lines with the address differ between clusters. A script that a user has edited is not recognized, so it is
 * preserved as the user's own setting.
 */
static bool has_former_probe(const cJSON *set)
{
	const char *script = manifest_probe_of(set);

	if (checksum_of(script) == 0x44fb7f60 || checksum_of(script) == 0xf3cf704f)
		return true;
	return checksum_of(after_line(after_line(script))) == 0x7bd68e27;
}

static bool always(const cJSON *set, bool is_rendered)
{
	(void)set;
	(void)is_rendered;
	return true;
}

/* A script works only with the address in its first line. */
static void restore_probe(const struct migrations *migrations, cJSON *rendered)
{
	cJSON *exec = json_member(json_member(container_of(rendered), "readinessProbe"), "exec");

	if (strncmp(manifest_probe_of(rendered), migrations->probe, strcspn(migrations->probe, "\n") + 1) == 0)
		json_set(exec, "command",
		         json_array(json_string("/bin/sh"), json_string("-c"), json_string(migrations->probe)));
}

/* --------------------------------------------------------------------------------------------- memory */

static bool has_former_memory(const cJSON *set)
{
	return !json_at(set, "metadata.annotations|" MANIFEST_ANNOTATION_MEMORY);
}

/* A larger request might not fit on the nodes. The next render has it anyway, and must not restart the servers again.
 */
static bool only_if_rendered(const cJSON *set, bool is_rendered)
{
	(void)set;
	return is_rendered;
}

static void restore_memory(const struct migrations *migrations, cJSON *rendered)
{
	(void)migrations;
	json_set(json_member(json_member(container_of(rendered), "resources"), "requests"), "memory",
	         json_string(FORMER_MEMORY));
	json_set(json_member(json_member(rendered, "metadata"), "annotations"), MANIFEST_ANNOTATION_MEMORY, NULL);
}

/* --------------------------------------------------------------------------------------- join address */

static bool has_long_join(const cJSON *set)
{
	_cleanup_json_ cJSON *config = parse_config(set);
	const char *host = cJSON_GetStringValue(json_first(json_get(config, "retry_join")));

	return !str_equal(host, json_string_at(set, "metadata.name"));
}

/* A list that the user has edited stays. The short name needs the pod's DNS search list. */
static bool can_shorten_join(const cJSON *set, bool is_rendered)
{
	_cleanup_json_ cJSON *config = parse_config(set);
	const cJSON *hosts = json_get(config, "retry_join");
	_cleanup_free_ char *former = NULL;
	const char *name = json_string_at(set, "metadata.name");
	const char *namespace_name = json_string_at(set, "metadata.namespace");

	(void)is_rendered;
	if (!name || !namespace_name || cJSON_GetArraySize(hosts) != 1)
		return false;
	former = xasprintf("%s.%s.svc", name, namespace_name);
	return str_equal(cJSON_GetStringValue(json_first(hosts)), former) &&
	       !str_equal(json_string_at(set, "spec.template.spec.dnsPolicy"), "None");
}

/* ------------------------------------------------------------------------------------------ rejoining */

static bool is_guarded(const cJSON *container)
{
	return json_named(json_get(container, "env"), MANIFEST_NAMESPACE_VARIABLE) != NULL;
}

static bool has_no_guard(const cJSON *set)
{
	return !is_guarded(manifest_consul_container(set));
}

static cJSON *unguarded_command(void)
{
	return json_array(json_string("consul"), json_string("agent"));
}

/* A command that the user has edited stays, and only deploy's own probe shows that the image has a shell. */
static bool can_add_guard(const cJSON *set, bool is_rendered)
{
	_cleanup_json_ cJSON *plain = unguarded_command();

	(void)is_rendered;
	return json_equal(json_get(manifest_consul_container(set), "command"), plain) && manifest_probe_of(set);
}

/* Servers with host ports have always had rejoin_after_leave. */
static void remove_rejoining(const struct migrations *migrations, cJSON *rendered)
{
	cJSON *container = container_of(rendered), *variables = json_member(container, "env");
	_cleanup_json_ cJSON *config = parse_config(rendered);

	(void)migrations;
	cJSON_ReplaceItemInObjectCaseSensitive(container, "command", unguarded_command());
	/* The guard's variable is the last one. */
	cJSON_DeleteItemFromArray(variables, cJSON_GetArraySize(variables) - 1);
	if (!has_host_ports(rendered))
		json_set(config, "rejoin_after_leave", NULL);
	store_config(rendered, config);
}

/* ----------------------------------------------------------------------------------------- drain time */

static bool pod_has_no_drain_time(const cJSON *pod)
{
	_cleanup_json_ cJSON *config =
	    cJSON_Parse(json_string_at(pod, "metadata.annotations|" MANIFEST_ANNOTATION_SERVER));

	return !json_at(config, "performance.leave_drain_time");
}

static bool has_no_drain_time(const cJSON *set)
{
	return pod_has_no_drain_time(json_at(set, "spec.template"));
}

static void remove_drain_time(const struct migrations *migrations, cJSON *rendered)
{
	_cleanup_json_ cJSON *config = parse_config(rendered);

	(void)migrations;
	json_set(json_member(config, "performance"), "leave_drain_time", NULL);
	store_config(rendered, config);
}

/* -------------------------------------------------------------------------------------- other objects */

static bool has_no_token_file(const cJSON *secret)
{
	return !json_at(secret, "data|" MANIFEST_AGENT_FILE_1_11);
}

/* The rules must match exactly, so that a policy that the user has edited is preserved. */
static bool has_former_client_rules(const cJSON *policy)
{
	return str_equal(json_string_at(policy, "Rules"),
	                 "node_prefix \"\" { policy = \"write\" }\nservice_prefix \"\" { policy = \"read\" }");
}

static bool has_former_snapshot_rules(const cJSON *policy)
{
	return str_equal(json_string_at(policy, "Rules"), "acl = \"write\"");
}

static bool has_former_scripts(const cJSON *template)
{
	JSON_FOR_EACH (container, kube_containers(template))
		if (json_named(json_get(container, "env"), SCHEDULE_MAX_HOLDS_VARIABLE))
			return false;
	return true;
}

/* ---------------------------------------------------------------------------------------------- table */

static const struct {
	bool (*is_pending)(const cJSON *object);
	bool is_of_set;
	/* Returns whether a restart of the servers applies the migration. If this is NULL, only the user does. */
	bool (*applies_on_restart)(const cJSON *set, bool is_rendered);
	void (*hold_back)(const struct migrations *migrations, cJSON *rendered);
} table[MIGRATIONS] = {
	[MIGRATION_SPREADING] = { has_no_spreading, true, NULL, remove_spreading },
	[MIGRATION_PROBE] = { has_former_probe, true, always, restore_probe },
	[MIGRATION_MEMORY] = { has_former_memory, true, only_if_rendered, restore_memory },
	/* manifest_join_host holds this one back, because the ConfigMap and the client agents also have the address. */
	[MIGRATION_SHORT_JOIN] = { has_long_join, true, can_shorten_join, NULL },
	[MIGRATION_REJOIN] = { has_no_guard, true, can_add_guard, remove_rejoining },
	[MIGRATION_DRAIN] = { has_no_drain_time, true, always, remove_drain_time },
	[MIGRATION_TOKEN_FILE] = { .is_pending = has_no_token_file },
	[MIGRATION_CLIENT_RULES] = { .is_pending = has_former_client_rules },
	[MIGRATION_SNAPSHOT_RULES] = { .is_pending = has_former_snapshot_rules },
	[MIGRATION_JOB_SCRIPTS] = { .is_pending = has_former_scripts },
};

bool migration_is_pending(enum migration migration, const cJSON *object)
{
	return table[migration].is_pending(object);
}

struct migrations migrations_of(const cJSON *set)
{
	struct migrations migrations = { .probe = manifest_probe_of(set) };

	for (size_t i = 0; set && i < MIGRATIONS; i++)
		migrations.is_pending[i] = table[i].is_of_set && table[i].is_pending(set);
	return migrations;
}

struct migrations migrations_of_pod(const cJSON *pod)
{
	const cJSON *container = kube_named_container(pod, "consul");
	const char *memory = json_string_at(container, "resources.requests.memory");
	struct migrations migrations = { 0 };

	migrations.is_pending[MIGRATION_SPREADING] = true;
	migrations.is_pending[MIGRATION_MEMORY] = !str_equal(memory, MANIFEST_MEMORY);
	migrations.is_pending[MIGRATION_REJOIN] = !is_guarded(container);
	migrations.is_pending[MIGRATION_DRAIN] = pod_has_no_drain_time(pod);
	return migrations;
}

void migrations_apply_on_restart(struct migrations *migrations, const cJSON *set, bool is_rendered)
{
	for (size_t i = 0; i < MIGRATIONS; i++)
		if (table[i].applies_on_restart && table[i].applies_on_restart(set, is_rendered))
			migrations->is_pending[i] = false;
}

void migrations_hold_back(const struct migrations *migrations, cJSON *rendered)
{
	for (size_t i = 0; i < MIGRATIONS; i++)
		if (migrations->is_pending[i] && table[i].hold_back)
			table[i].hold_back(migrations, rendered);
}
