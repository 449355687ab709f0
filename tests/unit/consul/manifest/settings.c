/* consul/manifest/settings.h: every row of the table takes effect in its targets, and nowhere else. */
#include <criterion/criterion.h>
#include <string.h>

#include "tasks/backup/schedule/hand_edits.h"
#include "tasks/deploy/validate.h"
#include "consul/manifest/clients.h"
#include "consul/manifest/cronjob.h"
#include "consul/manifest/host_ports.h"
#include "consul/manifest/manifest.h"
#include "consul/manifest/settings.h"
#include "consul/manifest/snapshot_resources.h"
#include "consul/manifest/values.h"
#include "consul/model/labels.h"
#include "util/json.h"
#include "util/mem.h"

/* Each sample value contains this text. It is also the suffix of the Secret that certificateIssuer selects. */
#define MARKER "issued-tls"

/* The rows without an option, whose values are stored with the cluster. */
#define FOR_EACH_STORED_SETTING(setting_)                                                                              \
	for (const struct setting *setting_ = first_stored(); setting_->field.name; setting_++)

static const struct setting *first_stored(void)
{
	const struct setting *setting = settings_table;

	while (setting->field.option)
		setting++;
	return setting;
}

static cJSON *custom_sample(const char *key)
{
	_cleanup_json_ cJSON *samples = cJSON_Parse("{\"snapshotResources\": {\"limits\": {\"" MARKER "\": \"1\"}},"
	                                            "\"service\": {\"loadBalancerClass\": \"" MARKER "\"},"
	                                            "\"ui\": {\"ingress\": {\"host\": \"" MARKER "\"}},"
	                                            "\"certificateNames\": [\"" MARKER "\"],"
	                                            "\"certificateDays\": 825,"
	                                            "\"certificateIssuer\": {\"name\": \"" MARKER "\"},"
	                                            "\"certificateSecret\": \"" MARKER "\","
	                                            "\"networkPolicy\": {\"clients\": [{\"" MARKER "\": {}}]},"
	                                            "\"config\": {\"log_file\": \"" MARKER "\"}}");

	cr_assert(json_get(samples, key), "add a sample for the custom setting %s", key);
	return cJSON_Duplicate(json_get(samples, key), true);
}

/* Returns values that contain only this setting. */
static cJSON *sample_values(const struct setting *setting)
{
	cJSON *value;

	if (str_equal(setting->field.name, VALUES_NODE_ADDRESSES))
		return cJSON_Parse("{\"nodeAddresses\": true}");
	if (str_equal(setting->field.name, VALUES_HOST_PORTS))
		return cJSON_Parse("{\"nodeAddresses\": true, \"hostPorts\": {\"rpc\": 18300}}");
	if (setting->merge == SETTING_CUSTOM)
		value = custom_sample(setting->field.name);
	else if (setting->merge == SETTING_ADD_ITEMS)
		value = json_array(json_object("name", json_string(MARKER), NULL));
	else if (setting->merge == SETTING_ADD_ENTRIES)
		value = json_object(setting->shared_entry ? setting->shared_entry : "key", json_string(MARKER), NULL);
	else
		value = json_string(MARKER);
	return json_object(setting->field.name, value, NULL);
}

/* Settings that contain no text are recognized by their keys, and those for host ports also by their variable. */
static bool has_marker(const cJSON *json)
{
	_cleanup_free_ char *text = json ? json_text(json) : xstrdup("");

	return strstr(text, MARKER) || strstr(text, HOST_PORTS_ADDRESS_VARIABLE) ||
	       json_get(json, VALUES_NODE_ADDRESSES) || json_get(json, VALUES_HOST_PORTS) ||
	       json_get(json, "certificateDays");
}

static const cJSON *object_of(const cJSON *objects, const char *kind)
{
	JSON_FOR_EACH (object, objects)
		if (str_equal(json_string_at(object, "kind"), kind))
			return object;
	cr_assert_fail("no %s was rendered", kind);
	return NULL;
}

/* Everything that the plugin renders for a cluster. All members are owned. */
struct rendered {
	cJSON *cluster, *agents, *schedule, *image_check;
};

