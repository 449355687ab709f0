/* This file checks the permissions that a deploy needs, and generates the Role that grants them. */

#include "consul/manifest/ui_service.h"
#include "input.h"
#include "util/buf.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/yaml.h"

#define SERVICE_ACCOUNT "system:serviceaccount:"
#define RBAC            "rbac.authorization.k8s.io"
#define USER_UNKNOWN    "USER" /* The placeholder in a RoleBinding if the user name is unknown. */

/*
 * Since Kubernetes 1.35, a WebSocket upgrade for exec or port forwarding requires the verb "create" as well as "get".
 */
enum { MINOR_UPGRADE_CREATES = 35 };

enum right_weight {
	PERMISSION_NEEDED,
	PERMISSION_TRANSPORT, /* Needed to reach the servers, through pods/portforward or else pods/exec. */
	PERMISSION_OPTIONAL,  /* Without this permission, a check or feature is skipped. */
	PERMISSION_LATER,     /* Only later deploys need it. The suggested Role includes it, but it is not checked. */
};

struct right {
	const char *verb;
	const char *group;
	const char *resource; /* The resource with its subresource, such as "pods/exec". */
	const char *name;     /* The name of a specific object, or NULL for any object. */
	bool of_cluster;      /* The resource is cluster-scoped, so a Role cannot grant the permission. */
	enum right_weight weight;
	const char *loss;  /* For an optional permission, the consequence of not having it. */
	bool is_for_later; /* Later deploys also need the permission. */
	const struct kube_call *review;
};

/*
 * The `when` member of `rows` below is a mask of enum preflight_need and of these additional flags. It specifies when
 * the row's permission is needed.
 */
enum {
	ALWAYS = NEED_LAST << 1,
	EXISTS = NEED_LAST << 2,
	REPEATED = NEED_LAST << 3,
	ISSUES = NEED_LAST << 4,
	REVOKES = NEED_LAST << 5,
};

enum { OF_CLUSTER = 1, NAMED = 2, NAMESPACE_ITSELF = 4 };

