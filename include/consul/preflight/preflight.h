/*
 * consul/preflight/preflight.h - finds all problems of a deploy at once, before the first change.
 *
 * Changes nothing: what it POSTs is reviewed or tested, and not stored. What the user may not read is unknown, and no problem.
 * Objects that could not be read count as new ones; then no data is proposed for deletion (blind).
 *
 * Sources: Kubernetes API reference: authorization.k8s.io/v1 SelfSubjectAccessReview, authentication.k8s.io/v1
 * SelfSubjectReview (from 1.28), storage.k8s.io/v1 StorageClass, core/v1 Node, dryRun=All of core/v1 Pod;
 * consul/manifest/image_reference.h.
 */
#ifndef CONSUL_PREFLIGHT_H
#define CONSUL_PREFLIGHT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "consul/model/start_blocker.h"
#include "kube/apply/apply.h"
#include "kube/rest/client.h"
#include "util/err.h"

/* From best to worst; the worst finding is the outcome of a check. */
enum preflight_outcome {
	PREFLIGHT_FINE,
	PREFLIGHT_NOTE,    /* worth knowing; deploy can continue */
	PREFLIGHT_UNKNOWN, /* could not be checked */
	PREFLIGHT_PROBLEM, /* the deploy would fail, or do harm */
};

/* One check. Owns its strings, which contain names from the cluster as they are. */
struct preflight_check {
	/* "namespace", "permissions", "storage class", "leftover claims", "owner", "pod security", "nodes", "network", "image";
	 * with cert-manager also "issuer", and with new host ports also "host ports" */
	const char *name;
	enum preflight_outcome outcome;
	bool is_warning; /* a note that a real deploy prints, too */
	char *text;  /* the result */
	char *hint;  /* what to do, sentences separated by newlines; NULL: nothing */
	char *paste; /* commands for a shell, printed unchanged (such as a Role); NULL: none */
	struct command_target target; /* hint and paste lead there */
};

struct preflight {
	struct preflight_check *items; /* in the order above */
	size_t count;
	struct start_blockers start; /* only what was not checked of volumes, admission and nodes: the checks say the rest */
};

#define PREFLIGHT_INIT { 0 }

/* What a stage of a deploy does beyond applying objects. Each item needs further permissions. */
enum preflight_need {
	NEED_RESTART = 1 << 0,
	NEED_SCALE = 1 << 1,
	NEED_EXPAND = 1 << 2,
	NEED_RECREATE = 1 << 3, /* deletes the StatefulSet, and creates it again */
	NEED_NEW_VOLUMES = 1 << 4,
	NEED_CERTIFICATE = 1 << 5, /* changes the Secret NAME-tls */
	NEED_UNSCHEDULE = 1 << 6,
	NEED_LAST = NEED_UNSCHEDULE,
};

struct preflight_request {
	const char *namespace_name;
	const char *name;                 /* of the StatefulSet */
	const struct apply_list *objects; /* to be applied; located and read (kube/apply/apply.h) */
	const struct apply_list *removed; /* to be deleted; may be NULL */
	bool is_repeated;                 /* the built-in objects: the printed Role also covers their later deploys */
	bool acls;                        /* ACLs will be set up: needs the tunnel and the Secrets */
	bool exists;                      /* the cluster exists: needs the Lease */
	unsigned needs;                   /* of all stages: a set of enum preflight_need */
	bool needs_ready_issuer;          /* an issuer that is missing or not ready is a problem, not a warning */
	const char *refusal;              /* why the servers cannot be upgraded to the image; NULL: they can */
	const char *refusal_paste;        /* the commands to get there, one on each line */
	const char *way;                  /* "Consul 1.12.9 to 1.14.11"; NULL: no upgrade */
	bool blind;                       /* live objects may be unread: whether the StatefulSet exists is unknown */
	int64_t stopped_s;                /* when the servers of an earlier cluster stopped; 0: unknown */
	int64_t rejoin_age_max_s;         /* server_rejoin_age_max of the settings; 0: the default */
};

/*
 * Runs all checks; blocks for one round of requests, and then for the tests of the pods. Fails only if the API server
 * cannot be reached. The caller releases ret (PREFLIGHT_INIT).
 */
int preflight(struct kube_client *client, const struct preflight_request *request, int64_t deadline_ms,
              struct preflight *ret, struct err *err) __attribute__((warn_unused_result));

/*
 * Only the test of pods: the API server creates one of each object as a dry run. ERR_REFUSED: the namespace would refuse it.
 * Blocks.
 */
int preflight_pods(struct kube_client *client, const char *namespace_name, const struct apply_list *objects,
                   int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

size_t preflight_problems(const struct preflight *preflight); /* how many */
void preflight_release(struct preflight *preflight);

const char *preflight_outcome_name(enum preflight_outcome outcome); /* "ok", "note", "unknown", "PROBLEM" */

#endif
