/*
 * kube/apply/apply.h - locates, reads and applies Kubernetes objects.
 *
 * Server-side apply (PATCH, application/apply-patch+yaml) as the field manager that apply_locate gets. Objects that are
 * created only once are POSTed, so that existing ones are never overwritten. Without force_conflicts, a field that another
 * manager has set to another value is an error.
 *
 * Sources: kubernetes staging/src/k8s.io/apiserver pkg/endpoints/handlers (1.20 and newer).
 */
#ifndef KUBE_APPLY_H
#define KUBE_APPLY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <cjson/cJSON.h>

#include "kube/rest/client.h"
#include "util/err.h"
#include "util/json.h"

enum apply_change { APPLY_NOT_DONE, APPLY_CREATED, APPLY_CONFIGURED, APPLY_UNCHANGED };

struct apply_object {
	cJSON *json;      /* owned */
	char *source;     /* "consul.yaml, document 2"; NULL: rendered */
	bool create_only; /* never changed if it exists */
	bool must_be_new; /* with create_only: an error if another run has created it since apply_read */
	bool is_part; /* a file has only some of its fields: the others stay, also those that its manager has applied */
	bool takes_strategy; /* a StatefulSet whose updateStrategy is taken over from other managers */

	/* apply_locate */
	const char *manager; /* borrowed */
	char *resource;   /* "statefulset.apps/consul", as kubectl prints it */
	char *collection; /* "/apis/apps/v1/namespaces/ns/statefulsets" */
	char *path;       /* collection/NAME */
	int rank;         /* place in the order of application: smaller first */

	/* apply_read */
	cJSON *live; /* owned; NULL: there is none, or it may not be read */

	/* apply_send */
	enum apply_change change;
	cJSON *result; /* owned; as the server has it now, or would have it; NULL: not sent, or not changed */
};

struct apply_list {
	struct apply_object *items;
	size_t count;
};

#define APPLY_LIST_INIT                                                                                                \
	{                                                                                                              \
		0                                                                                                      \
	}

/* Appends an object, taking json over. The result is valid until the next one. */
struct apply_object *apply_list_add(struct apply_list *list, cJSON *json);

/* Appends an object with the location and the live version of like, and takes json over. */
struct apply_object *apply_list_add_like(struct apply_list *list, cJSON *json, const struct apply_object *like);

/* Appends a copy of each object of from, with the results of its tests. */
void apply_list_copy(struct apply_list *to, const struct apply_list *from);

/* Returns the first object of this kind and name, or NULL. If name is NULL, any name matches. */
struct apply_object *apply_list_find(const struct apply_list *list, const char *kind, const char *name);

static inline bool apply_is_kind(const struct apply_object *object, const char *kind)
{
	return str_equal(json_string_at(object->json, "kind"), kind);
}

/* Appends all objects of from, and empties it. */
void apply_list_move(struct apply_list *to, struct apply_list *from);

/* Frees everything; what Secrets hold is wiped. */
void apply_list_release(struct apply_list *list);

/*
 * Finds the path of each object, with a request for unknown kinds; gives PodDisruptionBudgets the API version of the
 * server; and sorts: accounts, Secrets, configuration, services, budgets, others, workloads. Objects have passed
 * apply_check. An object without a namespace gets namespace_name. client may be NULL if all kinds are usual ones.
 */
int apply_locate(struct kube_client *client, const char *manager, struct apply_list *list, const char *namespace_name,
                 int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/* Whether apiVersion, kind, metadata.name and the namespace are right. Pure. */
int apply_check(const cJSON *json, const char *namespace_name, struct err *err) __attribute__((warn_unused_result));

/* Reads the live versions of all objects at once. */
int apply_read(struct kube_client *client, struct apply_list *list, int64_t deadline_ms, struct err *err)
    __attribute__((warn_unused_result));

enum apply_mode {
	APPLY_FOR_REAL,
	APPLY_ON_SERVER, /* sent, checked, not kept (dryRun=All) */
	APPLY_ON_CLIENT, /* nothing is sent; compared with what was read */
};

struct apply_options {
	enum apply_mode mode;
	bool force_conflicts; /* overwrite fields of other managers, except replicas of workloads */
	int64_t deadline_ms;
};

/*
 * Sends one object; sets object->change, and object->result to the server's version. A dry run on the server reports conflicts
 * with other field managers, too.
 */
int apply_send(struct kube_client *client, struct apply_object *object, const struct apply_options *options,
               struct err *err) __attribute__((warn_unused_result));

/*
 * Lets the API server test the objects that do not exist yet, so that a command does not fail after it has created some. An
 * object from a file may need an earlier one, such as its ServiceAccount: it fails here only if it is invalid.
 */
int apply_try_new(struct kube_client *client, struct apply_list *list, int64_t deadline_ms, struct err *err)
    __attribute__((warn_unused_result));

/*
 * Whether another field manager owns a part of the updateStrategy of a StatefulSet with takes_strategy. An apply keeps that
 * part, and Kubernetes refuses a rollingUpdate with the type OnDelete (422).
 */
bool apply_is_shared(const struct apply_object *object);

/*
 * Makes the object's manager the only manager of a shared updateStrategy. Its values stay until the next apply, so that no pod is
 * replaced. Does nothing if it is not shared. apply_send calls this before it applies for real.
 */
int apply_take_strategy(struct kube_client *client, struct apply_object *object, int64_t deadline_ms, struct err *err)
    __attribute__((warn_unused_result));

/* "created", "configured", "unchanged". */
const char *apply_change_name(enum apply_change change);

/* -------------------------------------------------------------------------------------------- pure */

/*
 * Adds Kubernetes' defaults to the parts of wanted that have one owner as a whole, such as a fieldRef or the claim
 * templates, where live is otherwise the same. Without them, they would be a conflict with their first manager.
 */
void apply_take_defaults(cJSON *wanted, const cJSON *live);

/* Whether live has all values of wanted; it may have more, such as defaults. */
bool apply_is_part(const cJSON *wanted, const cJSON *live);

#endif
