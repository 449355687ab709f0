/*
 * tasks/deploy/preflight/preflight.h - finds all problems of a deploy at once, before the first change.
 *
 * The preflight itself decides whether this user may deploy these objects. It checks the namespace, the permissions,
 * the owners of the names, the image and its version, leftover data, and the issuer. It does not decide whether the
 * pods can start. For that, the files start_*.c ask start_judge (consul/plan/start/judge.h), as all other commands do,
 * and report the result.
 *
 * The checks change nothing. Their POST requests are access reviews or dry runs, which are not stored. If the user
 * lacks permission to read something, the result is "unknown", which is not a problem. If the cluster is only assumed
 * to be new (request->blind), objects that could not be read are treated as missing, and the checks never suggest
 * deleting data.
 *
 * The checks are based on these parts of the Kubernetes API reference: authorization.k8s.io/v1 SelfSubjectAccessReview,
 * authentication.k8s.io/v1 SelfSubjectReview (from 1.28), storage.k8s.io/v1 StorageClass, core/v1 Node, and dryRun=All
 * for core/v1 Pod. For image names, see consul/model/image_reference.h.
 */
#ifndef TASKS_DEPLOY_PREFLIGHT_PREFLIGHT_H
#define TASKS_DEPLOY_PREFLIGHT_PREFLIGHT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "consul/model/start_blocker.h"
#include "kube/apply/apply.h"
#include "kube/rest/client.h"
#include "util/err.h"

/* The outcomes are ordered from best to worst. The outcome of a check is the worst outcome that it reports. */
enum preflight_outcome {
	PREFLIGHT_FINE,
	PREFLIGHT_NOTE,    /* Worth knowing; deploy can continue. */
	PREFLIGHT_UNKNOWN, /* Could not be checked. */
	PREFLIGHT_PROBLEM, /* The deploy would fail, or do harm. */
};

/*
 * This struct holds the result of one check, and owns its strings. The strings contain unescaped names from the
 * cluster.
 */
struct preflight_check {
	/*
	 * The name is one of "namespace", "permissions", "storage class", "leftover claims", "owner", "pod security",
	 * "nodes", "network" and "image". There is also "issuer" with cert-manager, and "host ports" with new host
	 * ports.
	 */
	const char *name;
	enum preflight_outcome outcome;
	bool is_warning; /* If true, deploy prints this result as a warning even when it omits the other results. */
	char *text;  /* The result. */
	char *hint;  /* What to do, as sentences separated by newlines, or NULL. */
	/* Shell commands for the user to paste, such as one that creates a Role, or NULL. Printed as is. */
	char *paste;
	struct command_target target; /* The cluster that the commands in hint and paste refer to. */
};

struct preflight {
	struct preflight_check *items; /* The checks, in the order in which they are shown. */
	size_t count;
	/*
	 * Records which checks of pod startup (volumes, admission, nodes) had to be skipped. Despite its type, this
	 * field holds no blockers.
	 */
	struct start_blockers start;
};

#define PREFLIGHT_INIT { 0 }

/*
 * These are the actions that a stage of a deploy can perform besides applying objects. Each action needs additional
 * permissions.
 */
enum preflight_need {
	NEED_RESTART = 1 << 0,
	NEED_SCALE = 1 << 1,
	NEED_EXPAND = 1 << 2,
	NEED_RECREATE = 1 << 3, /* Deletes the StatefulSet, and creates it again. */
	NEED_NEW_VOLUMES = 1 << 4,
	NEED_CERTIFICATE = 1 << 5, /* Changes the Secret NAME-tls. */
	NEED_UNSCHEDULE = 1 << 6,
	NEED_UNDO = 1 << 7, /* Saves an undo copy through a temporary pod. */
	NEED_AGENTS = 1 << 8,
	NEED_LAST = NEED_AGENTS,
};

struct preflight_request {
	const char *namespace_name;
	const char *name;                 /* The name of the StatefulSet. */
	const struct apply_list *objects; /* The objects to apply, with their paths and live versions (kube/apply/apply.h). */
	const struct apply_list *removed; /* The objects to delete, or NULL. */
	/*
	 * True if deploy renders the objects itself, so that the objects of later deploys are predictable. The RBAC
	 * Role that is suggested for missing permissions then also covers those later deploys.
	 */
	bool is_repeated;
	/* The cluster will have ACLs. deploy then needs permission for port forwarding and for updating the Secrets. */
	bool acls;
	/* The StatefulSet exists, so the deploy needs the Lease. Not set for `deploy -f`. */
	bool exists;
	unsigned needs;                   /* The actions of all deploy stages, as a bit mask of enum preflight_need. */
	/* Report a missing or unready issuer as PREFLIGHT_PROBLEM, not as a warning. */
	bool needs_ready_issuer;
	const char *refusal;              /* Why the servers cannot be upgraded to the image, or NULL if they can. */
	const char *refusal_paste;        /* The commands for a supported upgrade, one per line. */
	const char *way;                  /* The upgrade path ("Consul 1.12.9 to 1.14.11"), or NULL without an upgrade. */
	/* True if deploy could not check whether the StatefulSet exists, and only assumes that the cluster is new. */
	bool blind;
	int64_t stopped_s;                /* When the servers of an earlier cluster stopped, or 0 if unknown. */
	int64_t rejoin_age_max_s;         /* The configured server_rejoin_age_max, or 0 for the default. */
};

/*
 * Runs all checks. The function blocks for one batch of requests, and then for the dry runs of the pods. It fails only
 * if the API server cannot be reached or rejects the user's credentials, or when interrupted. ret must be initialized
 * with PREFLIGHT_INIT, and the caller releases it.
 */
int preflight(struct kube_client *client, const struct preflight_request *request, int64_t deadline_ms,
              struct preflight *ret, struct err *err) __attribute__((warn_unused_result));

/*
 * Runs only the pod check, which creates one pod for each object in a server-side dry run. Fails with ERR_REFUSED if
 * the namespace would reject a pod. This function blocks.
 */
int preflight_pods(struct kube_client *client, const char *namespace_name, const struct apply_list *objects,
                   int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

size_t preflight_problems(const struct preflight *preflight); /* Returns the number of problems. */
void preflight_release(struct preflight *preflight);

const char *preflight_outcome_name(enum preflight_outcome outcome); /* "ok", "note", "unknown", "PROBLEM" */

#endif
