#include "tasks/deploy/read/last_run.h"

#include <zlib.h>

#include "consul/definition/definition.h"
#include "consul/manifest/values.h"

#define KEY_IMAGE  "image"
#define KEY_POLICY "aclDefaultPolicy"

/* Kubernetes allows 256 KiB for all annotations of an object. The stored values can take half of that. */
#define PREVIOUS_TEXT_MAX ((size_t)96 * 1024)

/* -------------------------------------------------------------------------------------------- run values */

cJSON *run_values_of(const cJSON *set, const cJSON *config)
{
	static const char *const policies[] = { [ACL_POLICY_ALLOW] = "allow", [ACL_POLICY_DENY] = "deny" };
	_cleanup_json_ cJSON *own = NULL, *extra = NULL, *values = NULL;
	_cleanup_err_ struct err unreadable = ERR_INIT;
	struct cluster_settings settings;

	if (manifest_configuration(json_at(set, "spec.template"), &own, &extra, &unreadable) < 0 ||
	    values_stored(json_at(set, "metadata.annotations"), &values, &unreadable) < 0)
		return NULL;
	settings = deploy_settings_of(set, own ? own : config, own != NULL);
	/* clang-format off */
	return json_object(KEY_IMAGE, json_string(settings.image),
			   "tls", json_bool(settings.tls == TRISTATE_YES),
			   KEY_POLICY, json_string(policies[settings.acl_policy]),
			   "mesh", json_bool(settings.mesh == TRISTATE_YES),
			   "metrics", json_bool(settings.metrics == TRISTATE_YES),
			   "licenseSecret", json_string(settings.license_secret),
			   "config", extra ? TAKE(extra) : cJSON_CreateObject(),
			   "values", values ? TAKE(values) : cJSON_CreateObject(),
			   NULL);
	/* clang-format on */
}

void run_values_request(const cJSON *values, struct deploy_request *request)
{
	const char *policy = json_string_at(values, KEY_POLICY);

	request->given = (struct cluster_settings){
		.image = json_string_at(values, KEY_IMAGE),
		.tls = tristate_of(json_bool_at(values, "tls", true)),
		.acls = tristate_of(policy != NULL),
		.mesh = tristate_of(json_bool_at(values, "mesh", false)),
		.metrics = tristate_of(json_bool_at(values, "metrics", false)),
		.license_secret = json_string_at(values, "licenseSecret"),
	};
	if (policy)
		request->given.acl_policy = str_equal(policy, "allow") ? ACL_POLICY_ALLOW : ACL_POLICY_DENY;
	request->extra = json_get(values, "config");
	request->values = json_get(values, "values");
}

static int64_t checksum_of(const cJSON *set, const cJSON *config)
{
	_cleanup_free_ char *text = json_text_take(json_array(run_values_of(set, config)));

	return (int64_t)crc32_z(0, (const Bytef *)text, strlen(text));
}

/* ----------------------------------------------------------------------------------------------- reading */

static const char *annotation(const cJSON *set, const char *key)
{
	return cJSON_GetStringValue(json_get(json_at(set, "metadata.annotations"), key));
}

/* Returns whether the StatefulSet still has the run values that were applied together with the record. */
static bool is_current(const cJSON *record, const struct deploy_existing *existing)
{
	return record && json_int_at(record, "applied", -1) == checksum_of(existing->set, existing->config);
}

bool last_run_is_unfinished(const cJSON *set)
{
	return unfinished_deploy_of(set).has_applied;
}

bool last_run_has_failed(const cJSON *set)
{
	return str_equal(json_string_at(set, "spec.updateStrategy.type"), "OnDelete");
}

bool last_run_began_at(const struct deploy_existing *existing, const char *revision)
{
	_cleanup_json_ cJSON *record = cJSON_Parse(annotation(existing->set, MANIFEST_ANNOTATION_PREVIOUS));

	return revision && str_equal(json_string_at(record, "revision"), revision);
}

int64_t last_run_checksum(const cJSON *set)
{
	return checksum_of(set, NULL);
}

bool last_run_changes_values(const struct deploy_existing *existing, const cJSON *final)
{
	_cleanup_json_ cJSON *present = run_values_of(existing->set, existing->config);
	_cleanup_json_ cJSON *goal = run_values_of(final, existing->config);

	return !json_equal(present, goal);
}

cJSON *last_run_previous(const struct deploy_existing *existing)
{
	_cleanup_json_ cJSON *record = cJSON_Parse(annotation(existing->set, MANIFEST_ANNOTATION_PREVIOUS));

	if (!cJSON_IsObject(json_at(record, "before.values")) || !is_current(record, existing))
		return NULL;
	return json_copy_at(record, "before");
}