/* This table lists the permissions that a deploy needs besides those for reading and writing its own objects. */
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
	{ NEED_RESTART, "delete", "", "pods", 0, PERMISSION_NEEDED, NULL },
	{ EXISTS, "get create update", "coordination.k8s.io", "leases", 0, PERMISSION_NEEDED, NULL },
	{ NEED_SCALE, "patch", "apps", "statefulsets/scale", NAMED, PERMISSION_NEEDED, NULL },
	{ NEED_EXPAND, "patch", "", "persistentvolumeclaims", 0, PERMISSION_NEEDED, NULL },
	{ NEED_RECREATE, "create delete", "apps", "statefulsets", NAMED, PERMISSION_NEEDED, NULL },
	{ NEED_NEW_VOLUMES, "delete", "", "persistentvolumeclaims", 0, PERMISSION_NEEDED, NULL },
	{ ALWAYS, "delete", "", "pods", 0, PERMISSION_OPTIONAL, "pods whose image cannot be pulled are not replaced" },
	{ ALWAYS, "get create", "", "pods", 0, PERMISSION_OPTIONAL,
	  "settings and images cannot be tested in a temporary pod first" },
	{ NEED_RESTART, "list", "apps", "controllerrevisions", 0, PERMISSION_OPTIONAL,
	  "upgrade --rollback does not work" },
	{ ALWAYS, "list", "", "events", 0, PERMISSION_OPTIONAL, "the plugin cannot show why a pod does not start" },
	{ ALWAYS, "list", "", "persistentvolumeclaims", 0, PERMISSION_OPTIONAL,
	  "PVCs with existing data cannot be detected" },
	{ ALWAYS, "list", "", "services", 0, PERMISSION_OPTIONAL,
	  "other Services that would select the servers cannot be detected" },
	{ ALWAYS, "list", "policy", "poddisruptionbudgets", 0, PERMISSION_OPTIONAL,
	  "PodDisruptionBudgets are not checked" },
	{ ALWAYS, "get", "", "namespaces", NAMESPACE_ITSELF, PERMISSION_OPTIONAL, "the namespace is not checked" },
	{ ALWAYS, "list", "storage.k8s.io", "storageclasses", OF_CLUSTER, PERMISSION_OPTIONAL,
	  "StorageClasses are not checked" },
	{ ALWAYS, "list", "", "nodes", OF_CLUSTER, PERMISSION_OPTIONAL, "nodes are not checked" },
	{ NEED_UNDO, "get create", "", "pods/exec", 0, PERMISSION_NEEDED, NULL },
	{ NEED_UNDO, "create delete", "batch", "jobs", 0, PERMISSION_OPTIONAL,
	  "the undo copy needs permission to create pods instead" },
	{ NEED_UNSCHEDULE, "get delete", "batch", "cronjobs", 0, PERMISSION_NEEDED, NULL },
	{ NEED_AGENTS, "get create patch", "apps", "daemonsets", 0, PERMISSION_NEEDED, NULL },
	{ NEED_AGENTS, "list delete", "apps", "daemonsets", 0, PERMISSION_LATER, NULL },
	{ NEED_AGENTS, "delete", "", "services", 0, PERMISSION_LATER, NULL },
	{ REVOKES, "get delete", "", "secrets", 0, PERMISSION_NEEDED, NULL },
	{ REPEATED, "get create patch delete", "batch", "cronjobs", 0, PERMISSION_LATER, NULL },
	{ REPEATED, "get create", "", "persistentvolumeclaims", 0, PERMISSION_LATER, NULL },
	{ REPEATED, "get list create delete", "batch", "jobs", 0, PERMISSION_LATER, NULL },
	{ REPEATED | NEED_UNSCHEDULE, "delete", "", "configmaps", 0, PERMISSION_LATER, NULL },
	{ REPEATED, "delete", "", "secrets", 0, PERMISSION_LATER, NULL },
	{ ISSUES, "get", "cert-manager.io", "issuers", 0, PERMISSION_LATER, NULL },
	{ ISSUES, "list", "cert-manager.io", "certificaterequests", 0, PERMISSION_LATER, NULL },
	{ REPEATED, "list", "", "limitranges", 0, PERMISSION_LATER, NULL },
	{ REPEATED, "get create update", "coordination.k8s.io", "leases", 0, PERMISSION_LATER, NULL },
	{ REPEATED, "get create patch delete", "", "pods", 0, PERMISSION_LATER, NULL },
	{ REPEATED, "get create", "", "pods/exec", 0, PERMISSION_LATER, NULL },
	{ REPEATED, "get", "", "pods/log", 0, PERMISSION_LATER, NULL },
	{ REPEATED, "patch", "apps", "statefulsets/scale", 0, PERMISSION_LATER, NULL },
	{ REPEATED, "delete", "apps", "statefulsets", 0, PERMISSION_LATER, NULL },
	{ REPEATED, "patch delete", "", "persistentvolumeclaims", 0, PERMISSION_LATER, NULL },
	{ REPEATED, "list", "apps", "controllerrevisions", 0, PERMISSION_LATER, NULL },
	{ REPEATED, "list", "", "resourcequotas", 0, PERMISSION_LATER, NULL },
	{ REPEATED, "list", "networking.k8s.io", "networkpolicies", 0, PERMISSION_LATER, NULL },
};

/* --------------------------------------------------------------------------------------- collecting */

/* Copies `text` into rights->strings, which owns the copy. Returns the copy. */
static const char *keep(struct rights *rights, const char *text)
{
	strv_add(&rights->strings, text);
	return rights->strings.items[rights->strings.count - 1];
}

static bool is_same(const struct right *a, const struct right *b)
{
	return str_equal(a->verb, b->verb) && str_equal(a->group, b->group) && str_equal(a->resource, b->resource) &&
	       a->of_cluster == b->of_cluster && str_equal(a->name, b->name);
}

/*
 * Adds a permission to the list. If the permission is already listed, its entry gets the stricter of the two weights
 * (for example, PERMISSION_NEEDED rather than PERMISSION_OPTIONAL). If is_new is true, the permission is appended
 * without checking for a duplicate.
 */
static void add(struct rights *rights, const struct right *wanted, bool is_new)
{
	ARRAY_FOR_EACH (right, rights->items, is_new ? 0 : rights->count)
		if (is_same(right, wanted)) {
			right->is_for_later |= wanted->weight == PERMISSION_LATER;
			right->weight = wanted->weight < right->weight ? wanted->weight : right->weight;
			return;
		}
	*ARRAY_PUSH(rights->items, rights->count) = *wanted;
}

static void add_verbs(struct rights *rights, const char *verbs, const struct right *like, bool is_new)
{
	_cleanup_strv_ struct strv words = STRV_INIT;

	strv_split(&words, verbs, ' ');
	for (size_t i = 0; i < words.count; i++) {
		struct right right = *like;

		right.verb = keep(rights, words.items[i]);
		add(rights, &right, is_new);
	}
}

