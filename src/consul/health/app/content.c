/*
 * This file looks for faults that Consul does not log: results without content, a lock that the pods never get, and
 * errors that do not mention Consul. An application can work despite most of them, so they are usually warnings.
 */
#include "consul/model/api_path.h"
#include "judge.h"

static const struct app_other_errors *other_errors_of(const struct judge *judge, const struct app *app)
{
	return app_log_other_errors(&app->log, judge->state->taken_at);
}

static bool all_pods_log_errors(const struct judge *judge)
{
	ARRAY_FOR_EACH (replica, judge->first->replicas, judge->first->replica_count)
		if (!other_errors_of(judge, replica))
			return false;
	return other_errors_of(judge, judge->first);
}

static void quote_other_errors(const struct judge *judge)
{
	const struct app_other_errors *errors = other_errors_of(judge, judge->app);

	if (!errors)
		return;
	step_cause(judge, "Container %s keeps logging: %s", errors->logger, errors->words);
	step_date(judge, &errors->times);
}

static void warn_of_other_errors(const struct judge *judge, const char *detail)
{
	_cleanup_free_ char *pod = shell_quote(judge->app->status.name);
	_cleanup_free_ char *container = shell_quote(judge->app->log.others.logger);

	step_set(judge, APP_WARNING, "%s", detail);
	quote_other_errors(judge);
	step_next(judge, judge->own, "kubectl logs %s -c %s --tail 20 {namespace}", pod, container);
	step_cure(judge, CURE_APP_LOGS_ERROR);
	judge->step->has_error = true;
}

void weigh_other_errors(const struct judge *judge)
{
	const struct app_other_errors *errors = other_errors_of(judge, judge->app);

	if (!errors || judge->step->result >= APP_WARNING || judge->app->traffic.agent)
		return;
	if (judge->first->watch.duration_ms > 0)
		warn_of_other_errors(judge, "the log keeps showing an error, and the pod sent no request");
	else if (!errors->is_known && !has_succeeded(judge))
		warn_of_other_errors(judge, "the log keeps showing an error");
}

/* The pods reach Consul. A standby logs such errors too, so they count only if no pod is free of them. */
static void weigh_errors_beside_requests(const struct judge *judge)
{
	const struct app_other_errors *errors = other_errors_of(judge, judge->app);

	if (!errors || judge->step->result >= APP_WARNING || !judge->app->traffic.agent)
		return;
	if (all_pods_log_errors(judge) && !errors->is_known &&
	    str_has_any_nocase(errors->words,
	                       WORDS(" lock", "leader", "session", "config", "setting", " key", "regist", "discover",
	                             "instance", "backend", "upstream", "parse", ": not found", "command not found")))
		warn_of_other_errors(judge, "the pod reaches Consul, but its log keeps showing an error");
	else
		step_cause(judge, "This error does not seem to concern Consul, but container %s keeps logging it: %s",
		           errors->logger, errors->words);
}

/* A single pod of a workload can be the standby of another pod, which was not watched. */
static bool is_one_of_several(const struct app *app)
{
	return str_equal(json_string_at(app->workload, "kind"), "Pod") &&
	       json_first(json_at(app->workload, "metadata.ownerReferences"));
}

static bool judge_lock(const struct judge *judge)
{
	const struct app_watch *watch = &judge->first->watch;
	const struct app_lock *lock = &watch->content.lock;
	const bool do_all_try =
	    lock->path && watch->count > 0 && app_watch_count_contenders(watch, lock->path) == watch->count;
	_cleanup_free_ char *key = NULL;

	if (!lock->path || is_one_of_several(judge->app))
		return false;
	/* The session of `consul lock` always has a TTL. */
	if (!do_all_try && (lock->expires || (!str_ends_with(lock->key, "/.lock") && !all_pods_log_errors(judge))))
		return false;
	key = shell_quote(lock->key);
	step_set(judge, do_all_try && !lock->expires ? APP_FAILED : APP_WARNING, "%s the lock %s",
	         do_all_try ? "no pod gets" : "a session that never expires holds", lock->key);
	step_cause(
	    judge,
	    "Session %s%s%s%s on node %s holds the lock, and no pod of this workload was seen to use that session.",
	    lock->session, *lock->name ? " (" : "", lock->name, *lock->name ? ")" : "", lock->node);
	if (!lock->expires)
		step_cause(judge, "The session has no TTL, so it outlives the process that created it.");
	quote_other_errors(judge);
	step_next(judge, judge->servers, "kubectl consul exec {set} -- kv get -detailed %s", key);
	step_cure(judge, CURE_APP_LOCK_HELD);
	return true;
}

/* An empty prefix is often optional, and so is a key that a writer polls. */
static bool judge_no_key(const struct judge *judge)
{
	const struct app_content *content = &judge->first->watch.content;
	const bool may_be_optional = content->is_prefix || app_watch_total(&judge->first->watch).has_write;
	_cleanup_free_ char *key = content->no_key ? api_path_name(content->no_key + strlen(API_KV_PATH)) : NULL;

	if (!key || judge->step->result >= APP_WARNING || (may_be_optional && !other_errors_of(judge, judge->app)))
		return false;
	step_set(judge, APP_WARNING,
	         content->is_prefix ? "the pod reads the prefix %s, which has no keys"
	                            : "the pod reads the key %s, which does not exist",
	         key);
	quote_other_errors(judge);
	step_next(judge, judge->servers, "kubectl consul exec {set} -- kv get -keys");
	step_cure(judge, CURE_APP_KEY_MISSING);
	return true;
}

static bool judge_no_metrics(const struct judge *judge)
{
	const struct app_content *content = &judge->first->watch.content;

	if (!content->no_metrics)
		return false;
	step_set(judge, app_watch_total(&judge->first->watch).scrapes ? APP_FAILED : APP_WARNING,
	         "%s returns no metrics in Prometheus's format", content->no_metrics);
	if (content->reason)
		step_cause(judge, "Consul gives this reason: %s", content->reason);
	step_cure(judge, CURE_APP_METRICS_EMPTY);
	return true;
}

static void judge_no_instance(const struct judge *judge)
{
	const char *path = judge->first->watch.content.no_instance;
	_cleanup_free_ char *name = path ? api_path_name(strstr(path, "/service/") + strlen("/service/")) : NULL;

	if (!name || judge->step->result >= APP_WARNING)
		return;
	step_set(judge, APP_WARNING, "the pod's lookup of %s returns no instance", name);
	step_cause(judge, "The plugin repeated GET %s with your token, and the result was empty too.", path);
	step_next(judge, judge->servers, "kubectl consul exec {set} -- catalog services -tags");
	step_cure(judge, CURE_APP_LOOKUP_EMPTY);
}

void weigh_content(struct judge judge)
{
	struct app_step *pod = &judge.report->steps[APP_POD];
	struct app_step found = { .result = pod->result };

	judge.step = &judge.report->steps[APP_SERVICE];
	judge_no_instance(&judge);
	if (pod->result == APP_FAILED)
		return;
	judge.step = &found;
	if (judge_lock(&judge) || judge_no_metrics(&judge) || judge_no_key(&judge)) {
		app_step_release(pod);
		*pod = found;
		return;
	}
	judge.step = pod;
	weigh_errors_beside_requests(&judge);
}
