#include "consul/model/app/traffic.h"

#include "consul/model/api_path.h"
#include "consul/model/logs/app_log.h"
#include "consul/model/parse.h"
#include "util/json.h"

enum { UNFINISHED_MAX = 1000, SESSIONS_MAX = 1000 };

struct app_traffic *app_watch_find(const struct app_watch *watch, const char *address)
{
	ARRAY_FOR_EACH (traffic, watch->pods, watch->count) {
		if (parse_address_is(address, json_string_at(traffic->pod, "status.podIP")))
			return traffic;
		JSON_FOR_EACH (item, json_at(traffic->pod, "status.podIPs"))
			if (parse_address_is(address, json_string_at(item, "ip")))
				return traffic;
	}
	return NULL;
}

static void take_key(struct app_traffic *traffic, bool is_read, const char *url)
{
	const char *acquired = strstr(url, "acquire="), *renewed = strstr(url, "/session/renew/");
	const char *session = acquired ? acquired + strlen("acquire=") : NULL;
	struct strv *paths = acquired ? &traffic->locks : &traffic->keys;
	_cleanup_free_ char *path = is_read || acquired ? api_path_of_key(url) : NULL, *id = NULL;

	if (path && paths->count < APP_LISTS_MAX)
		strv_add_once(paths, path);
	if (renewed)
		session = renewed + strlen("/session/renew/");
	if (!session || traffic->sessions.count >= SESSIONS_MAX)
		return;
	id = xstrndup(session, strcspn(session, "?&"));
	strv_add_once(&traffic->sessions, id);
}

/* Consul logs the end of every request without its status, after a separate line if the request had an error. */
static void take_end(struct app_traffic *traffic, const char *from, const char *method, const char *url)
{
	struct strv *unfinished = &traffic->unfinished;
	const bool is_read = str_equal(method, "GET"), is_transaction = str_starts_with(url, "/v1/txn");
	_cleanup_free_ char *list = is_read ? api_path_of_list(url) : NULL;

	ARRAY_FOR_EACH (item, unfinished->items, unfinished->count)
		if (str_equal(*item, from)) {
			free(*item);
			*item = unfinished->items[--unfinished->count];
			unfinished->items[unfinished->count] = NULL;
			return;
		}
	traffic->succeeded++;
	traffic->has_transactions |= is_transaction;
	traffic->is_authorized |= is_read ? !list && str_starts_with(url, API_KV_PATH) : !is_transaction;
	traffic->has_registration |= str_has_any(url, WORDS("/v1/agent/service/register", "/v1/agent/check/"));
	traffic->has_write |= !is_read;
	traffic->scrapes |= str_starts_with(url, API_METRICS_PATH) && strstr(url, "format=prometheus");
	take_key(traffic, is_read, url);
	if (list && traffic->lists.count < APP_LISTS_MAX)
		strv_add_once(&traffic->lists, list);
}

void app_watch_take_line(struct app_watch *watch, const char *agent, struct app_traffic *host, const char *line)
{
	_cleanup_json_ cJSON *entry = json_parse_or_null(line, strlen(line));
	const char *from = json_string_at(entry, "from"), *url = json_string_at(entry, "url");
	const char *message = json_string_at(entry, "@message");
	struct app_traffic *traffic = app_watch_find(watch, from);

	if (from && url && parse_address_is_loopback(from) && !app_log_is_probe(url))
		traffic = host;
	if (!traffic || !from || !url)
		return;
	if (!traffic->agent)
		traffic->agent = xstrdup(agent);
	if (str_equal(message, "Request finished"))
		take_end(traffic, from, json_string_at(entry, "method"), url);
	else if (json_get(entry, "error") && traffic->unfinished.count < UNFINISHED_MAX)
		strv_add(&traffic->unfinished, from);
	if (!str_equal(message, "Request error"))
		return;
	if (app_log_is_failed_request(line)) {
		traffic->failed++;
		replace_string(&traffic->error, xstrdup(line));
		replace_string(&traffic->rejecter, xstrdup(agent));
	} else {
		traffic->succeeded++;
	}
}

struct app_traffic app_watch_total(const struct app_watch *watch)
{
	struct app_traffic total = { 0 };

	ARRAY_FOR_EACH (traffic, watch->pods, watch->count) {
		total.succeeded += traffic->succeeded;
		total.failed += traffic->failed;
		total.connections += traffic->connections;
		total.has_transactions |= traffic->has_transactions;
		total.has_write |= traffic->has_write;
		total.scrapes |= traffic->scrapes;
		total.agent = total.agent ? total.agent : traffic->agent;
	}
	return total;
}

bool app_watch_has_session(const struct app_watch *watch, const char *session)
{
	ARRAY_FOR_EACH (traffic, watch->pods, watch->count)
		if (strv_contains(&traffic->sessions, session))
			return true;
	return false;
}

size_t app_watch_count_contenders(const struct app_watch *watch, const char *path)
{
	size_t count = 0;

	ARRAY_FOR_EACH (traffic, watch->pods, watch->count)
		count += path ? strv_contains(&traffic->locks, path) : traffic->locks.count > 0;
	return count;
}

void app_lock_release(struct app_lock *lock)
{
	free(lock->path);
	free(lock->key);
	free(lock->session);
	free(lock->name);
	free(lock->node);
	*lock = (struct app_lock){ 0 };
}

void app_watch_release(struct app_watch *watch)
{
	ARRAY_FOR_EACH (traffic, watch->pods, watch->count) {
		free(traffic->agent);
		free(traffic->error);
		free(traffic->rejecter);
		strv_release(&traffic->lists);
		strv_release(&traffic->keys);
		strv_release(&traffic->locks);
		strv_release(&traffic->sessions);
		strv_release(&traffic->unfinished);
	}
	free(watch->pods);
	free(watch->content.no_instance);
	free(watch->content.no_key);
	free(watch->content.no_metrics);
	free(watch->content.reason);
	app_lock_release(&watch->content.lock);
	gaps_release(&watch->gaps);
}
