/*
 * Consul logs a request as successful even if its result is empty, or if a lock was not acquired. This file repeats the
 * application's reads with the user's token, and looks up who holds its locks.
 */
#include "consul/model/api_path.h"
#include "consul/model/redact.h"
#include "observer.h"
#include "util/format.h"
#include "util/json.h"

/* The reads of one kind. A result that could not be read may have content. */
struct tally {
	const char *empty;
	bool may_have_content;
};

static void add_paths(struct strv *paths, const struct strv *more)
{
	ARRAY_FOR_EACH (path, more->items, more->count)
		if (paths->count < (size_t)2 * APP_LISTS_MAX)
			strv_add_once(paths, *path);
}

static void count(struct tally *tally, const char *path, const struct app_response *response)
{
	const bool is_empty = response->status == 404 || (cJSON_IsArray(response->json) && !json_first(response->json));

	if (is_empty && !err_is_set(&response->err))
		tally->empty = path;
	else
		tally->may_have_content = true;
}

static char *empty_path(const struct tally *tally)
{
	return tally->empty && !tally->may_have_content ? xstrdup(tally->empty) : NULL;
}

/* A session that a pod of the workload uses is not a suspect. */
static int take_lock(const struct app_observer *observer, const char *path, const cJSON *pair, struct err *err)
{
	struct app_watch *watch = &observer->app->watch;
	const char *id = json_string_at(pair, "Session");
	_cleanup_free_ char *info = id ? format_url("/v1/session/info/", id, "?stale") : NULL;
	_cleanup_(app_response_release) struct app_response response = { 0 };
	const cJSON *session;

	if (!id || watch->content.lock.path || app_watch_has_session(watch, id))
		return 0;
	if (app_ask_server(observer, info, NULL, &response, err) < 0)
		return -1;
	session = json_first(response.json);
	if (session)
		watch->content.lock = (struct app_lock){
			.path = xstrdup(path),
			.key = str_visible(json_string_or(pair, "Key", ""), SIZE_MAX),
			.session = str_visible(id, SIZE_MAX),
			.name = redact_quote(json_string_or(session, "Name", "")),
			.node = redact_quote(json_string_or(session, "Node", "")),
			.expires = !str_is_one_of(json_string_or(session, "TTL", ""), WORDS("", "0s")) ||
			           json_first(json_get(session, "ServiceChecks")),
		};
	return 0;
}

/* `consul lock PREFIX` waits for the key PREFIX/.lock in a blocking query, which the watch rarely sees. */
static void add_likely_locks(const struct app *app, struct strv *paths)
{
	ARRAY_FOR_EACH (traffic, app->watch.pods, app->watch.count)
		add_paths(paths, &traffic->locks);
	ARRAY_FOR_EACH (prefix, app->settings.prefixes.items, app->settings.prefixes.count) {
		if (paths->count >= APP_LISTS_MAX)
			return;
		strv_addf(paths, API_KV_PATH "%s%s.lock?stale", *prefix, str_ends_with(*prefix, "/") ? "" : "/");
		if (app->log.others.times.bursts > 1)
			strv_addf(paths, API_KV_PATH "%s?stale", *prefix);
	}
}

static int repeat_reads(const struct app_observer *observer, struct err *err)
{
	struct app *app = observer->app;
	_cleanup_strv_ struct strv reads = STRV_INIT, paths = STRV_INIT;
	struct tally instances = { 0 }, keys = { 0 };

	ARRAY_FOR_EACH (traffic, app->watch.pods, app->watch.count) {
		add_paths(&reads, &traffic->keys);
		add_paths(&reads, &traffic->lists);
	}
	add_likely_locks(app, &paths);
	ARRAY_FOR_EACH (path, reads.items, reads.count)
		strv_add_once(&paths, *path);
	ARRAY_FOR_EACH (path, paths.items, paths.count) {
		_cleanup_(app_response_release) struct app_response response = { 0 };
		const bool is_of_keys = str_starts_with(*path, API_KV_PATH);

		if (!is_of_keys && (!strstr(*path, "/service/") || instances.may_have_content))
			continue;
		if (app_ask_server(observer, *path, NULL, &response, err) < 0 ||
		    (is_of_keys && take_lock(observer, *path, json_first(response.json), err) < 0))
			return -1;
		if (strv_contains(&reads, *path))
			count(is_of_keys ? &keys : &instances, *path, &response);
	}
	app->watch.content.no_instance = empty_path(&instances);
	app->watch.content.no_key = empty_path(&keys);
	app->watch.content.is_prefix = keys.empty && strstr(keys.empty, "&keys");
	return 0;
}

/* Consul 1.14 responds to this request with status 200 and no body if prometheus_retention_time is not set. */
static int read_metrics(const struct app_observer *observer, const struct sampler *sampler, struct err *err)
{
	struct app *app = observer->app;
	const struct app_traffic total = app_watch_total(&app->watch);
	const char *name = total.agent ? total.agent : json_string_at(app->route.pod, "metadata.name");
	_cleanup_agent_call_ struct agent_call call = AGENT_CALL(.path = API_METRICS_PATH "?format=prometheus");
	_cleanup_(app_response_release) struct app_response response = { 0 };
	const bool may_scrape = app->settings.reads_metrics && app->settings.mentions_prometheus;

	if (!total.scrapes && (!may_scrape || total.succeeded > 0))
		return 0;
	ARRAY_FOR_EACH (agent, sampler->agents, sampler->count) {
		if (call.server || err_is_set(&agent->err) || (name && !str_equal(agent->target.name, name)))
			continue;
		call.server = &agent->target;
		call.endpoint = agent->endpoint;
		call.token = agent->token;
	}
	if (call.server && app_call_server(observer, &call, &response, err) < 0)
		return -1;
	if (!call.server || ((response.status != 200 || call.answer.len > 0) && response.status != 415))
		return 0;
	app->watch.content.no_metrics = xstrdup(call.server->name);
	app->watch.content.reason = call.reason ? redact_quote(call.reason) : TAKE(response.words);
	return 0;
}

int app_read_content(const struct app_observer *observer, const struct sampler *sampler, struct err *err)
{
	const struct server *server = app_server_to_ask(observer->state);

	if (!server || sampler->count == 0 || app_may_use_other_cluster(observer->app, observer->state))
		return 0;
	if (read_metrics(observer, sampler, err) < 0)
		return -1;
	/* Without a token, Consul hides results and does not say so. */
	if (app_has_acls(observer->state) && server->view.self.acls_allow != 1 &&
	    !access_token(&observer->cluster->access))
		return 0;
	return repeat_reads(observer, err);
}
