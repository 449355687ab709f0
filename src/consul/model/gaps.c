#include "consul/model/gaps.h"

#include <assert.h>

#include "util/mem.h"
#include "util/str.h"

static const struct {
	const char *name;
	enum gap_effect effect;
} sources[] = {
	[GAP_SERVER] = { "server", GAP_HIDES_CRITICAL },
	[GAP_COMMITS] = { "commits", GAP_HIDES_CRITICAL },
	[GAP_JOURNAL] = { "journal", GAP_HIDES_CRITICAL },
	[GAP_LOGS] = { "logs", GAP_HIDES_DEGRADED },
	[GAP_CERTIFICATES] = { "certificates", GAP_HIDES_DEGRADED },
	[GAP_CONFIGURATION] = { "configuration", GAP_HIDES_DEGRADED },
	[GAP_VOLUMES] = { "volumes", GAP_HIDES_DEGRADED },
	[GAP_FEDERATION] = { "federation", GAP_HIDES_DEGRADED },
	[GAP_CLIENTS] = { "clients", GAP_HIDES_CLIENTS },
	[GAP_NETWORK] = { "network", GAP_HIDES_CLIENTS },
	[GAP_CATALOG] = { "catalog", GAP_HIDES_CLIENTS },
	[GAP_BUDGETS] = { "budgets", GAP_HIDES_NOTHING },
	[GAP_SCHEDULE] = { "schedule", GAP_HIDES_NOTHING },
	[GAP_POD_START] = { "pod-start", GAP_HIDES_NOTHING },
	[GAP_CAUSES] = { "causes", GAP_HIDES_NOTHING },
	[GAP_USAGE] = { "usage", GAP_HIDES_NOTHING },
};

/* When `health` lists a gap that has a key. */
enum report {
	REPORT_ALWAYS,
	REPORT_FAILURE, /* A user need not be allowed to see the objects. */
	REPORT_DEEP,    /* With --deep, or if the error is transient. */
	REPORT_NEVER,   /* The check that needs the objects says what is unknown. */
};

static const struct {
	enum gap_source source;
	enum report report;
	const char *subject, *denial;
} keys[] = {
	[GAP_KEY_NONE] = { .report = REPORT_ALWAYS },
	[GAP_KEY_ALL_PODS] = { GAP_CLIENTS, REPORT_NEVER, "the namespace's other pods", NULL },
	[GAP_KEY_CLAIMS] = { GAP_VOLUMES, REPORT_ALWAYS, "PersistentVolumeClaims", GAP_NO_LIST },
	[GAP_KEY_SERVICES] = { GAP_NETWORK, REPORT_ALWAYS, "Services", GAP_NO_LIST },
	[GAP_KEY_POLICIES] = { GAP_NETWORK, REPORT_DEEP, "NetworkPolicies", GAP_NO_LIST },
	[GAP_KEY_FOREIGN_POLICIES] = { GAP_NETWORK, REPORT_DEEP, "the NetworkPolicies of agents in other namespaces",
	                               GAP_NO_LIST },
	[GAP_KEY_POD_SEARCH] = { GAP_CLIENTS, REPORT_ALWAYS,
	                         "whether client addresses belong to pods in other namespaces",
	                         "no permission to list those pods" },
	[GAP_KEY_TOKEN] = { GAP_CONFIGURATION, REPORT_FAILURE, "the servers' ACL token", NULL },
	[GAP_KEY_LEASE] = { GAP_JOURNAL, REPORT_FAILURE, "whether data was lost", NULL },
	[GAP_KEY_CRON_JOBS] = { GAP_SCHEDULE, REPORT_FAILURE, "the snapshot schedule", NULL },
	[GAP_KEY_JOBS] = { GAP_CAUSES, REPORT_NEVER, "Jobs", NULL },
	[GAP_KEY_OPERATOR_RESOURCES] = { GAP_CAUSES, REPORT_NEVER, "the custom resources of operators", NULL },
};

static enum gap_reason reason_of(const struct err *cause)
{
	if (cause->kind == ERR_TIMEOUT)
		return GAP_TIMED_OUT;
	if (cause->kind == ERR_FORBIDDEN || cause->cause == ERR_CAUSE_ACL || cause->cause == ERR_CAUSE_PROXY)
		return GAP_DENIED;
	return err_is_transient(cause) || cause->kind == ERR_UNAUTHORIZED ? GAP_FAILED : GAP_NOT_AVAILABLE;
}

static struct gap *append(struct gaps *gaps, enum gap_source source, const char *subject, const struct err *cause)
{
	struct gap added = { .source = source, .reason = reason_of(cause), .subject = xstrdup(subject) };

	/* The cause may belong to another gap, which moves when the array grows. */
	err_copy(&added.err, cause);
	*ARRAY_PUSH(gaps->items, gaps->count) = added;
	return &gaps->items[gaps->count - 1];
}

struct gap *gaps_add(struct gaps *gaps, enum gap_source source, const char *subject, const struct err *cause,
                     const char *denial)
{
	struct gap *added;

	if (!err_is_set(cause))
		return NULL;
	ARRAY_FOR_EACH (gap, gaps->items, gaps->count) {
		if (!str_equal(gap->subject, subject))
			continue;
		if (gap->reason > GAP_FAILED && reason_of(cause) <= GAP_FAILED) {
			gap->reason = reason_of(cause);
			err_release(&gap->err);
			err_copy(&gap->err, cause);
		}
		return NULL;
	}
	added = append(gaps, source, subject, cause);
	if (denial && added->err.kind == ERR_FORBIDDEN)
		replace_string(&added->err.message, xstrdup(denial));
	return added;
}