/*
 * Sets the group, resource and scope of right from a collection path. For example,
 * "/apis/apps/v1/namespaces/ns/statefulsets" has the group "apps" and the namespaced resource "statefulsets".
 */
static void parse_collection(struct rights *rights, const char *collection, struct right *right)
{
	_cleanup_strv_ struct strv parts = STRV_INIT;
	size_t at;

	strv_split(&parts, collection, '/'); /* parts.items[0] is "", because the path starts with '/'. */
	at = parts.count > 1 && str_equal(parts.items[1], "apis") ? 4 : 3;
	right->group = keep(rights, at == 4 && parts.count > 2 ? parts.items[2] : "");
	right->of_cluster = !(parts.count > at + 2 && str_equal(parts.items[at], "namespaces"));
	at += right->of_cluster ? 0 : 2;
	right->resource = keep(rights, parts.count > at ? parts.items[at] : "");
}

/*
 * Adds the permissions for applying one object. Server-side apply needs "patch", and also "create" if the object does
 * not exist. Objects that are created only once are sent with POST (kube/apply/apply.h).
 */
static void add_object(const struct preflight_request *request, const struct apply_object *object,
                       struct rights *rights)
{
	struct right right = { .weight = PERMISSION_NEEDED }, wish;
	const char *name = preflight_name(object);
	_cleanup_free_ char *ui_name = xasprintf("%s" UI_SUFFIX, request->name);
	const bool is_ui = str_equal(name, ui_name);
	const bool is_changed =
	    apply_is_kind(object, "Secret") && ((request->acls && !str_ends_with(name, "-snapshot")) ||
	                                        (request->needs & NEED_CERTIFICATE && str_ends_with(name, "-tls")));

	parse_collection(rights, object->collection, &right);
	right.name = json_string_at(object->json, "metadata.name");
	wish = right;
	wish.weight = PERMISSION_OPTIONAL;
	wish.loss = "existing Secrets cannot be detected";
	if (!object->create_only || is_changed)
		add_verbs(rights, object->live ? "get patch" : "get patch create", &right, true);
	else
		add_verbs(rights, "get", &wish, true);
	if (object->create_only && !is_changed && !object->live)
		add_verbs(rights, "create", &right, true);
	right.weight = PERMISSION_LATER;
	if (request->is_repeated)
		add_verbs(rights, "get patch create", &right, false);
	/* A later deploy deletes these objects if its values no longer ask for them. */
	if (request->is_repeated &&
	    (apply_is_kind(object, "NetworkPolicy") || apply_is_kind(object, "Certificate") || is_ui))
		add_verbs(rights, "delete", &right, false);
}

static void add_removed(const struct apply_object *object, struct rights *rights)
{
	struct right right = { .name = preflight_name(object), .weight = PERMISSION_NEEDED };

	parse_collection(rights, object->collection, &right);
	add_verbs(rights, "get delete", &right, true);
}

static void collect(const struct preflight_request *request, struct rights *rights)
{
	unsigned when = ALWAYS | request->needs | (request->exists ? EXISTS : 0u);

	if (request->needs & NEED_UNSCHEDULE && request->acls)
		when |= REVOKES;
	ARRAY_FOR_EACH (object, request->objects->items, request->objects->count) {
		add_object(request, object, rights);
		if (!request->is_repeated)
			continue;
		when |= REPEATED | (apply_is_kind(object, "Certificate") ? ISSUES : 0u);
	}
	for (size_t i = 0; request->removed && i < request->removed->count; i++)
		add_removed(&request->removed->items[i], rights);
	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		struct right right = { .group = row->group,
			               .resource = row->resource,
			               .of_cluster = row->flags & OF_CLUSTER,
			               .weight = row->weight,
			               .loss = row->loss };

		if (row->flags & NAMED)
			right.name = request->name;
		if (row->flags & NAMESPACE_ITSELF)
			right.name = request->namespace_name;
		if (row->when & when)
			add_verbs(rights, row->verbs, &right, false);
	}
}

void rights_request(struct preflight_input *input)
{
	collect(input->request, &input->rights);
	ARRAY_FOR_EACH (right, input->rights.items, input->rights.count) {
		struct kube_access access = { right->verb, right->group, right->resource,
			                      right->of_cluster ? NULL : input->request->namespace_name, right->name };

		if (right->weight != PERMISSION_LATER)
			right->review = kube_batch_review(input->batch, &access);
	}
}

