/*
 * consul/observe/store.h - holds the Kubernetes objects and logs of one observation.
 *
 *     const struct store_entry *jobs = store_list(store, KUBE_JOBS, namespace_name, NULL);
 *
 *     if (store_wait(store, err) < 0)
 *             return -1;
 *     take_jobs(store_read(jobs, &state->gaps, GAP_CAUSES, "the Jobs", NULL));
 *
 * A request starts at once, and runs in parallel with the others whenever the event loop runs. The store sends each
 * request only once. Asking again returns the same entry, even if its request has failed, so a reader need not know
 * what the other readers want. Code that needs a newer response must use a new store.
 *
 * The store owns its entries and their responses. A response is available only through a function that says what a
 * failure means: a gap, an error, or missing evidence.
 */
#ifndef CONSUL_OBSERVE_STORE_H
#define CONSUL_OBSERVE_STORE_H

#include <stdint.h>

#include "consul/model/gaps.h"
#include "kube/rest/client.h"
#include "kube/rest/resource.h"
#include "util/mem.h"

struct store;
struct store_entry;

/* The client must outlive the store. deadline_ms is the monotonic deadline of each request. */
struct store *store_new(struct kube_client *client, int64_t deadline_ms)
	__attribute__((warn_unused_result, returns_nonnull));

/* Cancels the unfinished requests, and wipes the responses, which may be Secrets. */
void store_free(struct store *store);
DEFINE_POINTER_CLEANUP(struct store *, store_free)
#define _cleanup_store_ _cleanup_(store_free_pointer)

struct kube_client *store_client(const struct store *store);
int64_t store_deadline(const struct store *store);

/* Sets the deadline of the requests that have not started yet. */
void store_set_deadline(struct store *store, int64_t deadline_ms);

/* -------------------------------------------------------------------------------------------- requests */

/* These functions never block. For their arguments, see the paths in kube/rest/resource.h. */
struct store_entry *store_get(struct store *store, enum kube_resource resource, const char *namespace_name,
			      const char *name);
struct store_entry *store_list(struct store *store, enum kube_resource resource, const char *namespace_name,
			       const char *query);
struct store_entry *store_select(struct store *store, enum kube_resource resource, const char *namespace_name,
				 const char *selector);

/* These functions request only the metadata, unless the store already has the request for the whole objects. */
struct store_entry *store_get_metadata(struct store *store, enum kube_resource resource, const char *namespace_name,
				       const char *name);
struct store_entry *store_select_metadata(struct store *store, enum kube_resource resource, const char *namespace_name,
					  const char *selector);

/* Lists a custom resource. `api` is the group and the version, such as "cert-manager.io/v1". */
struct store_entry *store_list_custom(struct store *store, const char *api, const char *plural,
				      const char *namespace_name);

/* Requests the log of a container. The response is a JSON string. */
struct store_entry *store_log(struct store *store, const char *namespace_name, const char *pod,
			      const struct kube_log_query *query);

/* Passes a log of any size to `sink`. The entry keeps no text, so it is never shared with another reader. */
struct store_entry *store_stream_log(struct store *store, const char *namespace_name, const char *pod,
				     const struct kube_log_query *query, kube_sink *sink, void *context);

/* These functions return the entry from store_get or store_log, or NULL if there was no such request. */
struct store_entry *store_find(const struct store *store, enum kube_resource resource, const char *namespace_name,
			       const char *name);
struct store_entry *store_find_log(const struct store *store, const char *namespace_name, const char *pod,
				   const struct kube_log_query *query);

/*
 * Calls `follow` when the entry's request has ended, which may be now. `follow` can add the requests that depend on the
 * response, but must not wait. It is not called if the request is canceled.
 */
typedef void store_follower(void *context);
void store_then(struct store_entry *entry, store_follower *follow, void *context);

/* Marks a request that store_wait_required does not wait for. Returns the entry. */
struct store_entry *store_optional(struct store_entry *entry);

/* --------------------------------------------------------------------------------------------- waiting */

/* These functions block, and fail only when interrupted. A request that fails or times out has ended too. */
int store_wait(struct store *store, struct err *err) __attribute__((warn_unused_result));
int store_wait_for(struct store_entry *entry, struct err *err) __attribute__((warn_unused_result));
int store_wait_required(struct store *store, struct err *err) __attribute__((warn_unused_result));

/* Works like store_wait, but cancels the requests that have not ended by until_ms. */
int store_wait_until(struct store *store, int64_t until_ms, struct err *err) __attribute__((warn_unused_result));

/* Returns whether all requests have ended. */
bool store_is_idle(const struct store *store);

/* These functions cancel one or all unfinished requests. Their error is then ERR_TIMEOUT. */
void store_cancel(struct store_entry *entry);
void store_cancel_all(struct store *store);

/* If a request that has timed out or had another transient error is requested again, it is then sent again. */
void store_allow_retries(struct store *store);

/* Cancels the request and frees its response. If it is requested again, it is sent again. */
void store_forget(struct store_entry *entry);

/* ------------------------------------------------------------------------------------------- responses */

/*
 * Returns the response. If the request has failed or was denied, records a gap as gaps_add does, and returns NULL.
 * Returns NULL without a gap only if the entry is for one object, and that object does not exist.
 */
const cJSON *store_read(const struct store_entry *entry, struct gaps *gaps, enum gap_source source, const char *subject,
			const char *denial);

/* Works like store_read, and records the gap as gaps_record does. */
const cJSON *store_read_keyed(const struct store_entry *entry, struct gaps *gaps, enum gap_key key);

/* Works like store_read for objects that a user need not be allowed to see. Only a failed request is a gap. */
const cJSON *store_read_visible(const struct store_entry *entry, struct gaps *gaps, enum gap_source source,
				const char *subject);

/* Sets *ret_json to the response, or fails with a copy of the request's error. */
int store_require(const struct store_entry *entry, const cJSON **ret_json, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Returns the response, or NULL for any reason, including a NULL entry. Use it only if NULL leads to no conclusion: for
 * evidence that explains a known fault, to choose further requests, or together with store_error.
 */
const cJSON *store_peek(const struct store_entry *entry);

/* Works like store_peek for a log. */
const char *store_peek_text(const struct store_entry *entry);

/* Works like store_peek and then store_forget, but gives the response to the caller. */
cJSON *store_detach(struct store_entry *entry) __attribute__((warn_unused_result));

/* Returns the request's error, which is empty after a success. */
const struct err *store_error(const struct store_entry *entry) __attribute__((returns_nonnull));

/* Returns whether the API server has responded that the object, or the resource, does not exist. */
bool store_is_absent(const struct store_entry *entry);

/* Returns the time of the response in seconds since 1970, by the API server's clock, or 0 if it is unknown. */
int64_t store_answered_at(const struct store_entry *entry);

#endif
