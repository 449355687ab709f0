/*
 * kube/apply/apply.h - locates, reads and applies Kubernetes objects.
 *
 * Objects are written using server-side apply (PATCH, application/apply-patch+yaml), under the field manager name that
 * is passed to apply_locate (with the suffix "-part" if is_part is set). Objects that are created only once are sent
 * with POST, so that an existing object is never overwritten. Unless force_conflicts is set, the apply fails if another
 * manager has set a field to a different value.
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
	cJSON *json;      /* The desired object. This struct owns it. */
	char *source;     /* Where the object came from, such as "consul.yaml, document 2". NULL if the plugin rendered it. */
	bool create_only; /* If true, an existing object is never modified. */
	bool must_be_new; /* With create_only: fail if another run created the object after apply_read. */
	/*
	 * True if `json` comes from a file and is only a partial object, which is recognized by its missing pod
	 * template. Applying a partial object keeps the fields that it omits, even if the plugin applied those fields
	 * earlier.
	 */
	bool is_part;
	bool takes_strategy; /* For a StatefulSet: take over updateStrategy from other field managers. */

	/* apply_locate sets the following fields. */
	const char *manager; /* The field manager name. This struct does not own the string. */
	char *resource;   /* "statefulset.apps/consul", as kubectl prints it */
	char *collection; /* "/apis/apps/v1/namespaces/ns/statefulsets" */
	char *path;       /* The collection path followed by "/NAME". */
	int rank;         /* Objects with a smaller rank are applied first. */

	/* apply_read sets the following field. */
	cJSON *live; /* The live object (owned). NULL if absent, or if create_only is set and access is denied. */

	/* apply_send sets the following fields. */
	enum apply_change change;
	cJSON *result; /* The API server's response (owned), even in a dry run. NULL if no write was accepted. */
};

struct apply_list {
	struct apply_object *items;
	size_t count;
};

#define APPLY_LIST_INIT                                                                                                \
	{                                                                                                              \
		0                                                                                                      \
	}

/* Appends an object and takes ownership of json. The returned pointer is valid until the next object is appended. */
struct apply_object *apply_list_add(struct apply_list *list, cJSON *json);

/*
 * Appends an object and takes ownership of json. The new object inherits the API paths, the resource name, the field
 * manager, the rank and a copy of the live object from `like`.
 */
struct apply_object *apply_list_add_like(struct apply_list *list, cJSON *json, const struct apply_object *like);

/* Appends a copy of each object in `from` to `to`, including the results of earlier dry runs. */
void apply_list_copy(struct apply_list *to, const struct apply_list *from);

/* Returns the first object of this kind and name, or NULL. If name is NULL, any name matches. */
struct apply_object *apply_list_find(const struct apply_list *list, const char *kind, const char *name);

static inline bool apply_is_kind(const struct apply_object *object, const char *kind)
{
	return str_equal(json_string_at(object->json, "kind"), kind);
}

/* Moves all objects from the list `from` to the end of the list `to`. */
void apply_list_move(struct apply_list *to, struct apply_list *from);

/* Frees all objects in the list. The JSON is wiped first, because it can contain Secret data. */
void apply_list_release(struct apply_list *list);

/*
 * Determines the API path of each object, and queries the API server about unknown kinds. Sets the apiVersion of
 * PodDisruptionBudgets to the version that the server supports. Then sorts the objects so that dependencies come first,
 * in the order of known_kinds in apply.c. Namespaces are first, and workloads are last.
 *
 * The objects must have passed apply_check. An object without a namespace is placed in namespace_name. client may be
 * NULL if all kinds are in the built-in table and all objects except PodDisruptionBudgets have version v1.
 */
int apply_locate(struct kube_client *client, const char *manager, struct apply_list *list, const char *namespace_name,
                 int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/*
 * Checks that the object has an apiVersion, a kind and a metadata.name, and that its namespace, if set, is
 * namespace_name. Sends no requests.
 */
int apply_check(const cJSON *json, const char *namespace_name, struct err *err) __attribute__((warn_unused_result));

/* Reads the live versions of all objects in parallel. */
int apply_read(struct kube_client *client, struct apply_list *list, int64_t deadline_ms, struct err *err)
    __attribute__((warn_unused_result));

enum apply_mode {
	APPLY_FOR_REAL,
	APPLY_ON_SERVER, /* The API server validates the object but does not store it (dryRun=All). */
	APPLY_ON_CLIENT, /* Nothing is sent. The object is compared with its live version. */
};

struct apply_options {
	enum apply_mode mode;
	bool force_conflicts; /* Overwrite other managers' fields, except the replicas of workloads. */
	int64_t deadline_ms;
};

/*
 * Applies one object, and sets object->change. Stores the object that the API server returns in object->result. A
 * client-side dry run sends no request. A server-side dry run also reports conflicts with other field managers.
 */
int apply_send(struct kube_client *client, struct apply_object *object, const struct apply_options *options,
               struct err *err) __attribute__((warn_unused_result));

/*
 * Runs a server-side dry run for each object that does not exist yet, so that a command does not fail after it has
 * created only some of the objects. For an object from a file, all rejections except ERR_INVALID are ignored, because
 * the object may depend on another one that has not been created yet, such as its ServiceAccount.
 */
int apply_try_new(struct kube_client *client, struct apply_list *list, int64_t deadline_ms, struct err *err)
    __attribute__((warn_unused_result));

/*
 * Returns true if object->takes_strategy is set and another field manager owns fields in the StatefulSet's
 * updateStrategy. An apply would not remove those fields. For example, if rollingUpdate remains and the apply sets the
 * type to OnDelete, Kubernetes rejects the apply (HTTP 422).
 */
bool apply_is_shared(const struct apply_object *object);

/*
 * If another field manager owns part of the StatefulSet's updateStrategy (see apply_is_shared), makes object->manager
 * the only owner. Otherwise does nothing. Only the ownership changes. The strategy keeps its values until the next
 * apply, so no pod is replaced. apply_send calls this function before any apply that is not a dry run.
 */
int apply_take_strategy(struct kube_client *client, struct apply_object *object, int64_t deadline_ms, struct err *err)
    __attribute__((warn_unused_result));

/* Returns "created", "configured", "unchanged" or "not applied". */
const char *apply_change_name(enum apply_change change);

/* -------------------------------------------------------------------------------------------- pure */

/*
 * Copies the default values that Kubernetes has added in `live` into the atomic fields of `wanted`. A field is changed
 * only if all of its other values match. Server-side apply treats an atomic field, such as a fieldRef or
 * volumeClaimTemplates, as a single value. Without the defaults, the value would differ from the live one, and the
 * apply would conflict with the field's current manager.
 */
void apply_take_defaults(cJSON *wanted, const cJSON *live);

/* Returns true if `live` contains all values of `wanted`. `live` may contain additional values, such as defaults. */
bool apply_is_part(const cJSON *wanted, const cJSON *live);

#endif