/* The first stage of a run applies all run values except these two, which can change in several steps. */
static void copy_staged(const cJSON *from, cJSON *to)
{
	json_set(to, KEY_IMAGE, json_string(json_string_at(from, KEY_IMAGE)));
	json_set(to, KEY_POLICY, json_string(json_string_at(from, KEY_POLICY)));
}

static cJSON *unfinished_goal(const struct deploy_existing *existing, bool only_of_rollback)
{
	_cleanup_json_ cJSON *mark = cJSON_Parse(annotation(existing->set, MANIFEST_ANNOTATION_UNFINISHED));
	cJSON *goal;

	if (!is_current(mark, existing) || (only_of_rollback && !json_bool_at(mark, "rollback", false)))
		return NULL;
	goal = run_values_of(existing->set, existing->config);
	copy_staged(mark, goal);
	return goal;
}

cJSON *last_run_rollback_goal(const struct deploy_existing *existing)
{
	return unfinished_goal(existing, true);
}

/* ----------------------------------------------------------------------------------------------- writing */

static void annotate(cJSON *set, const char *key, const char *text)
{
	cJSON *annotations = json_member(json_member(set, "metadata"), "annotations");

	if (annotations)
		json_set(annotations, key, json_string(text));
}

bool last_run_copy(const cJSON *from, cJSON *to)
{
	static const char *const keys[] = { MANIFEST_ANNOTATION_PREVIOUS, MANIFEST_ANNOTATION_UNFINISHED };
	bool has_changed = false;

	for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
		if (str_equal(annotation(from, keys[i]), annotation(to, keys[i])))
			continue;
		annotate(to, keys[i], annotation(from, keys[i]));
		has_changed = true;
	}
	return has_changed;
}

/*
 * Returns whether a run with this goal resumes or repairs an unfinished run. If that run stopped between two stages, in
 * a state that is valid in itself, then a run with another goal is a new change.
 */
static bool continues(const struct deploy_existing *existing, const cJSON *goal)
{
	_cleanup_json_ cJSON *earlier_goal = unfinished_goal(existing, false);

	if (!earlier_goal)
		return false;
	return json_equal(earlier_goal, goal) || manifest_tls_is_changing(manifest_tls_of(existing->config)) ||
	       manifest_is_rolling(existing->set) || existing->state != DEPLOY_LIVE;
}

bool last_run_record(const struct deploy_existing *existing, const cJSON *final, cJSON *set)
{
	_cleanup_json_ cJSON *present = run_values_of(existing->set, existing->config);
	_cleanup_json_ cJSON *goal = run_values_of(final, existing->config);
	_cleanup_json_ cJSON *record = NULL;
	_cleanup_free_ char *text = NULL;
	const bool changes = !json_equal(present, goal);
	const char *revision = NULL;
	cJSON *previous;

	if (!changes && !last_run_is_unfinished(existing->set))
		return false;
	/* The values of a failed rollout are never worth returning to, whichever tool applied them. */
	if (changes && existing->earlier.template) {
		previous = TAKE(goal);
	} else if (changes && !continues(existing, goal)) {
		previous = TAKE(present);
		revision =
		    manifest_is_rolling(existing->set) ? NULL : json_string_at(existing->set, "status.updateRevision");
	} else {
		previous = last_run_previous(existing);
		record = cJSON_Parse(annotation(existing->set, MANIFEST_ANNOTATION_PREVIOUS));
		revision = json_string_at(record, "revision");
	}
	if (previous)
		text = json_text_take(json_object("before", previous, "applied",
		                                  json_int(checksum_of(set, existing->config)), "revision",
		                                  json_string(revision), NULL));
	annotate(set, MANIFEST_ANNOTATION_PREVIOUS, text && strlen(text) <= PREVIOUS_TEXT_MAX ? text : NULL);
	return true;
}

void last_run_begin(const cJSON *final, bool is_rollback, cJSON *set)
{
	_cleanup_json_ cJSON *goal = run_values_of(final, NULL);
	_cleanup_json_ cJSON *mark =
	    json_object("rollback", json_bool(is_rollback), "applied", json_int(checksum_of(set, NULL)), NULL);
	_cleanup_free_ char *text = NULL;

	copy_staged(goal, mark);
	text = json_text(mark);
	annotate(set, MANIFEST_ANNOTATION_UNFINISHED, text);
}

void last_run_finish(cJSON *set)
{
	annotate(set, MANIFEST_ANNOTATION_UNFINISHED, NULL);
}

void last_run_plan_pause(cJSON *set)
{
	_cleanup_json_ cJSON *mark = cJSON_Parse(annotation(set, MANIFEST_ANNOTATION_UNFINISHED));
	_cleanup_free_ char *text = NULL;

	if (!cJSON_IsObject(mark))
		return;
	json_set(mark, "pauses", json_bool(true));
	text = json_text(mark);
	annotate(set, MANIFEST_ANNOTATION_UNFINISHED, text);
}