static void rendered_release(struct rendered *rendered)
{
	cJSON_Delete(rendered->cluster);
	cJSON_Delete(rendered->agents);
	cJSON_Delete(rendered->schedule);
	cJSON_Delete(rendered->image_check);
}

/* The schedule has a remote, so that its pod has both an init container and a container. */
static struct rendered render(const cJSON *values)
{
	_cleanup_json_ cJSON *config = values_config(NULL, values, NULL);
	const struct manifest_settings settings = { .namespace_name = "ns",
		                                    .name = "consul",
		                                    .image = MANIFEST_IMAGE,
		                                    .datacenter = "dc1",
		                                    .storage_size = "1Gi",
		                                    .replicas = 3,
		                                    .tls = MANIFEST_TLS_ON,
		                                    .values = values,
		                                    .extra = config };
	cJSON *cluster = manifest_render(&settings);
	const cJSON *set = object_of(cluster, "StatefulSet");
	_cleanup_json_ cJSON *resources = snapshot_resources(set, NULL, NULL);
	const struct schedule_settings schedule = { .namespace_name = "ns",
		                                    .name = "consul",
		                                    .image = MANIFEST_IMAGE,
		                                    .set = set,
		                                    .cron = "0 3 * * *",
		                                    .resources = resources,
		                                    .https = true,
		                                    .series = "1a2b3c4d",
		                                    .remote = { .path = "s3:bucket" } };
	const struct validate_pod_options check = { .namespace_name = "ns", .set_name = "consul", .set = set };

	return (struct rendered){ cluster, clients_agent(&settings, set), schedule_render(&schedule),
		                  validate_pod(&check, "consul-check") };
}

static void expect_in_pod(const struct setting *setting, enum setting_target target, const cJSON *pod, const char *name)
{
	const char *key = setting->field.name;

	cr_assert(json_at(pod, "spec.containers"), "%s", name);
	if (!(setting->targets & target)) {
		cr_expect_not(has_marker(pod), "%s must not apply to %s", key, name);
	} else if (setting->merge == SETTING_CUSTOM) {
		cr_expect(has_marker(pod), "%s is missing in %s", key, name);
	} else if (setting->targets & SETTING_CONTAINER) {
		JSON_FOR_EACH (container, json_at(pod, "spec.initContainers"))
			cr_expect(has_marker(json_at(container, setting->path)), "%s is missing in %s", key, name);
		JSON_FOR_EACH (container, json_at(pod, "spec.containers"))
			cr_expect(has_marker(json_at(container, setting->path)), "%s is missing in %s", key, name);
	} else {
		cr_expect(has_marker(json_at(pod, setting->path)), "%s is missing in %s", key, name);
	}
}

Test(settings, every_row_is_consistent)
{
	FOR_EACH_SETTING (setting) {
		const char *key = setting->field.name;

		cr_expect_eq(settings_find(key), setting, "%s has two rows", key);
		cr_expect(setting->field.option ? setting->field.option->help : setting->field.help, "%s has no help",
		          key);
		cr_expect_eq(setting->field.option != NULL, setting < first_stored(),
		             "%s: rows with an option come first", key);
		if (setting->merge == SETTING_CUSTOM)
			continue;
		cr_assert(setting->path && setting->targets, "%s needs a path and a target", key);
		if (!setting->is_inherited && !(setting->targets & SETTING_IMAGE_CHECK))
			continue;
		cr_expect(setting->targets & SETTING_SERVERS, "%s is inherited, but the servers do not have it", key);
		cr_expect(setting->merge != SETTING_ADD_ITEMS && !str_starts_with(setting->path, "metadata."),
		          "%s cannot be inherited from the servers", key);
	}
}

