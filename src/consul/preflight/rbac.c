/* The permissions that a deploy needs. */
#include <stdlib.h>

#include "input.h"
#include "util/buf.h"
#include "util/json.h"
#include "util/mem.h"

/* From this version on an upgrade of a connection by GET takes create, too. */
enum { MINOR_UPGRADE_CREATES = 35 };

enum { ALWAYS = 1, RESTARTS = 2, SCALES = 4, EXISTS = 8 };

enum { OF_CLUSTER = 1, NAMED = 2, NAMESPACE_ITSELF = 4 };

/*
 * For what a deploy does besides reading and writing its objects: observe.c, query.c and operation.c,
 * not_ready_reason.c, stuck_pods.c, ops_kube.c, lease.c, revisions.c, and the checks here.
 */
static const struct row {
	unsigned when;
	const char *verbs;
	const char *group;
	const char *resource;
	unsigned flags;
	enum right_weight weight;
	const char *loss;
} rows[] = {
	{ ALWAYS, "get", "apps", "statefulsets", NAMED, PERMISSION_NEEDED, NULL },
	{ ALWAYS, "list", "", "pods", 0, PERMISSION_NEEDED, NULL },
	{ ALWAYS, "get create", "", "pods/portforward", 0, PERMISSION_TRANSPORT, NULL },
	{ ALWAYS, "get create", "", "pods/exec", 0, PERMISSION_TRANSPORT, NULL },
	{ RESTARTS, "delete", "", "pods", 0, PERMISSION_NEEDED, NULL },
	{ EXISTS, "get create update", "coordination.k8s.io", "leases", 0, PERMISSION_NEEDED, NULL },
	{ SCALES, "patch", "apps", "statefulsets/scale", NAMED, PERMISSION_NEEDED, NULL },
	{ ALWAYS, "delete", "", "pods", 0, PERMISSION_OPTIONAL, "pods whose image cannot be pulled are not replaced" },
	{ ALWAYS, "get create", "", "pods", 0, PERMISSION_OPTIONAL, "Consul does not check settings and images first" },
	{ RESTARTS, "list", "apps", "controllerrevisions", 0, PERMISSION_OPTIONAL, "upgrade --rollback does not work" },
	{ ALWAYS, "list", "", "events", 0, PERMISSION_OPTIONAL, "the reason why a pod does not start is not shown" },
	{ ALWAYS, "list", "", "persistentvolumeclaims", 0, PERMISSION_OPTIONAL, "existing data is not found" },
	{ ALWAYS, "list", "policy", "poddisruptionbudgets", 0, PERMISSION_OPTIONAL,
	  "PodDisruptionBudgets are not checked" },
	{ ALWAYS, "get", "", "namespaces", NAMESPACE_ITSELF, PERMISSION_OPTIONAL, "the namespace is not checked" },
	{ ALWAYS, "list", "storage.k8s.io", "storageclasses", OF_CLUSTER, PERMISSION_OPTIONAL,
	  "StorageClasses are not checked" },
	{ ALWAYS, "list", "", "nodes", OF_CLUSTER, PERMISSION_OPTIONAL, "nodes are not checked" },
};

/* --------------------------------------------------------------------------------------- collecting */

void rights_release(struct rights *rights)
{
	for (size_t i = 0; i < rights->count; i++) {
		free(rights->items[i].verb);
		free(rights->items[i].group);
		free(rights->items[i].resource);
		free(rights->items[i].name);
		free(rights->items[i].body);
	}
	free(rights->items);
	*rights = (struct rights){ 0 };
}

static bool is_same(const struct right *a, const struct right *b)
{
	return str_equal(a->verb, b->verb) && str_equal(a->group, b->group) && str_equal(a->resource, b->resource) &&
	       a->of_cluster == b->of_cluster && ((!a->name && !b->name) || str_equal(a->name, b->name));
}

