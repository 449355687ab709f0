/* What is asked, all at once, and the checks that look at the answers. */
#include "consul/preflight/preflight.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>

#include "consul/observe/observe.h"
#include "input.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"

/* In the order in which they are shown. */
static const struct {
	const char *name;
	check_facts *look;
} checks[] = {
	{ "namespace", check_namespace },
	{ "permissions", check_rights },
	{ "storage class", check_storage_class },
	{ "leftover claims", check_leftover_claims },
	{ "owner", check_owner },
	{ "pod security", check_pod_security },
	{ "nodes", check_nodes },
	{ "image", check_image },
};

/* Lists are cut where more would hardly change what is said. */
enum { GLOBAL_ITEMS_MAX = 500, NAMESPACE_ITEMS_MAX = 5000 };

/* "20", "20+" */
static int64_t minor_version(const cJSON *version)
{
	const char *minor = json_string_at(version, "minor");

	return str_equal(json_string_at(version, "major"), "1") && minor ? (int64_t)strtol(minor, NULL, 10) : 0;
}

static bool is_answered(const struct kube_batch *batch)
{
	for (size_t i = 0; i < batch->count; i++)
		if (batch->calls[i]->http_status > 0 && batch->calls[i]->err.kind != ERR_UNAUTHORIZED)
			return true;
	return false;
}

static int read_input(struct kube_batch *batch, struct preflight_input *input, struct err *err)
{
	static const char who[] = "{\"apiVersion\":\"authentication.k8s.io/v1\",\"kind\":\"SelfSubjectReview\"}";
	const struct preflight_request *request = input->request;
	struct kube_call *version = kube_batch_get(batch, xstrdup("/version"));

	input->user_call = kube_batch_add(batch, xstrdup("/apis/authentication.k8s.io/v1/selfsubjectreviews"),
	                                  (struct kube_call){ .method = KUBE_POST, .body = who });
	input->namespace_call = kube_batch_get(batch, kube_object_path(KUBE_NAMESPACES, NULL, request->namespace_name));
	start_facts_request(&input->facts, START_CLASSES, GLOBAL_ITEMS_MAX);
	start_facts_request(&input->facts, START_VOLUMES, GLOBAL_ITEMS_MAX);
	start_facts_request(&input->facts, START_CLAIMS, NAMESPACE_ITEMS_MAX);
	start_facts_request(&input->facts, START_PODS, NAMESPACE_ITEMS_MAX);
	start_facts_request(&input->facts, START_NODES, START_NODES_MAX);
	rights_request(input);
	if (kube_batch_wait(batch, err) < 0)
		return -1;
	if (!is_answered(batch)) {
		err_move(err, &version->err);
		return err_wrap(err, "preflight");
	}
	input->minor = minor_version(version->json);
	return trials_run(batch, request->namespace_name, request->objects, &input->trials, err);
}

static void input_release(struct preflight_input *input)
{
	free(input->rights.items);
	strv_release(&input->rights.strings);
	free(input->trials.items);
}

int preflight(struct kube_client *client, const struct preflight_request *request, int64_t deadline_ms,
              struct preflight *ret, struct err *err)
{
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(client, deadline_ms);
	_cleanup_(input_release) struct preflight_input input = {
		.request = request,
		.target = kube_client_target(client, request->namespace_name, request->name),
		.now_s = clock_wall_s(),
		.facts = { .batch = &batch, .namespace_name = request->namespace_name },
		.start = &ret->start,
	};

	if (read_input(&batch, &input, err) < 0)
		return -1;
	for (size_t i = 0; i < ARRAY_SIZE(checks); i++) {
		struct preflight_check *check = ARRAY_PUSH(ret->items, ret->count);

		check->target = input.target;
		check->name = checks[i].name;
		checks[i].look(&input, check);
	}
	return 0;
}

size_t preflight_problems(const struct preflight *preflight)
{
	size_t problems = 0;

	for (size_t i = 0; i < preflight->count; i++)
		problems += preflight->items[i].outcome == PREFLIGHT_PROBLEM;
	return problems;
}

void preflight_release(struct preflight *preflight)
{
	for (size_t i = 0; i < preflight->count; i++) {
		free(preflight->items[i].text);
		free(preflight->items[i].hint);
		free(preflight->items[i].paste);
	}
	free(preflight->items);
	start_blockers_release(&preflight->start);
	*preflight = (struct preflight)PREFLIGHT_INIT;
}

