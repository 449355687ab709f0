/* What is asked, all at once, and the checks that look at the answers. */
#include "consul/preflight/preflight.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>

#include "consul/observe/observe.h"
#include "input.h"
#include "util/buf.h"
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

/* --------------------------------------------------------------------------------------- what is asked
 * Lists are cut where more would not change what is said; nodes are large objects.
 */
static const struct {
	const char *path; /* %s: the namespace */
	bool in_namespace;
	const char *body; /* NULL: GET */
} fact_rows[FACTS] = {
	[FACT_VERSION] = { "/version", false, NULL },
	[FACT_USER] = { "/apis/authentication.k8s.io/v1/selfsubjectreviews", false,
	                "{\"apiVersion\":\"authentication.k8s.io/v1\",\"kind\":\"SelfSubjectReview\"}" },
	[FACT_NAMESPACE] = { "", true, NULL },
	[FACT_CLASSES] = { "/apis/storage.k8s.io/v1/storageclasses?limit=500", false, NULL },
	[FACT_VOLUMES] = { "/api/v1/persistentvolumes?limit=500", false, NULL },
	[FACT_CLAIMS] = { "/persistentvolumeclaims?limit=5000", true, NULL },
	[FACT_PODS] = { "/pods?limit=5000", true, NULL },
	[FACT_NODES] = { "/api/v1/nodes?limit=500", false, NULL },
};

static char *fact_path(enum fact fact, const char *namespace_name)
{
	struct buf path = BUF_TEXT;

	if (fact_rows[fact].in_namespace) {
		buf_adds(&path, "/api/v1/namespaces/");
		buf_add_url(&path, namespace_name);
	}
	buf_adds(&path, fact_rows[fact].path);
	return buf_detach(&path);
}

static bool is_answered(const struct kube_call *call)
{
	return call->http_status > 0 && call->err.kind != ERR_UNAUTHORIZED;
}

static struct kube_call take_call(struct kube_call *call)
{
	struct kube_call taken = *call;

	*call = (struct kube_call)KUBE_CALL_INIT;
	return taken;
}

static void take_review(struct preflight_input *input, struct right *right, struct kube_call *call)
{
	const cJSON *allowed = json_at(call->json, "status.allowed");

	if (cJSON_IsBool(allowed))
		right->answer = cJSON_IsTrue(allowed) ? PERMISSION_GIVEN : PERMISSION_MISSING;
	else if (!err_is_set(&input->review_err) && !err_is_set(&call->err))
		err_set(&input->review_err, ERR_PROTOCOL, "the review has no answer");
	else if (!err_is_set(&input->review_err))
		err_move(&input->review_err, &call->err);
}

/* The calls: facts, then rights. */
static size_t call_count(const struct preflight_input *input)
{
	return FACTS + input->rights.count;
}

static int take_answers(struct preflight_input *input, struct kube_call *calls, struct err *err)
{
	struct kube_call *reviews = calls + FACTS;
	bool answered = false;

	for (size_t i = 0; i < call_count(input); i++)
		answered |= is_answered(&calls[i]);
	if (!answered) {
		err_move(err, &calls[0].err);
		return err_wrap(err, "preflight");
	}
	for (size_t i = 0; i < input->rights.count; i++)
		take_review(input, &input->rights.items[i], &reviews[i]);
	for (size_t i = 0; i < FACTS; i++)
		input->facts[i] = take_call(&calls[i]);
	return 0;
}