/* Each right once, with its heavier weight. is_new: no search is needed. */
static void add(struct rights *rights, const struct right *wanted, bool is_new)
{
	struct right *right;

	for (size_t i = 0; !is_new && i < rights->count; i++) {
		right = &rights->items[i];
		if (is_same(right, wanted)) {
			right->weight = wanted->weight < right->weight ? wanted->weight : right->weight;
			return;
		}
	}
	rights->items = xreallocarray(rights->items, rights->count + 1, sizeof(*rights->items));
	right = &rights->items[rights->count++];
	*right = *wanted;
	right->verb = xstrdup(wanted->verb);
	right->group = xstrdup(wanted->group);
	right->resource = xstrdup(wanted->resource);
	right->name = xstrdup_null(wanted->name);
}

static void add_verbs(struct rights *rights, const char *verbs, const struct right *like, bool is_new)
{
	_cleanup_strv_ struct strv words = STRV_INIT;

	strv_split(&words, verbs, ' ');
	for (size_t i = 0; i < words.count; i++) {
		struct right right = *like;

		right.verb = words.items[i];
		add(rights, &right, is_new);
	}
}

/* "/apis/apps/v1/namespaces/ns/statefulsets" -> "apps", "statefulsets", in a namespace. */
static void parse_collection(const char *collection, struct right *right)
{
	_cleanup_strv_ struct strv parts = STRV_INIT;
	size_t at;

	strv_split(&parts, collection, '/'); /* the first part is empty */
	at = parts.count > 1 && str_equal(parts.items[1], "apis") ? 4 : 3;
	right->group = xstrdup(at == 4 && parts.count > 2 ? parts.items[2] : "");
	right->of_cluster = !(parts.count > at + 2 && str_equal(parts.items[at], "namespaces"));
	at += right->of_cluster ? 0 : 2;
	right->resource = xstrdup(parts.count > at ? parts.items[at] : "");
}

/* Server-side apply takes patch, and create for what does not exist; what is made once is POSTed
 * (consul/manifest/apply.h). */
static void add_object(const struct preflight_request *request, const struct apply_object *object,
                       struct rights *rights)
{
	struct right right = { .weight = PERMISSION_NEEDED }, wish;

	parse_collection(object->collection, &right);
	right.name = xstrdup_null(json_string_at(object->json, "metadata.name"));
	wish = right;
	wish.weight = PERMISSION_OPTIONAL;
	wish.loss = "existing Secrets are not found";
	if (!object->create_only || request->acls)
		add_verbs(rights, object->live ? "get patch" : "get patch create", &right, true);
	else
		add_verbs(rights, "get", &wish, true);
	if (object->create_only && !request->acls && !object->live)
		add_verbs(rights, "create", &right, true);
	free(right.group);
	free(right.resource);
	free(right.name);
}

void rights_collect(const struct preflight_request *request, struct rights *rights)
{
	unsigned when = ALWAYS;

	when |= (request->restarts ? RESTARTS : 0u) | (request->scales ? SCALES : 0u) | (request->exists ? EXISTS : 0u);
	for (size_t i = 0; i < request->objects->count; i++)
		add_object(request, &request->objects->items[i], rights);
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const struct row *row = &rows[i];
		/* Copied by add. */
		struct right right = { .group = (char *)(uintptr_t)row->group,
			               .resource = (char *)(uintptr_t)row->resource,
			               .of_cluster = row->flags & OF_CLUSTER,
			               .weight = row->weight,
			               .loss = row->loss };

		if (row->flags & NAMED)
			right.name = (char *)(uintptr_t)request->name;
		if (row->flags & NAMESPACE_ITSELF)
			right.name = (char *)(uintptr_t)request->namespace_name;
		if (row->when & when)
			add_verbs(rights, row->verbs, &right, false);
	}
}