const char *preflight_outcome_name(enum preflight_outcome outcome)
{
	static const char *const names[] = { [PREFLIGHT_FINE] = "ok",
		                             [PREFLIGHT_NOTE] = "note",
		                             [PREFLIGHT_UNKNOWN] = "unknown",
		                             [PREFLIGHT_PROBLEM] = "PROBLEM" };

	return names[outcome];
}

/* -------------------------------------------------------------------------------------------- saying */

static void join(char **target, const char *separator, char *text)
{
	char *joined = *target ? xasprintf("%s%s%s", *target, separator, text) : xstrdup(text);

	free(text);
	replace_string(target, joined);
}

void check_say(struct preflight_check *check, enum preflight_outcome outcome, const char *format, ...)
{
	va_list arguments;

	if (outcome < check->outcome)
		return;
	if (outcome > check->outcome) {
		replace_string(&check->text, NULL);
		replace_string(&check->hint, NULL);
		replace_string(&check->paste, NULL);
		check->outcome = outcome;
	}
	va_start(arguments, format);
	join(&check->text, "; ", xvasprintf(format, arguments));
	va_end(arguments);
}

void check_hint(struct preflight_check *check, enum preflight_outcome outcome, const char *format, ...)
{
	_cleanup_free_ char *hint = NULL;
	va_list arguments;

	va_start(arguments, format);
	hint = printed_vtext(check->target, format, arguments);
	va_end(arguments);
	if (outcome == check->outcome && !(check->hint && strstr(check->hint, hint)))
		join(&check->hint, "\n", TAKE(hint));
}

void check_paste(struct preflight_check *check, enum preflight_outcome outcome, const char *text)
{
	if (outcome == check->outcome)
		join(&check->paste, "\n", xstrdup(text));
}

void check_unknown(struct preflight_check *check, const char *what, const struct err *err)
{
	if (err->kind == ERR_FORBIDDEN)
		check_say(check, PREFLIGHT_UNKNOWN, "no permission to read %s", what);
	else
		check_say(check, PREFLIGHT_UNKNOWN, "cannot read %s: %s", what,
		          err->message ? err->message : "unknown reason");
}

/* ------------------------------------------------------------------------------------------- objects */

bool preflight_is_kind(const struct apply_object *object, const char *kind)
{
	return str_equal(json_string_at(object->json, "kind"), kind);
}

const cJSON *preflight_template(const struct apply_object *object)
{
	const cJSON *of_cron_job = json_at(object->json, "spec.jobTemplate.spec.template");

	if (preflight_is_kind(object, "Pod"))
		return object->json;
	return of_cron_job ? of_cron_job : json_at(object->json, "spec.template");
}

const char *preflight_name(const struct apply_object *object)
{
	const char *name = json_string_at(object->json, "metadata.name");

	return name ? name : "";
}

char *preflight_claim_name(const struct apply_object *set, const cJSON *template, int64_t ordinal)
{
	const char *name = json_string_at(template, "metadata.name");

	return xasprintf("%s-%s-%" PRId64, name ? name : "", preflight_name(set), ordinal);
}

struct ordinals preflight_ordinals(const struct apply_object *set)
{
	int64_t count = json_int_at(set->json, "spec.replicas", json_int_at(set->live, "spec.replicas", 1));

	return (struct ordinals){ .start = json_int_at(set->json, "spec.ordinals.start", 0),
		                  .count = count < OBSERVE_SERVERS_MAX ? count : OBSERVE_SERVERS_MAX };
}

/* ----------------------------------------------------------------------------------------- namespace */

void check_namespace(const struct preflight_input *input, struct preflight_check *check)
{
	const struct kube_call *call = input->namespace_call;
	const char *name = input->request->namespace_name;
	_cleanup_free_ char *command = NULL;

	if (call->err.kind == ERR_NOT_FOUND) {
		check_say(check, PREFLIGHT_PROBLEM, "namespace \"%s\" does not exist", name);
		check_hint(check, PREFLIGHT_PROBLEM, "create it, or choose another with -n:");
		command = printed_text(input->target, "kubectl create namespace %s {context}", name);
		check_paste(check, PREFLIGHT_PROBLEM, command);
	} else if (err_is_set(&call->err)) {
		check_unknown(check, "the namespace", &call->err);
	} else if (str_equal(json_string_at(call->json, "status.phase"), "Terminating")) {
		check_say(check, PREFLIGHT_PROBLEM, "namespace \"%s\" is being deleted", name);
		check_hint(check, PREFLIGHT_PROBLEM,
		           "wait until it is deleted and create it again, or choose another with -n");
	} else {
		check_say(check, PREFLIGHT_FINE, "\"%s\" exists", name);
	}
}