static int ask(struct kube_client *client, struct preflight_input *input, int64_t deadline_ms, struct err *err)
{
	const char *namespace_name = input->request->namespace_name;
	size_t count = call_count(input);
	struct kube_call *calls = xcalloc(count, sizeof(*calls)), *next = calls;
	char *paths[FACTS];
	int status;

	for (size_t i = 0; i < FACTS; i++) {
		paths[i] = fact_path((enum fact)i, namespace_name);
		*next++ = (struct kube_call){ .method = fact_rows[i].body ? KUBE_POST : KUBE_GET,
			                      .path = paths[i],
			                      .body = fact_rows[i].body };
	}
	for (size_t i = 0; i < input->rights.count; i++) {
		struct right *right = &input->rights.items[i];

		right->body = right_review(right, namespace_name);
		*next++ = (struct kube_call){ .method = KUBE_POST,
			                      .path = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews",
			                      .body = right->body };
	}
	status = kube_client_perform(client, calls, count, deadline_ms, err);
	if (status == 0)
		status = take_answers(input, calls, err);
	for (size_t i = 0; i < count; i++)
		kube_call_release(&calls[i]);
	for (size_t i = 0; i < FACTS; i++)
		free(paths[i]);
	free(calls);
	return status;
}

/* "20", "20+" */
static int64_t minor_version(const cJSON *version)
{
	const char *minor = json_string_at(version, "minor");

	return str_equal(json_string_at(version, "major"), "1") && minor ? (int64_t)strtol(minor, NULL, 10) : 0;
}

static void preflight_input_release(struct preflight_input *input)
{
	for (size_t i = 0; i < FACTS; i++)
		kube_call_release(&input->facts[i]);
	rights_release(&input->rights);
	trials_release(&input->trials);
	err_release(&input->review_err);
}

int preflight(struct kube_client *client, const struct preflight_request *request, int64_t deadline_ms,
              struct preflight *ret, struct err *err)
{
	struct preflight_input input = { .request = request,
		                         .target = kube_client_target(client, request->namespace_name, request->name),
		                         .now_s = clock_wall_s() };
	int status;

	rights_collect(request, &input.rights);
	trials_collect(request->objects, &input.trials);
	status = ask(client, &input, deadline_ms, err);
	if (status == 0)
		status = trials_ask(client, request->namespace_name, &input.trials, deadline_ms, err);
	input.minor = minor_version(input.facts[FACT_VERSION].json);
	if (status == 0) {
		ret->items = xcalloc(ARRAY_SIZE(checks), sizeof(*ret->items));
		ret->count = ARRAY_SIZE(checks);
	}
	for (size_t i = 0; i < ret->count; i++) {
		ret->items[i].target = input.target;
		ret->items[i].name = checks[i].name;
		checks[i].look(&input, &ret->items[i]);
	}
	preflight_input_release(&input);
	return status;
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

/* --------------------------------------------------------------------------------------------- scene */

const cJSON *preflight_list(const struct preflight_input *input, enum fact fact, const struct err **ret_err)
{
	static char words[] = "the answer is not a list";
	static const struct err no_list = { .kind = ERR_PROTOCOL, .message = words };
	const struct kube_call *call = &input->facts[fact];
	const cJSON *items = json_get(call->json, "items");

	*ret_err = err_is_set(&call->err) ? &call->err : cJSON_IsArray(items) ? NULL : &no_list;
	return *ret_err ? NULL : items;
}

bool preflight_list_is_cut(const struct preflight_input *input, enum fact fact)
{
	return !str_is_empty(json_string_at(input->facts[fact].json, "metadata.continue"));
}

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

const cJSON *preflight_find(const cJSON *items, const char *name)
{
	const cJSON *item;

	cJSON_ArrayForEach (item, items)
		if (str_equal(json_string_at(item, "metadata.name"), name))
			return item;
	return NULL;
}

const char *preflight_cluster_name(const struct apply_object *set)
{
	const char *name = json_string_at(set->json, "metadata.name");

	return name ? name : "";
}

char *preflight_claim_name(const struct apply_object *set, const cJSON *template, int64_t ordinal)
{
	const char *name = json_string_at(template, "metadata.name");

	return xasprintf("%s-%s-%" PRId64, name ? name : "", preflight_cluster_name(set), ordinal);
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
	const struct kube_call *call = &input->facts[FACT_NAMESPACE];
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
