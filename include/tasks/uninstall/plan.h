/*
 * tasks/uninstall/plan.h - decides which objects of a cluster `uninstall` deletes, and which objects it keeps. The
 * functions send no requests.
 *
 * The caller lists each of uninstall_kinds, passes the lists to uninstall_plan_add in that order, and then calls
 * uninstall_plan_check.
 */
#ifndef TASKS_UNINSTALL_PLAN_H
#define TASKS_UNINSTALL_PLAN_H

#include "consul/model/inventory/machines.h"
#include "consul/plan/promise.h"
#include "kube/config/printed_command.h"
#include "kube/rest/resource.h"
#include "util/str.h"

/* Groups the objects by the options that decide whether they are deleted. */
enum uninstall_part { PART_CLUSTER, PART_DATA, PART_BACKUPS, PART_KEYS };

enum uninstall_search {
	BY_LABEL,    /* Found by the plugin's managed-by label. */
	OF_SERVERS,  /* Created by the StatefulSet without that label. Found by the servers' labels and by name. */
	IF_SERVED,   /* Like BY_LABEL, but some Kubernetes versions do not serve this API version. */
	IF_POSSIBLE, /* Like IF_SERVED, but also skipped if RBAC forbids listing the kind, as an old role may. */
};

struct uninstall_kind {
	enum kube_resource resource;
	const char *shown; /* The kind as kubectl prints it. */
	enum uninstall_part part;
	enum uninstall_search how;
};

/*
 * Lists the kinds in the order of deletion. The servers come first, so that they can leave the cluster while their
 * Service still exists.
 */
extern const struct uninstall_kind uninstall_kinds[];
extern const size_t uninstall_kind_count;

/* The strings are borrowed. */
struct uninstall_request {
	const struct connection_flags *connection; /* For the commands in hints. */
	const char *namespace_name, *name;
	bool deletes_data, deletes_keys, keeps_backups, saves_snapshot;
};

/* Describes one Kubernetes object that belongs to the cluster. */
struct uninstall_object {
	const struct uninstall_kind *kind;
	enum uninstall_part part;
	bool is_deleted;
	/* This record ConfigMap is deleted if it cannot be updated, so that the next deploy does not rely on it. */
	bool is_outdated;
	char *name;
	char *uid;
	char *volume; /* The PersistentVolume of a PVC, or NULL. */
};

/* The struct must be zero-initialized, except for the request. */
struct uninstall_plan {
	struct uninstall_request request;
	struct uninstall_object *objects;
	size_t count;
	cJSON *set, *record; /* The StatefulSet and the ConfigMap that records its settings, or NULL. */
	cJSON *schedule;     /* The CronJob for snapshots, or NULL. */
	struct machines machines;
	bool owns_claims;   /* Whether deleting the StatefulSet would also delete PVCs. */
	struct strv doomed; /* Server PVCs that Kubernetes deletes with their pods, regardless of the options. */

	/* The caller fills in these members. */
	struct strv retained; /* PersistentVolumes that remain after their PVCs are deleted. */
	bool volumes_unread;  /* Whether the reclaim policy of a volume could not be read. */
};

/* Returns the API path that lists the cluster's objects of this kind, as a new string. */
char *uninstall_list_path(const struct uninstall_request *request, const struct uninstall_kind *kind)
	__attribute__((warn_unused_result));

/* Returns whether the request deletes the objects of this part. */
bool uninstall_deletes(const struct uninstall_request *request, enum uninstall_part part);

/* Adds the objects of the list that belong to the cluster. list may be NULL. */
void uninstall_plan_add(struct uninstall_plan *plan, const struct uninstall_kind *kind, const cJSON *list);

/* Fails with ERR_REFUSED if data would be lost although the request neither deletes nor saves the data. */
int uninstall_plan_check(const struct uninstall_plan *plan, struct err *err) __attribute__((warn_unused_result));

/* Returns whether the plan deletes nothing. */
bool uninstall_plan_is_empty(const struct uninstall_plan *plan);

/* Returns the first PVC of this part, or NULL. */
const struct uninstall_object *uninstall_plan_claim(const struct uninstall_plan *plan, enum uninstall_part part);

/* Adds what the plan deletes and keeps. */
void uninstall_plan_promises(const struct uninstall_plan *plan, struct promises *ret);

/* Frees everything that was added. The request stays, so the plan can be filled again. */
void uninstall_plan_release(struct uninstall_plan *plan);

#endif
