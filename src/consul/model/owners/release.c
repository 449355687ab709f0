#include "consul/model/owners/release.h"

#include <ctype.h>

#include "consul/model/redact.h"
#include "kube/objects/containers.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/yaml.h"

#define SEPARATOR "\n---\n"

/* ------------------------------------------------------------------------------------------ revisions */

static int64_t number_at(const cJSON *secret, const char *path)
{
	int64_t number;

	return str_to_int64(json_string_or(secret, path, ""), &number) == 0 && number > 0 ? number : 0;
}

static enum release_status status_of(const char *label)
{
	if (str_equal(label, "failed"))
		return RELEASE_FAILED;
	return str_starts_with(label, "pending-") ? RELEASE_PENDING : RELEASE_SETTLED;
}

void release_take_revisions(struct release_state *release, const cJSON *list)
{
	if (release->revision > 0)
		return;
	JSON_FOR_EACH (secret, json_get(list, "items")) {
		const int64_t revision = number_at(secret, "metadata.labels.version");
		const char *status = json_string_or(secret, "metadata.labels.status", "");

		if (str_is_one_of(status, WORDS("deployed", "superseded")) && revision > release->deployed_revision)
			release->deployed_revision = revision;
		if (revision <= release->revision)
			continue;
		release->revision = revision;
		release->status = status_of(status);
		release->changed_at = json_time_at(secret, "metadata.creationTimestamp");
		replace_string(&release->secret, xstrdup_null(json_string_at(secret, "metadata.name")));
		replace_string(&release->secret_namespace, xstrdup_null(json_string_at(secret, "metadata.namespace")));
	}
}

bool release_is_unfinished(const struct release_state *release)
{
	return release->status == RELEASE_FAILED || release->status == RELEASE_PENDING;
}

/* -------------------------------------------------------------------------------------------- objects */

static struct release_object *add_object(struct release_state *release, const char *kind, const char *name)
{
	struct release_object *object = ARRAY_PUSH(release->objects, release->object_count);

	*object = (struct release_object){ .name = xasprintf("%s/%s", kind, name) };
	for (char *at = object->name; *at != '/'; at++)
		*at = (char)tolower((unsigned char)*at);
	return object;
}

static void take_hook(struct release_state *release, const cJSON *hook)
{
	const char *phase = json_string_or(hook, "last_run.phase", "");
	struct release_object *object =
	    add_object(release, json_string_or(hook, "kind", ""), json_string_or(hook, "name", ""));

	object->is_hook = true;
	object->has_succeeded = str_equal(phase, "Succeeded");
	JSON_FOR_EACH (event, json_get(hook, "events"))
		object->runs_on_upgrade |= cJSON_IsString(event) && str_ends_with(event->valuestring, "-upgrade");
	if (str_is_one_of(phase, WORDS("Failed", "Running", "Unknown")))
		replace_string(&release->culprit, xstrdup(object->name));
}

static void take_servers(struct release_state *release, const cJSON *set)
{
	release->replicas = json_int_at(set, "spec.replicas", -1);
	JSON_FOR_EACH (container, kube_containers(json_at(set, "spec.template")))
		strv_add(&release->images, json_string_or(container, "image", ""));
}

static void take_document(struct release_state *release, const char *document, size_t length, const char *set_name)
{
	_cleanup_secret_ char *text = xstrndup(document, length);
	_cleanup_json_secret_ cJSON *object = NULL;
	_cleanup_err_ struct err invalid = ERR_INIT;
	const char *kind, *name;

	/* Most of the manifest is CustomResourceDefinitions, which need not be parsed. */
	if (strstr(text, "\nkind: CustomResourceDefinition") || yaml_parse_first(text, length, &object, &invalid) < 0)
		return;
	kind = json_string_or(object, "kind", "");
	name = json_string_or(object, "metadata.name", "");
	if (str_is_one_of(kind, WORDS("Job", "Secret", "ConfigMap")))
		add_object(release, kind, name);
	if (str_equal(kind, "StatefulSet") && str_equal(name, set_name))
		take_servers(release, object);
}