char *right_review(const struct right *right, const char *namespace_name)
{
	const char *slash = strchr(right->resource, '/');
	_cleanup_free_ char *resource =
	    slash ? xstrndup(right->resource, (size_t)(slash - right->resource)) : xstrdup(right->resource);
	return json_text_take(json_object(
	    "apiVersion", json_string("authorization.k8s.io/v1"), "kind", json_string("SelfSubjectAccessReview"),
	    "spec",
	    json_object("resourceAttributes",
	                json_object("namespace", right->of_cluster ? NULL : json_string(namespace_name), "verb",
	                            json_string(right->verb), "group", json_string(right->group), "resource",
	                            json_string(resource), "subresource", json_string(slash ? slash + 1 : NULL), "name",
	                            json_string(right->name), NULL),
	                NULL),
	    NULL));
}

/* ------------------------------------------------------------------------------------------- judging */

bool right_counts(const struct preflight_input *input, const struct right *right)
{
	return right->weight != PERMISSION_TRANSPORT || !str_equal(right->verb, "create") ||
	       input->minor >= MINOR_UPGRADE_CREATES;
}

static bool get_has(const struct preflight_input *input, const char *resource, const char *name,
                    enum right_answer answer)
{
	for (size_t i = 0; i < input->rights.count; i++) {
		const struct right *right = &input->rights.items[i];

		if (right->answer == answer && str_equal(right->verb, "get") && str_equal(right->resource, resource) &&
		    str_equal(right->name, name))
			return true;
	}
	return false;
}

bool rights_may_get(const struct preflight_input *input, const char *resource, const char *name)
{
	return get_has(input, resource, name, PERMISSION_GIVEN);
}

bool rights_get_is_missing(const struct preflight_input *input, const char *resource, const char *name)
{
	return get_has(input, resource, name, PERMISSION_MISSING);
}

/* "get, create pods/exec": the verbs of one resource together, whatever the names. */
static void add_shown(const struct preflight_input *input,
                      bool (*is_meant)(const struct preflight_input *, const struct right *), struct strv *shown)
{
	const struct rights *rights = &input->rights;
	_cleanup_strv_ struct strv done = STRV_INIT;

	for (size_t i = 0; i < rights->count; i++) {
		const struct right *first = &rights->items[i];
		_cleanup_free_ char *title =
		    xasprintf("%s%s%s", first->resource, *first->group ? "." : "", first->group);
		_cleanup_strv_ struct strv verbs = STRV_INIT;
		_cleanup_free_ char *joined = NULL;

		if (!is_meant(input, first) || strv_contains(&done, title))
			continue;
		strv_add(&done, title);
		for (const struct right *right = first; right < rights->items + rights->count; right++)
			if (str_equal(right->resource, first->resource) && str_equal(right->group, first->group) &&
			    is_meant(input, right))
				strv_add_once(&verbs, right->verb);
		joined = strv_join(&verbs, ", ", ", ");
		strv_addf(shown, "%s %s", joined, title);
	}
}

static bool is_missing(const struct preflight_input *input, const struct right *right)
{
	(void)input;
	return right->weight == PERMISSION_NEEDED && right->answer == PERMISSION_MISSING;
}

static bool is_wished(const struct preflight_input *input, const struct right *right)
{
	(void)input;
	return right->weight == PERMISSION_OPTIONAL && right->answer == PERMISSION_MISSING;
}

static bool is_asked(const struct preflight_input *input, const struct right *right)
{
	return right->weight != PERMISSION_OPTIONAL && right_counts(input, right);
}

/* "get, create": the verbs of one way that are missing. New string. */
static char *missing_verbs(const struct preflight_input *input, const char *resource)
{
	_cleanup_strv_ struct strv verbs = STRV_INIT;

	for (size_t i = 0; i < input->rights.count; i++) {
		const struct right *right = &input->rights.items[i];

		if (right->weight == PERMISSION_TRANSPORT && str_equal(right->resource, resource) &&
		    right_counts(input, right) && right->answer == PERMISSION_MISSING)
			strv_add(&verbs, right->verb);
	}
	return strv_join(&verbs, ", ", ", ");
}

