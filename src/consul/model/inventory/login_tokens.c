#include "consul/model/inventory/login_tokens.h"

#include <stdlib.h>

#include "util/json.h"

#define LOGIN_DESCRIPTION "token created via login"

/* This is the allowed clock skew between Consul's leader and the API server. */
#define CLOCK_SKEW_S ((int64_t)120)
/*
 * A pod is expected to have a token once it has been ready for this long. The delay is needed because a pod without a
 * readiness probe becomes ready before it has logged in.
 */
#define LOGIN_S ((int64_t)30)

/* ---------------------------------------------------------------------------------------------- reading */

/* Returns true if text is a valid Kubernetes name. This rejects an unexpanded variable such as $(POD_NAME). */
static bool is_name(const char *text, size_t length)
{
	return length > 0 && strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789-.") == length;
}

static char *owner_of(const char *pod)
{
	const char *slash = pod ? strchr(pod, '/') : NULL;

	if (!slash || !is_name(pod, (size_t)(slash - pod)))
		return xstrdup("/");
	if (!is_name(slash + 1, strlen(slash + 1)))
		return xstrndup(pod, (size_t)(slash + 1 - pod));
	return xstrdup(pod);
}

static struct login_token *add_token(struct login_tokens *tokens, const char *accessor, const char *description)
{
	_cleanup_json_ cJSON *meta = NULL;
	struct login_token *token;
	const char *brace;

	if (str_is_empty(accessor) || !description || !str_starts_with(description, LOGIN_DESCRIPTION))
		return NULL;
	brace = strchr(description, '{');
	if (brace)
		meta = json_parse_or_null(brace, strlen(brace));
	token = ARRAY_PUSH(tokens->items, tokens->count);
	token->accessor = xstrdup(accessor);
	token->owner = owner_of(json_string_at(meta, "pod"));
	if (json_string_at(meta, "gateway") && str_ends_with(token->owner, "/"))
		replace_string(&token->owner, xasprintf("gateway %s", json_string_at(meta, "gateway")));
	token->component = xstrdup_null(json_string_at(meta, "component"));
	return token;
}

bool login_is_podless(const char *description)
{
	_cleanup_(login_tokens_release) struct login_tokens tokens = { 0 };
	const struct login_token *token = add_token(&tokens, "any", description);

	return token && str_equal(token->owner, "/");
}

/* A token without the field AuthMethod is accepted too, because earlier releases recreated login tokens without it. */
void login_tokens_take(struct login_tokens *tokens, const cJSON *json)
{
	struct login_token *token =
	    add_token(tokens, json_string_at(json, "AccessorID"), json_string_at(json, "Description"));

	if (!token)
		return;
	token->created_at = json_time_at(json, "CreateTime");
	if (str_equal(token->owner, "/") && !json_string_at(json, "ExpirationTime"))
		token->lasting_method = xstrdup_null(json_string_at(json, "AuthMethod"));
}

static int compare_tokens(const void *a, const void *b)
{
	const struct login_token *left = a, *right = b;

	return strcmp(left->owner, right->owner);
}

void login_tokens_sort(struct login_tokens *tokens)
{
	if (tokens->count > 1)
		qsort(tokens->items, tokens->count, sizeof(*tokens->items), compare_tokens);
}

void login_tokens_release(struct login_tokens *tokens)
{
	ARRAY_FOR_EACH (token, tokens->items, tokens->count) {
		free(token->accessor);
		free(token->owner);
		free(token->component);
		free(token->lasting_method);
	}
	free(tokens->items);
	*tokens = (struct login_tokens){ 0 };
}

/* --------------------------------------------------------------------------------------------- matching */

static bool names_pod(const struct login_token *token)
{
	return !str_ends_with(token->owner, "/");
}

/*
 * Returns the index of the first token whose owner sorts at or after owner. If is_end is set, returns the index of the
 * first token whose owner sorts strictly after it.
 */
static size_t find_bound(const struct login_tokens *tokens, const char *owner, bool is_end)
{
	size_t low = 0, high = tokens->count;

	while (low < high) {
		const size_t middle = low + (high - low) / 2;
		const int order = strcmp(tokens->items[middle].owner, owner);

		if (order < 0 || (order == 0 && is_end))
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

static bool fits_component(const struct login_token *token, const struct inventory_workload *workload)
{
	if (!token->component)
		return true;
	if (str_equal(token->component, "client"))
		return workload->component == COMPONENT_AGENT;
	if (str_equal(token->component, "connect-injector"))
		return workload->component == COMPONENT_INJECTOR;
	if (str_equal(token->component, "sync-catalog"))
		return workload->component == COMPONENT_SYNC;
	return true;
}

/*
 * Returns true if the token could belong to the pod. The caller has already checked that token->owner matches the pod.
 */
static bool may_own(const struct login_token *token, const struct inventory_workload *workload,
                    const struct inventory_pod *pod)
{
	if (token->created_at > 0 && token->created_at < pod->created_at - CLOCK_SKEW_S)
		return false;
	if (names_pod(token))
		return true;
	return workload->credentials.token.kind == CREDENTIAL_LOGIN && fits_component(token, workload);
}

/* Returns whether any token might belong to the pod. */
static bool has_token(const struct login_tokens *tokens, const struct inventory_workload *workload,
                      const struct inventory_pod *pod)
{
	_cleanup_free_ char *name = xasprintf("%s/%s", workload->namespace_name, pod->name);
	_cleanup_free_ char *only_namespace = xasprintf("%s/", workload->namespace_name);
	_cleanup_free_ char *gateway =
	    workload->gateway ? xasprintf("gateway %s/%s", workload->namespace_name, workload->gateway) : NULL;
	const char *const owners[] = { name, gateway ? gateway : only_namespace, "/" };

	for (size_t i = 0; i < ARRAY_SIZE(owners); i++) {
		const size_t end = find_bound(tokens, owners[i], true);

		for (size_t at = find_bound(tokens, owners[i], false); at < end; at++)
			if (may_own(&tokens->items[at], workload, pod))
				return true;
	}
	return false;
}

static bool logs_in(const struct inventory_workload *workload)
{
	return workload->credentials.token.kind == CREDENTIAL_LOGIN && !fact_is_no(workload->uses_servers);
}

struct fact login_tokens_cover(const struct login_tokens *tokens, const struct inventory_workload *workload,
                               const struct inventory_pod *pod, int64_t now_s)
{
	if (!logs_in(workload))
		return fact_unknown("the pod does not log in to these servers");
	if (has_token(tokens, workload, pod))
		return fact_of(true);
	if (!pod->ready || pod->deleting || pod->node_lost || now_s - pod->ready_since_at < LOGIN_S)
		return fact_unknown("the pod is starting or stopping");
	return fact_of(false);
}

size_t login_tokens_count_lacking(const struct login_tokens *tokens, const struct inventory_workload *workload,
                                  int64_t now_s)
{
	size_t count = 0;

	ARRAY_FOR_EACH (pod, workload->pods, workload->pod_count)
		count += fact_is_no(login_tokens_cover(tokens, workload, pod, now_s));
	return count;
}

bool login_tokens_may_have_lost(const struct login_tokens *tokens, const struct inventory_workload *workload,
                                int64_t removed_at)
{
	ARRAY_FOR_EACH (pod, workload->pods, workload->pod_count) {
		const bool was_running = pod->started_at > 0 && pod->started_at <= removed_at;

		if (logs_in(workload) && was_running && !pod->deleting && !pod->node_lost &&
		    !has_token(tokens, workload, pod))
			return true;
	}
	return false;
}