/* ------------------------------------------------------------------------------------------ the Role */

/* This is the usual order of verbs in a Role. */
static const char *const verb_order[] = { "get", "list", "create", "patch", "update", "delete" };

/*
 * Returns whether the permission belongs in the printed Role. For reaching the servers, the Role prefers
 * pods/portforward to pods/exec, because port forwarding starts no process in the pod.
 */
static bool is_in_role(const struct right *right, bool wished, bool of_cluster)
{
	if (right->of_cluster != of_cluster || (right->weight == PERMISSION_OPTIONAL && !wished))
		return false;
	return right->weight != PERMISSION_TRANSPORT || right->is_for_later ||
	       str_equal(right->resource, "pods/portforward");
}

static cJSON *verbs_of(const struct rights *rights, const struct right *of, bool wished, bool of_cluster)
{
	cJSON *verbs = cJSON_CreateArray();

	for (size_t i = 0; i < ARRAY_SIZE(verb_order); i++)
		ARRAY_FOR_EACH (right, rights->items, rights->count) {
			if (!is_in_role(right, wished, of_cluster) || !str_equal(right->verb, verb_order[i]) ||
			    !str_equal(right->group, of->group) || !str_equal(right->resource, of->resource))
				continue;
			cJSON_AddItemToArray(verbs, json_string(verb_order[i]));
			break;
		}
	return verbs;
}

/* Adds a rule for a resource that has none yet. Resources of the same group with the same verbs share one rule. */
static void add_rule(cJSON *rules, const struct right *right, const cJSON *verbs)
{
	cJSON *rule;

	cJSON_ArrayForEach (rule, rules) {
		const char *group = cJSON_GetStringValue(json_first(json_get(rule, "apiGroups")));

		if (str_equal(group, right->group) && json_equal(json_get(rule, "verbs"), verbs)) {
			cJSON_AddItemToArray(json_member(rule, "resources"), json_string(right->resource));
			return;
		}
	}
	cJSON_AddItemToArray(rules, json_object("apiGroups", json_array(json_string(right->group)), "resources",
	                                        json_array(json_string(right->resource)), "verbs",
	                                        cJSON_Duplicate(verbs, true), NULL));
}

/*
 * Returns the user's name as a new string, or NULL if it is unknown. The name comes from the SelfSubjectReview, or else
 * from a Forbidden error of the API server.
 */
static char *role_user(const struct preflight_input *input)
{
	static const char before[] = "User \"", after[] = "\" cannot ";
	const char *told = json_string_at(input->user_call->json, "status.userInfo.username");

	if (told)
		return xstrdup(told);
	for (size_t i = 0; i < input->batch->count; i++) {
		const char *message = input->batch->calls[i]->err.message;
		const char *begin = message ? strstr(message, before) : NULL;
		const char *end = begin ? strstr(begin, after) : NULL;

		if (end)
			return xstrndup(begin + strlen(before), (size_t)(end - begin) - strlen(before));
	}
	return NULL;
}

static cJSON *subject(const char *user)
{
	const char *account = user && str_starts_with(user, SERVICE_ACCOUNT) ? user + strlen(SERVICE_ACCOUNT) : NULL;
	const char *colon = account ? strchr(account, ':') : NULL;
	_cleanup_free_ char *space = colon ? xstrndup(account, (size_t)(colon - account)) : NULL;

	if (colon)
		return json_object("kind", json_string("ServiceAccount"), "namespace", json_string(space), "name",
		                   json_string(colon + 1), NULL);
	return json_object("kind", json_string("User"), "apiGroup", json_string(RBAC), "name",
	                   json_string(user ? user : USER_UNKNOWN), NULL);
}

static void add_document(struct buf *out, cJSON *json)
{
	_cleanup_free_ char *text = yaml_compact_text(json);

	buf_adds(out, text);
	cJSON_Delete(json);
}

/* clang-format off */

static void add_documents(const struct preflight_input *input, const char *kind, cJSON *rules, struct buf *out)
{
	const struct preflight_request *request = input->request;
	bool of_cluster = str_equal(kind, "ClusterRole");
	_cleanup_free_ char *name = of_cluster ? xasprintf("%s-%s-deploy", request->namespace_name, request->name)
					       : xasprintf("%s-deploy", request->name);
	_cleanup_free_ char *user = role_user(input);
	const char *space = of_cluster ? NULL : request->namespace_name;

	add_document(out, json_object(
		"apiVersion", json_string(RBAC "/v1"),
		"kind", json_string(kind),
		"metadata", json_object("name", json_string(name), "namespace", json_string(space), NULL),
		"rules", rules,
		NULL));
	buf_adds(out, "---\n");
	add_document(out, json_object(
		"apiVersion", json_string(RBAC "/v1"),
		"kind", json_stringf("%sBinding", kind),
		"metadata", json_object("name", json_string(name), "namespace", json_string(space), NULL),
		"roleRef", json_object("apiGroup", json_string(RBAC),
				       "kind", json_string(kind),
				       "name", json_string(name),
				       NULL),
		"subjects", json_array(subject(user)),
		NULL));
}