const struct release_object *release_find(const struct release_state *release, const char *name)
{
	ARRAY_FOR_EACH (object, release->objects, release->object_count)
		if (str_equal(object->name, name))
			return object;
	return NULL;
}

/* --------------------------------------------------------------------------------------------- reason */

/* Kubernetes quotes a whole rejected pod template, which is long and can contain secrets. */
static char *quote_reason(const char *description)
{
	static const char opening[] = "Invalid value: ";
	const char *value = strstr(description, opening);
	const char *rest = value ? strstr(value, ": field is immutable") : NULL;
	_cleanup_free_ char *shortened = NULL;

	if (!rest)
		return redact_quote(description);
	shortened = xasprintf("%.*sfield is immutable", (int)(value - description), description);
	return redact_quote(shortened);
}

/* Returns the Job that the description names after `opening`, as in "job/NAME", or NULL. */
static char *job_after(const char *description, const char *opening, const char *closing)
{
	const char *name = strstr(description, opening);
	size_t length;

	if (!name)
		return NULL;
	name += strlen(opening);
	length = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-.");
	return length > 0 && str_starts_with(name + length, closing) ? xasprintf("job/%.*s", (int)length, name) : NULL;
}

static char *old_job_in(const char *description)
{
	char *job = job_after(description, "jobs.batch \"", "\" already exists");

	if (job || !strstr(description, "field is immutable"))
		return job;
	return job_after(description, "Job.batch \"", "\" is invalid");
}

static enum release_failure failure_in(const char *description)
{
	if (str_has_any(description, WORDS("pre-install", "post-install", "pre-upgrade", "post-upgrade", "pre-rollback",
	                                   "post-rollback")))
		return RELEASE_HOOK;
	if (str_has_any(description, WORDS("is immutable", "updates to statefulset spec")))
		return RELEASE_IMMUTABLE;
	if (str_has_any(description, WORDS("conflict occurred", "Apply failed with")))
		return RELEASE_CONFLICT;
	if (str_has_any(description, WORDS("failed calling webhook", "cannot patch", "failed to create")))
		return RELEASE_OTHER;
	if (str_has_any(description, WORDS("context deadline exceeded", "timed out waiting", "not ready")))
		return RELEASE_WAIT;
	return RELEASE_OTHER;
}

static void take_reason(struct release_state *release, const char *description)
{
	char *job = old_job_in(description);

	release->reason = quote_reason(description);
	release->failure = job ? RELEASE_OLD_JOB : failure_in(description);
	if (job)
		replace_string(&release->culprit, job);
	release->is_applied =
	    release->failure == RELEASE_WAIT ||
	    (release->failure == RELEASE_HOOK && str_has_any(description, WORDS("post-install", "post-upgrade")));
}

void release_take_content(struct release_state *release, const cJSON *content, const char *set_name)
{
	release->is_read = true;
	release->replicas = -1;
	JSON_FOR_EACH (hook, json_get(content, "hooks"))
		take_hook(release, hook);
	for (const char *at = json_string_at(content, "manifest"); at;) {
		const char *end = strstr(at, SEPARATOR);

		take_document(release, at, end ? (size_t)(end - at) : strlen(at), set_name);
		at = end ? end + strlen(SEPARATOR) : NULL;
	}
	take_reason(release, json_string_or(content, "info.description", ""));
	if (str_equal(json_string_at(content, "chart.metadata.name"), "consul"))
		release->chart_version = xstrdup_null(json_string_at(content, "chart.metadata.version"));
}

void release_state_release(struct release_state *release)
{
	ARRAY_FOR_EACH (object, release->objects, release->object_count)
		free(object->name);
	free(release->objects);
	free(release->secret);
	free(release->secret_namespace);
	free(release->reason);
	free(release->culprit);
	free(release->chart_version);
	strv_release(&release->images);
	*release = (struct release_state){ 0 };
}
