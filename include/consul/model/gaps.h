/*
 * consul/model/gaps.h - lists what could not be read, why, and what the missing data could hide. Plain data.
 *
 * A failed read of Kubernetes objects is a gap, which the reader records where the request fails. If a decision depends
 * on that failure, the gap has a key, and the decision asks gaps_error. No code looks for a gap by its subject.
 *
 * A request that was never sent leaves no gap. Code that concludes that an object is absent therefore needs the data
 * itself: a list that is not NULL, or a flag such as claims_known, which is false in a zeroed state.
 *
 * An error has its own member only if it belongs to one item, such as the log of one pod or a value from one ConfigMap,
 * or to a response of Consul, which findings quote as evidence. A conclusion that is yes, no or unknown is a struct
 * fact (util/fact.h).
 */
#ifndef CONSUL_MODEL_GAPS_H
#define CONSUL_MODEL_GAPS_H

#include "util/err.h"
#include "util/json.h"
#include "util/str.h"

enum gap_source {
	GAP_SERVER, /* A part of the response of a server that has otherwise responded. */
	GAP_COMMITS,
	GAP_JOURNAL,
	GAP_LOGS,
	GAP_CERTIFICATES,
	GAP_CONFIGURATION,
	GAP_VOLUMES,
	GAP_FEDERATION,
	GAP_CLIENTS,
	GAP_NETWORK,
	GAP_CATALOG,
	GAP_BUDGETS,
	GAP_SCHEDULE,
	GAP_POD_START, /* The subject is the request, such as "list nodes". */
	GAP_CAUSES,
	GAP_USAGE, /* What `top` measures. */
};

/* The worst problem that the data of a source can reveal. `health --fail-on` uses the same levels. */
enum gap_effect { GAP_HIDES_NOTHING, GAP_HIDES_CLIENTS, GAP_HIDES_DEGRADED, GAP_HIDES_CRITICAL };

/* With the first two reasons, the request has failed, and another attempt may succeed. */
enum gap_reason { GAP_TIMED_OUT, GAP_FAILED, GAP_DENIED, GAP_NOT_AVAILABLE };

/* The reads whose failure a decision depends on. A table in gaps.c has the source and the subject of each. */
enum gap_key {
	GAP_KEY_NONE,
	GAP_KEY_ALL_PODS, /* The namespace has too many pods to list, so only the servers' pods were read. */
	GAP_KEY_CLAIMS,
	GAP_KEY_SERVICES,
	GAP_KEY_POLICIES,
	GAP_KEY_FOREIGN_POLICIES, /* The NetworkPolicies of the other namespaces in which client agents run. */
	GAP_KEY_POD_SEARCH,       /* The search for the pods that have the addresses of clients. */
	GAP_KEY_TOKEN,            /* Why the servers' Secret provided no ACL token, if they should have that Secret. */
	GAP_KEY_LEASE,
	GAP_KEY_CRON_JOBS,
	GAP_KEY_JOBS,               /* The Jobs that can create a missing object. */
	GAP_KEY_OPERATOR_RESOURCES, /* The custom resources that can create a missing object. */
};

struct gap {
	enum gap_key key;
	enum gap_source source;
	enum gap_reason reason;
	char *subject; /* "mesh pods" */
	struct err err;
	char *command; /* The command with which an administrator can list the objects, or NULL. */
};

struct gaps {
	struct gap *items;
	size_t count;
};

/* This is the usual `denial` for a list. */
#define GAP_NO_LIST "no permission to list them"

/*
 * Records that `subject` could not be read. If Kubernetes denied the request, `denial` replaces the error's message,
 * unless it is NULL. Returns the new gap. Returns NULL if `cause` is not set, or if the subject is already listed. In the
 * second case, a failed request replaces any other reason.
 */
struct gap *gaps_add(struct gaps *gaps, enum gap_source source, const char *subject, const struct err *cause,
		     const char *denial);

/* Works like gaps_add, with a format for the subject. */
void gaps_addf(struct gaps *gaps, enum gap_source source, const struct err *cause, const char *denial, const char *format,
	       ...) __attribute__((format(printf, 5, 6)));

/*
 * Records a subject that was left out although no request has failed, for example because of a limit. `reason` may be
 * NULL if the subject explains itself.
 */
void gaps_skip(struct gaps *gaps, enum gap_source source, const char *reason, const char *format, ...)
	__attribute__((format(printf, 4, 5)));

/* Works like gaps_add, but ignores errors that are normal for the source, such as a denial or a missing object. */
void gaps_add_failure(struct gaps *gaps, enum gap_source source, const char *subject, const struct err *cause);

/* Records the first failure of the read `key`, with its error unchanged. Does nothing if `cause` is not set. */
void gaps_record(struct gaps *gaps, enum gap_key key, const struct err *cause);

/* Returns the error that was recorded for `key`, or an empty error. It is valid until the next gap is added. */
const struct err *gaps_error(const struct gaps *gaps, enum gap_key key) __attribute__((returns_nonnull));

/* Returns whether gaps_error is set. */
bool gaps_have(const struct gaps *gaps, enum gap_key key);

/* Returns whether the request for `key` has failed or timed out. A denied request has not failed. */
bool gaps_have_failure(const struct gaps *gaps, enum gap_key key);

/* Adds a copy of each gap, without its key. */
void gaps_add_all(struct gaps *gaps, const struct gaps *more);

/* Works like gaps_add_all, but omits the gaps with a key that `health`, or `health --deep`, does not list. */
void gaps_add_reported(struct gaps *gaps, const struct gaps *more, bool is_deep);

/*
 * Fails with ERR_REFUSED if a request has failed or timed out, and names that request. A denied request is not an error.
 * `question` says what depends on the data, such as "which clients would be cut off".
 */
int gaps_refuse_failed(const struct gaps *gaps, const char *question, struct err *err) __attribute__((warn_unused_result));

/* Returns whether a request was denied. */
bool gaps_have_denial(const struct gaps *gaps);

/* Returns the effect of the source if the request has failed. Any other gap is expected, and has no effect. */
enum gap_effect gap_effect(const struct gap *gap);

/* Adds the subject of each gap. */
void gaps_subjects(const struct gaps *gaps, struct strv *subjects);

/* Adds "SUBJECT: REASON" for each gap. A subject may contain untrusted text. */
void gaps_list(const struct gaps *gaps, struct strv *texts);

/* Adds "not checked: SUBJECT (REASON)" for each gap, followed by the gap's command if it has one. */
void gaps_describe(const struct gaps *gaps, struct strv *sentences);

/* Works like gaps_describe, and starts each sentence with "Warning: ". */
void gaps_warn(const struct gaps *gaps, struct strv *lines);

/* Returns a new JSON array, as described for notRead in the schema of `health`. */
cJSON *gaps_json(const struct gaps *gaps) __attribute__((warn_unused_result));

void gaps_release(struct gaps *gaps);
#define _cleanup_gaps_ _cleanup_(gaps_release)

#endif