/* clang-format on */

/*
 * Returns a shell command that creates a Role and its binding, as a new string, or NULL if there are no rules. If
 * `wished` is true, the optional permissions are included. If `of_cluster` is true, the command instead creates a
 * ClusterRole for the cluster-scoped permissions.
 */
static char *role_text(const struct preflight_input *input, bool wished, bool of_cluster)
{
	const struct rights *rights = &input->rights;
	_cleanup_json_ cJSON *rules = cJSON_CreateArray();
	_cleanup_strv_ struct strv done = STRV_INIT;
	_cleanup_free_ char *command = NULL;
	struct buf out = BUF_TEXT;

	ARRAY_FOR_EACH (right, rights->items, rights->count) {
		_cleanup_free_ char *title = xasprintf("%s/%s", right->group, right->resource);
		_cleanup_json_ cJSON *verbs = verbs_of(rights, right, wished, of_cluster);

		if (!is_in_role(right, wished, of_cluster) || strv_contains(&done, title))
			continue;
		strv_add(&done, title);
		add_rule(rules, right, verbs);
	}
	if (cJSON_GetArraySize(rules) == 0)
		return NULL;
	command = printed_text(input->target, "kubectl apply -f - {admin} <<'EOF'\n");
	buf_adds(&out, command);
	add_documents(input, of_cluster ? "ClusterRole" : "Role", TAKE(rules), &out);
	buf_adds(&out, "EOF");
	return buf_detach(&out);
}

/* ------------------------------------------------------------------------------------------- judging */

enum right_answer { PERMISSION_UNKNOWN, PERMISSION_GIVEN, PERMISSION_MISSING };

static enum right_answer answer_of(const struct right *right)
{
	const cJSON *allowed = right->review ? json_at(right->review->json, "status.allowed") : NULL;

	if (!cJSON_IsBool(allowed))
		return PERMISSION_UNKNOWN;
	return cJSON_IsTrue(allowed) ? PERMISSION_GIVEN : PERMISSION_MISSING;
}

/*
 * Returns whether the API server requires the permission. Only newer API servers require "create" on pods/portforward
 * and pods/exec.
 */
static bool right_counts(const struct preflight_input *input, const struct right *right)
{
	return right->weight != PERMISSION_TRANSPORT || !str_equal(right->verb, "create") ||
	       input->minor >= MINOR_UPGRADE_CREATES;
}

static bool get_has(const struct preflight_input *input, const char *resource, const char *name,
                    enum right_answer answer)
{
	ARRAY_FOR_EACH (right, input->rights.items, input->rights.count)
		if (answer_of(right) == answer && str_equal(right->verb, "get") &&
		    str_equal(right->resource, resource) && str_equal(right->name, name))
			return true;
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

/*
 * Adds one entry per resource for the permissions that is_meant selects, for example "get, create pods/exec". Object
 * names are ignored.
 */
static void add_shown(const struct preflight_input *input, bool (*is_meant)(const struct right *), struct strv *shown)
{
	const struct rights *rights = &input->rights;
	_cleanup_strv_ struct strv done = STRV_INIT;

	ARRAY_FOR_EACH (first, rights->items, rights->count) {
		_cleanup_free_ char *title =
		    xasprintf("%s%s%s", first->resource, *first->group ? "." : "", first->group);
		_cleanup_strv_ struct strv verbs = STRV_INIT;
		_cleanup_free_ char *joined = NULL;

		if (!is_meant(first) || strv_contains(&done, title))
			continue;
		strv_add(&done, title);
		for (const struct right *right = first; right < rights->items + rights->count; right++)
			if (str_equal(right->resource, first->resource) && str_equal(right->group, first->group) &&
			    is_meant(right))
				strv_add_once(&verbs, right->verb);
		joined = strv_join(&verbs, ", ", ", ");
		strv_addf(shown, "%s %s", joined, title);
	}
}

static bool is_missing(const struct right *right)
{
	return right->weight == PERMISSION_NEEDED && answer_of(right) == PERMISSION_MISSING;
}

static bool is_wished(const struct right *right)
{
	return right->weight == PERMISSION_OPTIONAL && answer_of(right) == PERMISSION_MISSING;
}

/* Returns the missing verbs for pods/portforward or pods/exec as a new string, for example "get, create". */
static char *missing_verbs(const struct preflight_input *input, const char *resource)
{
	_cleanup_strv_ struct strv verbs = STRV_INIT;

	ARRAY_FOR_EACH (right, input->rights.items, input->rights.count)
		if (right->weight == PERMISSION_TRANSPORT && str_equal(right->resource, resource) &&
		    right_counts(input, right) && answer_of(right) == PERMISSION_MISSING)
			strv_add(&verbs, right->verb);
	return strv_join(&verbs, ", ", ", ");
}

/*
 * Adds the missing permissions for reaching the servers. Either port forwarding or exec is enough, except that the ACL
 * setup needs the HTTP API and therefore port forwarding.
 */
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
	ARRAY_FOR_EACH (right, input->rights.items, input->rights.count)
		if (right->of_cluster == of_cluster && right->weight == weight &&
		    answer_of(right) == PERMISSION_MISSING)
			return true;
	return false;
}