Test(settings, every_setting_reaches_exactly_the_pods_that_its_row_lists)
{
	FOR_EACH_STORED_SETTING(setting)
	{
		_cleanup_json_ cJSON *values = sample_values(setting);
		_cleanup_(rendered_release) struct rendered all = render(values);
		const cJSON *job = json_at(object_of(all.schedule, "CronJob"), SCHEDULE_TEMPLATE);
		_cleanup_json_ cJSON *temporary = snapshot_pod_temporary(job, SNAPSHOT_POD_SERVERS);

		expect_in_pod(setting, SETTING_SERVERS, json_at(object_of(all.cluster, "StatefulSet"), "spec.template"),
		              "the servers");
		expect_in_pod(setting, SETTING_AGENTS, json_at(object_of(all.agents, "DaemonSet"), "spec.template"),
		              "the agents");
		expect_in_pod(setting, SETTING_SNAPSHOT_JOBS, job, "the snapshot job");
		expect_in_pod(setting, SETTING_SNAPSHOT_JOBS, temporary, "a temporary pod");
		expect_in_pod(setting, SETTING_IMAGE_CHECK, all.image_check, "the image check");
	}
}

static void expect_in_metadata(const struct setting *setting, const cJSON *objects)
{
	JSON_FOR_EACH (object, objects) {
		const char *kind = json_string_at(object, "kind");
		_cleanup_json_ cJSON *field = cJSON_Duplicate(json_at(object, setting->path), true);

		json_set(field, MANIFEST_ANNOTATION_VALUES, NULL);
		cr_expect_eq(has_marker(field), !setting->object_kind || str_equal(kind, setting->object_kind),
		             "%s in %s", setting->field.name, kind);
	}
}

Test(settings, metadata_settings_reach_the_objects_that_their_row_lists)
{
	FOR_EACH_STORED_SETTING(setting)
	{
		_cleanup_json_ cJSON *values = sample_values(setting);
		_cleanup_(rendered_release) struct rendered all = render(values);

		if (setting->targets & SETTING_METADATA) {
			expect_in_metadata(setting, all.cluster);
			expect_in_metadata(setting, all.schedule);
		}
	}
}

Test(settings, a_rollback_reverts_exactly_the_settings_that_change_the_server_pods)
{
	FOR_EACH_STORED_SETTING(setting)
	{
		_cleanup_json_ cJSON *values = sample_values(setting);
		_cleanup_json_ cJSON *restored = values_going_back(values, NULL),
		                     *kept = values_going_back(NULL, values);
		_cleanup_(rendered_release) struct rendered all = render(values);
		const bool changes_pods = has_marker(json_at(object_of(all.cluster, "StatefulSet"), "spec.template"));

		cr_expect_eq(has_marker(restored), changes_pods, "%s", setting->field.name);
		cr_expect_eq(has_marker(kept), !changes_pods, "%s", setting->field.name);
	}
}

/* Returns a copy of the CronJob in which this manager owns one field of the pod spec. */
static cJSON *owned_by(const cJSON *cron_job, const char *manager, const char *operation, const char *field)
{
	_cleanup_free_ char *text =
	    xasprintf("[{\"manager\": \"%s\", \"operation\": \"%s\", \"fieldsV1\": {\"f:spec\": {\"f:jobTemplate\": "
	              "{\"f:spec\": {\"f:template\": {\"f:spec\": {\"f:%s\": {}}}}}}}}]",
	              manager, operation, field);
	cJSON *live = cJSON_Duplicate(cron_job, true);

	json_set(json_member(live, "metadata"), "managedFields", cJSON_Parse(text));
	return live;
}

/* Server-side apply leaves a field to its owner if the applied object omits the field. */
Test(settings, a_job_field_that_a_user_has_edited_is_not_applied)
{
	size_t checked = 0;

	FOR_EACH_STORED_SETTING(setting)
	{
		_cleanup_json_ cJSON *values = sample_values(setting), *wanted = NULL, *ours = NULL, *edited = NULL;
		_cleanup_(rendered_release) struct rendered all = render(values);

		if (!(setting->targets & SETTING_SNAPSHOT_JOBS) || setting->is_inherited || !setting->path ||
		    !str_starts_with(setting->path, "spec.") || setting->merge == SETTING_ADD_ITEMS)
			continue;
		wanted = cJSON_Duplicate(object_of(all.schedule, "CronJob"), true);
		ours = owned_by(wanted, MANIFEST_MANAGED_BY, "Apply", setting->path + strlen("spec."));
		edited = owned_by(wanted, "kubectl-edit", "Update", setting->path + strlen("spec."));
		cJSON_AddItemToArray(json_member(json_member(edited, "metadata"), "managedFields"),
		                     json_object("manager", json_string(MANIFEST_MANAGED_BY), "operation",
		                                 json_string("Apply"), "fieldsV1", cJSON_CreateObject(), NULL));
		hand_edits_keep(wanted, ours, false);
		cr_expect(has_marker(wanted), "%s", setting->field.name);
		hand_edits_keep(wanted, edited, false);
		cr_expect_not(has_marker(wanted), "%s", setting->field.name);
		checked++;
	}
	cr_expect_gt(checked, 0);
}