/* One of both is enough; ACLs need the HTTP API, that is, the tunnel. */
static void add_missing_way(const struct preflight_input *input, struct strv *missing)
{
	_cleanup_free_ char *forward = missing_verbs(input, "pods/portforward");
	_cleanup_free_ char *exec = missing_verbs(input, "pods/exec");

	if (!*forward || (!input->request->acls && !*exec))
		return;
	if (input->request->acls)
		strv_addf(missing, "%s pods/portforward", forward);
	else if (str_equal(forward, exec))
		strv_addf(missing, "%s pods/portforward (or pods/exec)", forward);
	else
		strv_addf(missing, "%s pods/portforward (or %s pods/exec)", forward, exec);
}

static bool misses_of_cluster(const struct preflight_input *input, bool of_cluster, enum right_weight weight)
{
	for (size_t i = 0; i < input->rights.count; i++) {
		const struct right *right = &input->rights.items[i];

		if (right->of_cluster == of_cluster && right->weight == weight && right->answer == PERMISSION_MISSING)
			return true;
	}
	return false;
}

static void paste_roles(const struct preflight_input *input, bool wished, bool in_namespace, bool of_cluster,
                        struct preflight_check *check)
{
	_cleanup_free_ char *role = in_namespace ? role_text(input, wished, false) : NULL;
	_cleanup_free_ char *cluster_role = of_cluster ? role_text(input, wished, true) : NULL;
	_cleanup_free_ char *user = role_user(input);

	if (!user)
		check_hint(check, check->outcome, "(replace " ROLE_USER_UNKNOWN " with your user name)");
	if (role)
		check_paste(check, check->outcome, role);
	if (cluster_role)
		check_paste(check, check->outcome, cluster_role);
}

static void say_wished(const struct preflight_input *input, struct preflight_check *check)
{
	_cleanup_strv_ struct strv shown = STRV_INIT;
	_cleanup_strv_ struct strv losses = STRV_INIT;
	_cleanup_free_ char *joined = NULL, *loss = NULL;

	add_shown(input, is_wished, &shown);
	if (shown.count == 0)
		return;
	for (size_t i = 0; i < input->rights.count; i++) {
		const struct right *right = &input->rights.items[i];

		if (is_wished(input, right) && !strv_contains(&losses, right->loss))
			strv_add(&losses, right->loss);
	}
	joined = strv_join(&shown, "; ", "; ");
	loss = strv_join(&losses, "; ", "; ");
	check_say(check, PREFLIGHT_NOTE, "all required permissions are granted, but these are missing: %s", joined);
	check_hint(check, PREFLIGHT_NOTE, "without them: %s; an administrator can grant them:", loss);
	paste_roles(input, true, misses_of_cluster(input, false, PERMISSION_OPTIONAL),
	            misses_of_cluster(input, true, PERMISSION_OPTIONAL), check);
}

static void say_fine(const struct preflight_input *input, struct preflight_check *check)
{
	size_t count = 0;

	for (size_t i = 0; i < input->rights.count; i++)
		count += input->rights.items[i].answer == PERMISSION_GIVEN;
	check_say(check, PREFLIGHT_FINE, "all %zu permissions granted", count);
}

/* Whether a review of a needed right has no answer. */
static bool has_untold(const struct preflight_input *input)
{
	for (size_t i = 0; i < input->rights.count; i++)
		if (is_asked(input, &input->rights.items[i]) && input->rights.items[i].answer == PERMISSION_UNKNOWN)
			return true;
	return false;
}

void check_rights(const struct preflight_input *input, struct preflight_check *check)
{
	_cleanup_strv_ struct strv missing = STRV_INIT;
	_cleanup_free_ char *joined = NULL;

	add_shown(input, is_missing, &missing);
	add_missing_way(input, &missing);
	if (missing.count > 0) {
		joined = strv_join(&missing, "; ", "; ");
		check_say(check, PREFLIGHT_PROBLEM, "missing: %s", joined);
		check_hint(check, PREFLIGHT_PROBLEM, "an administrator can grant the minimum:");
		paste_roles(input, false, true, misses_of_cluster(input, true, PERMISSION_NEEDED), check);
		return;
	}
	if (has_untold(input))
		check_unknown(check, "your permissions", &input->review_err);
	say_fine(input, check);
	say_wished(input, check);
}