void gaps_addf(struct gaps *gaps, enum gap_source source, const struct err *cause, const char *denial,
               const char *format, ...)
{
	_cleanup_free_ char *subject = FORMAT_ARGUMENTS(format);

	gaps_add(gaps, source, subject, cause, denial);
}

void gaps_skip(struct gaps *gaps, enum gap_source source, const char *reason, const char *format, ...)
{
	_cleanup_free_ char *subject = FORMAT_ARGUMENTS(format);
	_cleanup_err_ struct err cause = ERR_INIT;

	err_set(&cause, ERR_REFUSED, "%s", reason ? reason : "");
	gaps_add(gaps, source, subject, &cause, NULL);
}

void gaps_add_failure(struct gaps *gaps, enum gap_source source, const char *subject, const struct err *cause)
{
	if (reason_of(cause) <= GAP_FAILED)
		gaps_add(gaps, source, subject, cause, NULL);
}

void gaps_record(struct gaps *gaps, enum gap_key key, const struct err *cause)
{
	assert(key != GAP_KEY_NONE);
	if (err_is_set(cause) && !gaps_have(gaps, key))
		append(gaps, keys[key].source, keys[key].subject, cause)->key = key;
}

const struct err *gaps_error(const struct gaps *gaps, enum gap_key key)
{
	static const struct err none = ERR_INIT;

	ARRAY_FOR_EACH (gap, gaps->items, gaps->count)
		if (gap->key == key)
			return &gap->err;
	return &none;
}

bool gaps_have(const struct gaps *gaps, enum gap_key key)
{
	return err_is_set(gaps_error(gaps, key));
}

bool gaps_have_failure(const struct gaps *gaps, enum gap_key key)
{
	return reason_of(gaps_error(gaps, key)) <= GAP_FAILED;
}

void gaps_add_all(struct gaps *gaps, const struct gaps *more)
{
	ARRAY_FOR_EACH (gap, more->items, more->count)
		gaps_add(gaps, gap->source, gap->subject, &gap->err, NULL);
}

static bool is_reported(const struct gap *gap, bool is_deep)
{
	switch (keys[gap->key].report) {
	case REPORT_ALWAYS:
		return true;
	case REPORT_FAILURE:
		return gap->reason <= GAP_FAILED;
	case REPORT_DEEP:
		return is_deep || err_is_transient(&gap->err);
	case REPORT_NEVER:
		break;
	}
	return false;
}

void gaps_add_reported(struct gaps *gaps, const struct gaps *more, bool is_deep)
{
	ARRAY_FOR_EACH (gap, more->items, more->count)
		if (is_reported(gap, is_deep))
			gaps_add(gaps, gap->source, gap->subject, &gap->err, keys[gap->key].denial);
}

int gaps_refuse_failed(const struct gaps *gaps, const char *question, struct err *err)
{
	ARRAY_FOR_EACH (gap, gaps->items, gaps->count) {
		if (gap->reason > GAP_FAILED)
			continue;
		err_set(err, ERR_REFUSED, "cannot determine %s, because %s could not be read: %s", question,
		        gap->subject, gap->err.message);
		err_hint(err, "run this command again when the request succeeds");
		return err_label(err, "refused");
	}
	return 0;
}

bool gaps_have_denial(const struct gaps *gaps)
{
	ARRAY_FOR_EACH (gap, gaps->items, gaps->count)
		if (gap->reason == GAP_DENIED)
			return true;
	return false;
}

enum gap_effect gap_effect(const struct gap *gap)
{
	return gap->reason <= GAP_FAILED ? sources[gap->source].effect : GAP_HIDES_NOTHING;
}

void gaps_subjects(const struct gaps *gaps, struct strv *subjects)
{
	ARRAY_FOR_EACH (gap, gaps->items, gaps->count)
		strv_add(subjects, gap->subject);
}

void gaps_list(const struct gaps *gaps, struct strv *texts)
{
	ARRAY_FOR_EACH (gap, gaps->items, gaps->count) {
		if (str_is_empty(gap->err.message))
			strv_add(texts, gap->subject);
		else
			strv_addf(texts, "%s: %s", gap->subject, gap->err.message);
	}
}

void gaps_describe(const struct gaps *gaps, struct strv *sentences)
{
	ARRAY_FOR_EACH (gap, gaps->items, gaps->count) {
		if (gap->command)
			strv_addf(sentences, "not checked: %s (%s); to list them: %s", gap->subject, gap->err.message,
			          gap->command);
		else
			strv_addf(sentences, "not checked: %s (%s)", gap->subject, gap->err.message);
	}
}

void gaps_warn(const struct gaps *gaps, struct strv *lines)
{
	_cleanup_strv_ struct strv sentences = STRV_INIT;

	gaps_describe(gaps, &sentences);
	ARRAY_FOR_EACH (sentence, sentences.items, sentences.count)
		strv_addf(lines, "Warning: %s", *sentence);
}

cJSON *gaps_json(const struct gaps *gaps)
{
	static const char *const reasons[] = { "timeout", "failed", "denied", "not-available" };
	static const char *const effects[] = { "nothing", "clients", "degraded", "critical" };
	cJSON *list = cJSON_CreateArray();

	ARRAY_FOR_EACH (gap, gaps->items, gaps->count)
		cJSON_AddItemToArray(list,
		                     json_object("source", json_string(sources[gap->source].name), "subject",
		                                 json_string(gap->subject), "reason", json_string(reasons[gap->reason]),
		                                 "message", json_string(gap->err.message), "canHide",
		                                 json_string(effects[sources[gap->source].effect]), NULL));
	return list;
}

void gaps_release(struct gaps *gaps)
{
	ARRAY_FOR_EACH (gap, gaps->items, gaps->count) {
		free(gap->subject);
		free(gap->command);
		err_release(&gap->err);
	}
	free(gaps->items);
	*gaps = (struct gaps){ 0 };
}
