/*
 * tasks/deploy/run/effects.h - the reads and writes through which a deploy acts on Kubernetes and on Consul.
 *
 * An effect decides nothing about the deploy: the stages choose the effects, their order, and what a failure means.
 * tasks/deploy/effects_kube.c implements them, and tests/sim/deploy_effects.c runs the same stages on a model. The
 * model has no issuer, license, snapshot schedule, declared clients or Consul Enterprise, so the code for those also
 * uses the client directly, as do `deploy -f` and --secrets=only.
 *
 * All functions block. The caller releases each `ret` even after a failure.
 */
#ifndef TASKS_DEPLOY_RUN_EFFECTS_H
#define TASKS_DEPLOY_RUN_EFFECTS_H

#include "consul/definition/source.h"
#include "kube/apply/apply.h"
#include "tasks/backup/storage/undo.h"
#include "tasks/deploy/run/wait.h"

struct declared;
struct declared_request;
struct deploy_round;
struct deploy_run;
struct preflight;
struct preflight_request;
struct rotation_request;
struct validation;

struct deploy_effects {
	/* ------------------------------------------------------------------------------------------------- reading */

	struct deploy_source (*source)(const struct deploy_run *run);
	/* `wants` is a bit mask of enum observe_wants. */
	int (*observe)(const struct deploy_run *run, struct consul_cluster *cluster, unsigned wants,
		       struct cluster_state *ret, struct err *err);
	/* See undo_find_storage. */
	int (*find_storage)(const struct deploy_run *run, const struct consul_cluster *cluster,
			    struct undo_storage *ret, struct err *err);
	/* See declared_plan (tasks/clients/declared.h). */
	int (*read_clients)(const struct deploy_run *run, const struct declared_request *request, struct declared **ret,
			    struct err *err);
	/* Adds to round->observed whether new pods and volumes could be created, and the registered services. */
	int (*inspect)(const struct deploy_run *run, struct deploy_round *round, struct err *err);

	/* -------------------------------------------------------------------------------- tests that change nothing */

	/* See tasks/deploy/preflight/preflight.h. */
	int (*preflight)(const struct deploy_run *run, const struct preflight_request *request, struct preflight *ret,
			 struct err *err);
	/* See apply_try_new. */
	int (*try_new)(const struct deploy_run *run, struct apply_list *objects, struct err *err);
	/* Has Consul validate `set`, an element of `objects`, in a running server or a temporary pod. */
	int (*validate)(const struct deploy_run *run, const struct apply_list *objects, const struct apply_object *set,
			bool in_pod, struct validation *ret, struct err *err);

	/* ----------------------------------------------------------------------------------------------- the Lease */

	/* Takes the Lease. Even after a failure, *ret_is_new says that the run did not have it. */
	int (*lock)(const struct deploy_run *run, struct consul_cluster *cluster, bool *ret_is_new, struct err *err);
	/* Opens the journal of a new cluster, which has no Lease yet. */
	void (*open_journal)(const struct deploy_run *run);
	int (*check_lease)(const struct deploy_run *run, const struct consul_cluster *cluster, struct err *err);
	void (*unlock)(const struct deploy_run *run, struct consul_cluster *cluster);

	/* -------------------------------------------------- writes to Kubernetes, which do not check the Lease */

	/* See apply_send. */
	int (*apply)(const struct deploy_run *run, struct apply_object *object, const struct apply_options *options,
		     struct err *err);
	/* Deletes the object if it still has this UID. If is_alone is true, its dependents are kept. */
	int (*remove)(const struct deploy_run *run, const struct apply_object *object, const char *uid, bool is_alone,
		      int64_t deadline_ms, struct err *err);
	/* Sets an annotation of the StatefulSet (consul/run/state_annotations.h), or removes it if value is NULL. */
	int (*annotate)(const struct deploy_run *run, const char *name, const char *value, struct err *err);
	/* See record_save. */
	int (*record)(const struct deploy_run *run, const char *set_name, enum apply_change *ret_change,
		      struct err *err);
	/* See acl_add_agent_file. */
	int (*add_token_file)(const struct deploy_run *run, struct err *err);
	/* See volumes_expand. */
	int (*expand)(const struct deploy_run *run, const char *claim, const char *size, bool is_test, bool *ret_can,
		      struct err *err);

	/* --------------------------------------------------- operations of other modules, which check the Lease */

	/* Replaces, adds or removes servers (consul/run/goal_run.h). A dry run only shows the steps. */
	int (*pursue)(const struct deploy_run *run, const struct goal *goal, struct err *err);
	/* See deploy_wait. After a reset of the ACLs, also revokes the former management token. */
	int (*wait)(const struct deploy_run *run, struct consul_cluster *cluster,
		    const struct deploy_wait_options *options, enum verdict *ret_verdict, struct err *err);
	/* Calls acl_setup, and retries for retry_ms, because the servers may briefly have no leader. */
	int (*create_tokens)(const struct deploy_run *run, int64_t retry_ms, struct err *err);
	/* Plans a rotation (tasks/rotate/execute.h), and executes it unless is_test is true. */
	int (*rotate)(const struct deploy_run *run, const struct rotation_request *request, bool is_test,
		      int64_t deadline_ms, struct err *err);
	/*
	 * Saves the data to `file`, or as an undo copy if `file` is NULL. *ret_image is the image of the server that
	 * has supplied the data, as a new string, or NULL.
	 */
	int (*save_copy)(const struct deploy_run *run, struct consul_cluster *cluster, const char *file,
			 char **ret_image, struct err *err);
	/* See claim_retention_retain. */
	int (*retain_claims)(const struct deploy_run *run, const cJSON *set, int64_t deadline_ms, struct err *err);
	int (*save_history)(const struct deploy_run *run, struct err *err);  /* See goal_save_history. */
	int (*rejoin_agents)(const struct deploy_run *run, struct err *err); /* See agents_rejoin. */
};

#endif