static void paste_roles(const struct preflight_input *input, bool wished, bool in_namespace, bool of_cluster,
                        struct preflight_check *check)
{
	_cleanup_free_ char *role =
	    in_namespace ? role_text(input, wished || input->request->is_repeated, false) : NULL;
	_cleanup_free_ char *cluster_role = of_cluster ? role_text(input, wished, true) : NULL;
	_cleanup_free_ char *user = role_user(input);

	if (!user)
		check_hint(check, check->outcome, "(replace " USER_UNKNOWN " with your user name)");
	if (role)
		check_paste(check, check->outcome, "%s", role);
	if (cluster_role)
		check_paste(check, check->outcome, "%s", cluster_role);
}

static void say_wished(const struct preflight_input *input, struct preflight_check *check)
{
	_cleanup_strv_ struct strv shown = STRV_INIT;
	_cleanup_strv_ struct strv losses = STRV_INIT;
	_cleanup_free_ char *joined = NULL, *loss = NULL;

	add_shown(input, is_wished, &shown);
	if (shown.count == 0)
		return;
	ARRAY_FOR_EACH (right, input->rights.items, input->rights.count)
		if (is_wished(right))
			strv_add_once(&losses, right->loss);
	joined = strv_join(&shown, "; ", "; ");
	loss = strv_join(&losses, "; ", "; ");
	check_say(check, PREFLIGHT_NOTE,
	          "all required permissions are granted, but these optional ones are missing: %s", joined);
	check_hint(check, PREFLIGHT_NOTE,
	           "without these permissions, %s. An administrator can grant the permissions:", loss);
	paste_roles(input, true, misses_of_cluster(input, false, PERMISSION_OPTIONAL),
	            misses_of_cluster(input, true, PERMISSION_OPTIONAL), check);
}

static void say_fine(const struct preflight_input *input, struct preflight_check *check)
{
	size_t count = 0;

	for (size_t i = 0; i < input->rights.count; i++)
		count += answer_of(&input->rights.items[i]) == PERMISSION_GIVEN;
	check_say(check, PREFLIGHT_FINE, "all %zu permissions granted", count);
}

/* Reports the first required permission whose access review returned no result. */
static void say_unanswered(const struct preflight_input *input, struct preflight_check *check)
{
	ARRAY_FOR_EACH (right, input->rights.items, input->rights.count) {
		if (right->weight >= PERMISSION_OPTIONAL || !right_counts(input, right) ||
		    answer_of(right) != PERMISSION_UNKNOWN)
			continue;
		if (err_is_set(&right->review->err))
			check_unknown(check, "your permissions", &right->review->err);
		else
			check_say(check, PREFLIGHT_UNKNOWN,
			          "cannot read your permissions: the access review returned no result");
		return;
	}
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
		check_hint(check, PREFLIGHT_PROBLEM, "an administrator can grant %s:",
		           input->request->is_repeated ? "the permissions for this deploy and later ones"
		                                       : "the minimum permissions");
		paste_roles(input, false, true, misses_of_cluster(input, true, PERMISSION_NEEDED), check);
		return;
	}
	say_unanswered(input, check);
	say_fine(input, check);
	say_wished(input, check);
}