Test(settings, jobs_do_not_get_the_anti_affinity_or_the_injection_annotations_of_the_servers)
{
	_cleanup_json_ cJSON *values = cJSON_Parse("{\"affinity\": {\"podAntiAffinity\": \"" MARKER "\"},"
	                                           "\"podAnnotations\": {\"example.com/inject\": \"" MARKER "\"}}");
	_cleanup_(rendered_release) struct rendered all = render(values);

	cr_expect(has_marker(json_at(object_of(all.cluster, "StatefulSet"), "spec.template")));
	cr_expect_not(has_marker(all.schedule));
	cr_expect_null(json_at(all.image_check, "spec.affinity"));
}

static void expect_values(const struct cluster_settings *settings, const char *expected)
{
	cJSON *values = cJSON_CreateObject();
	_cleanup_free_ char *text = NULL;

	FOR_EACH_OPTION_SETTING (setting)
		json_set(values, setting->field.name, setting_value(setting, settings));
	text = json_text_take(values);
	cr_expect_str_eq(text, expected);
}

Test(settings, the_defaults_describe_a_new_cluster)
{
	const struct cluster_settings defaults = settings_defaults();

	cr_expect_eq(defaults.replicas, MANIFEST_REPLICAS);
	expect_values(&defaults, "{\"replicas\":3,\"image\":\"" MANIFEST_IMAGE "\",\"datacenter\":\"dc1\",\"tls\":true,"
	                         "\"acls\":true,\"mesh\":false,\"metrics\":false,\"storageSize\":\"10Gi\"}");
}

Test(settings, completion_copies_only_the_omitted_settings)
{
	const struct cluster_settings other = { .replicas = 5,
		                                .image = "i",
		                                .datacenter = "d",
		                                .storage_size = "1Gi",
		                                .storage_class = "c",
		                                .cluster_domain = "e",
		                                .license_secret = "l",
		                                .tls = TRISTATE_YES,
		                                .acls = TRISTATE_YES,
		                                .mesh = TRISTATE_YES,
		                                .metrics = TRISTATE_NO,
		                                .acl_policy = ACL_POLICY_DENY };
	struct cluster_settings empty = { 0 };
	struct cluster_settings given = {
		.replicas = 7, .image = "mine", .tls = TRISTATE_NO, .acl_policy = ACL_POLICY_ALLOW
	};

	expect_values(&empty, "{}");
	settings_complete(&empty, &other);
	expect_values(&empty, "{\"replicas\":5,\"image\":\"i\",\"datacenter\":\"d\",\"tls\":true,\"acls\":true,"
	                      "\"aclDefaultPolicy\":\"deny\",\"mesh\":true,\"metrics\":false,\"storageSize\":\"1Gi\","
	                      "\"storageClass\":\"c\",\"clusterDomain\":\"e\",\"licenseSecret\":\"l\"}");
	settings_complete(&given, &other);
	expect_values(&given, "{\"replicas\":7,\"image\":\"mine\",\"datacenter\":\"d\",\"tls\":false,\"acls\":true,"
	                      "\"aclDefaultPolicy\":\"allow\",\"mesh\":true,\"metrics\":false,\"storageSize\":\"1Gi\","
	                      "\"storageClass\":\"c\",\"clusterDomain\":\"e\",\"licenseSecret\":\"l\"}");
}
