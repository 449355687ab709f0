/*
 * This file finds a token that no known setting names. It compares the pod's spec, Secrets and ConfigMaps with Consul's
 * list of tokens, so that no other secret of the pod is sent anywhere.
 */
#include "consul/agent/http.h"
#include "observer.h"
#include "util/json.h"
#include "util/json_stream.h"

enum { TOKEN_LENGTH = 36 };

struct search {
	struct kube_value *places; /* Each has the text of a container's spec, or of one key. */
	size_t count;
	struct kube_value *place;
	struct strv tokens;
};

static void search_release(struct search *search)
{
	ARRAY_FOR_EACH (place, search->places, search->count)
		kube_value_release(place);
	free(search->places);
	strv_release_secret(&search->tokens);
}

static void add_container(struct search *search, const struct kube_scope *scope)
{
	_cleanup_strv_ struct strv secrets = STRV_INIT;

	*ARRAY_PUSH(search->places, search->count) = (struct kube_value){ .text = json_text(scope->json) };
	kube_mounted_objects(scope, "secret", &secrets);
	ARRAY_FOR_EACH (env, scope->container->env, scope->container->env_count)
		if (env->secret)
			strv_add(&secrets, env->secret);
	ARRAY_FOR_EACH (name, secrets.items, secrets.count)
		kube_contents_want(scope->contents, "secret", *name);
}

static void add_objects(struct search *search, struct kube_contents *objects)
{
	ARRAY_FOR_EACH (object, objects->items, objects->count)
		JSON_FOR_EACH (item, json_get(object->json, "data")) {
			struct kube_value *place = ARRAY_PUSH(search->places, search->count);

			place->source = (struct kube_source){ object->kind, xstrdup(object->name),
				                              xstrdup_null(item->string), false };
			place->is_set = kube_contents_read(objects, &place->source, &place->text);
		}
}

/* Returns whether a script uses a variable such as $ACL_TOKEN that nothing sets, and so probably sends no token. */
static bool uses_unset_token(const struct search *search, const struct kube_spec *spec, const char *text)
{
	for (const char *at = text; (at = strchr(at, '$'));) {
		_cleanup_free_ char *name = NULL, *assignment = NULL;
		bool is_unset;

		at += strspn(at, "${");
		name = xstrndup(at, strspn(at, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"));
		assignment = xasprintf("%s=", name);
		is_unset = str_ends_with(name, "TOKEN") && at[strlen(name)] != ':';
		for (size_t i = 0; is_unset && i < spec->count; i++) {
			_cleanup_value_ struct kube_value value = kube_variable(&spec->scopes[i], name);

			is_unset = fact_is_no(value.is_set);
		}
		ARRAY_FOR_EACH (place, search->places, search->count)
			is_unset = is_unset && !(place->text && strstr(place->text, assignment));
		if (is_unset)
			return true;
	}
	return false;
}

static int take_token(void *context, const cJSON *token, struct err *err)
{
	struct search *search = context;
	const char *secret = json_string_at(token, "SecretID");

	(void)err;
	ARRAY_FOR_EACH (place, search->places, search->count)
		if (secret && strlen(secret) >= TOKEN_LENGTH && place->text && strstr(place->text, secret)) {
			strv_add_once(&search->tokens, secret);
			search->place = place;
		}
	return 0;
}

int app_search_token(const struct app_observer *observer, struct err *err)
{
	struct app *app = observer->app;
	struct kube_value *token = &app->settings.token;
	_cleanup_spec_ struct kube_spec spec = kube_spec_of(app->pod, NULL, &app->objects);
	_cleanup_(search_release) struct search search = { 0 };
	_cleanup_(json_stream_release) struct json_stream stream =
	    JSON_STREAM(.take_item = take_token, .context = &search);
	_cleanup_agent_call_ struct agent_call call =
	    AGENT_CALL(.server = app_server_to_ask(observer->state), .path = "/v1/acl/tokens?stale",
	               .sink = json_stream_feed, .sink_context = &stream);
	const size_t known = app->objects.count;

	ARRAY_FOR_EACH (scope, spec.scopes, spec.count)
		if (scope->json != pod_agent_container(app->pod))
			add_container(&search, scope);
	if (app_read_objects(observer->cluster, app, known, err) < 0)
		return -1;
	add_objects(&search, &app->objects);
	ARRAY_FOR_EACH (place, search.places, search.count)
		if (place->text && uses_unset_token(&search, &spec, place->text))
			return 0;
	if (agent_call_all(observer->cluster->client, &observer->cluster->access, &call, 1,
	                   cluster_deadline(observer->cluster, REQUEST_VERDICT), err) < 0)
		return -1;
	if (call.http_status != 200 || search.tokens.count != 1)
		return 0;
	kube_value_release(token);
	*token = (struct kube_value){ .is_set = fact_of(true),
		                      .text = xstrdup(search.tokens.items[0]),
		                      .name = xstrdup("the pod's spec"),
		                      .source = search.place->source };
	search.place->source = (struct kube_source){ 0 };
	free_secret(app->token_text);
	app->token_text = xstrdup(token->text);
	app->settings.is_token_guessed = true;
	app_response_release(&app->token);
	return 0;
}
