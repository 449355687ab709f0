/*
 * One run of `deploy`, `diff` or `upgrade`. run.c has the order of its phases, and each phase has a file: plan.c, check.c,
 * confirm.c, and show.c for a run that changes nothing. The other files know one topic each, and serve the phases.
 */
#ifndef CMD_DEPLOY_RUN_H
#define CMD_DEPLOY_RUN_H

#include <stdbool.h>
#include <stdint.h>

#include "cmd/cmd.h"
#include "cmd/common/connect.h"
#include "cmd/deploy.h"
#include "consul/deploy/deploy.h"
#include "consul/deploy/upgrade.h"
#include "consul/model/cluster_state.h"
#include "consul/plan/plan.h"
#include "consul/plan/volumes.h"
#include "util/err.h"
#include "util/json.h"

/* Replacing servers, and rotating keys, when --timeout does not say. */
#define DEPLOY_ROLL_TIMEOUT_MS ((int64_t)15 * 60 * 1000)

/* The contents of the files that options name. Owned; wiped on release. */
struct deploy_inputs {
	struct key_pair authority;
	char *license; /* secret */
	cJSON *extra;
	struct apply_list objects; /* of -f: each round plans a copy, since standard input can be read only once */
};

#define DEPLOY_INPUTS_INIT { .authority = KEY_PAIR_INIT }

/* One run. */
struct deploy_run {
	const struct cmd_context *context;
	const struct deploy_options *options;
	struct consul_cluster *cluster; /* of the StatefulSet of the request; those of files: deploy_cluster */
	struct deploy_inputs inputs;
	struct deploy_request request;
	enum { DEPLOY_UNLOCKED, DEPLOY_LOCKED_FORMER, DEPLOY_LOCKED } lock; /* former: a cluster without its StatefulSet */
	struct upgrade upgrade; /* to the plan's image; empty: the servers have it */
	bool is_predicted;      /* the user may only read: the API server has not tested the changes */

	/* What earlier rounds have done. */
	struct strv said;      /* see deploy_is_news */
	struct strv agreed;    /* the points of the questions that the user has answered */
	struct strv validated; /* images and settings that Consul has accepted, or could not check */
	struct strv unchecked; /* what the preflight could not check, if no plan shows that */
	struct strv steps;     /* of --via-versions: StatefulSets and images */
	bool has_begun;        /* the first of several changes (volumes, TLS, --via-versions) */
	bool applied;          /* unchanged objects are not printed again */
	bool overwrites_schedule; /* the user has agreed to that */
	char *asked_secret;    /* of a Certificate that this run has created; owned */
	bool renewed;          /* the servers' certificate */
	bool saved;            /* the snapshot */
	bool volumes_done;     /* the servers have them */
	bool deleted_set;      /* to change its claim template */

	struct owner owner; /* of the StatefulSet, if this command has to warn of it */
	bool warned_of_owner;
	/* What the run has made of an existing StatefulSet. */
	struct {
		cJSON *set;       /* as the API server returned it; owned; NULL: nothing was applied yet */
		char *path;       /* owned */
		int64_t replicas; /* 0: the run has not scaled */
	} sent;
};

struct deploy_volumes {
	struct cluster_state state;
	struct volume_spec wanted; /* borrowed from the options and the plan */
	struct volumes_plan plan;
};

/* One plan, and what became of it. */
struct deploy_round {
	struct deploy_plan plan;
	struct deploy_volumes volumes;
	bool restarts; /* servers are replaced */
	bool is_stale; /* the cluster has changed, or may have: another round follows */
	int exit_code;
};

#define DEPLOY_ROUND_INIT { .plan = DEPLOY_PLAN_INIT, .volumes.state = CLUSTER_STATE_INIT }

/* True the first time for this key: each round finds the same things, and says them once. */
static inline bool deploy_is_news(struct deploy_run *run, const char *key)
{
	const size_t count = run->said.count;

	strv_add_once(&run->said, key);
	return run->said.count > count;
}

static inline bool deploy_only_shows(const struct deploy_options *options)
{
	return options->mode != DEPLOY_APPLY || options->dry_run != CMD_DRY_RUN_NONE;
}

/* Only then a cluster is not needed. */
static inline bool deploy_prints_on_client(const struct deploy_options *options)
{
	return options->mode == DEPLOY_PRINT && options->dry_run == CMD_DRY_RUN_CLIENT && options->files.count == 0 &&
	       !options->rollback;
}

/* The cluster of one of the plan's StatefulSets. */
static inline struct consul_cluster *deploy_cluster(const struct deploy_run *run, const char *set_name)
{
	return str_equal(set_name, run->cluster->name) ? run->cluster : connect_set(run->context, set_name);
}

/* How many servers the cluster has, or had; 0: it is new. */
static inline int64_t deploy_present_size(const struct deploy_plan *plan)
{
	return plan->exists || plan->former.summary ? json_int_at(deploy_plan_set(plan)->json, "spec.replicas", 1) : 0;
}

/* Whether the request changes that number. */
static inline bool deploy_scales(const struct deploy_run *run, const struct deploy_plan *plan)
{
	return run->options->replicas && deploy_present_size(plan) && deploy_present_size(plan) != run->options->replicas;
}

/* The caller releases ret_state in any case. */
static inline int deploy_observe(const struct deploy_run *run, const char *set_name, struct cluster_state *ret_state,
                                 struct err *err)
{
	return cluster_observe(deploy_cluster(run, set_name), 0, CLUSTER_OBSERVE_MS, ret_state, err);
}

/* ------------------------------------------------------------------------------------------ options.c */

/* Reads and checks them; errors name option and file. Blocks on files only. */
int deploy_inputs_read(const struct deploy_options *options, int64_t now_s, struct deploy_inputs *ret, struct err *err)
    __attribute__((warn_unused_result));
void deploy_inputs_release(struct deploy_inputs *inputs);

/* The request of the options; borrows from the run. */
void deploy_options_request(struct deploy_run *run, int64_t now_s);

/* ---------------------------------------------------------------------------- apply.c: the objects */

/* Applies all objects of the plan, or tests them for --dry-run, and prints each on context->output, unless quiet. */
int deploy_apply(struct deploy_run *run, struct deploy_plan *plan, bool quiet, struct err *err)
	__attribute__((warn_unused_result));

/* Writes the record of the plan's clusters (consul/deploy/record_configmap.h), as deploy_apply does. A failure is a warning. */
int deploy_record(struct deploy_run *run, const struct deploy_plan *plan, struct err *err)
	__attribute__((warn_unused_result));

/* Writes the license of --license-file into a Secret that exists. */
int deploy_renew_license(struct deploy_run *run, struct err *err) __attribute__((warn_unused_result));

/* Waits until the plan's servers vote, sets up their ACLs, and shows their health. Sets round->exit_code. */
int deploy_wait_for_plan(struct deploy_run *run, struct deploy_round *round, struct err *err) __attribute__((warn_unused_result));

/* The time for one step of requests: --timeout, else a minute, and more for many objects; and when it ends if it begins now. */
int64_t deploy_step_ms(const struct deploy_run *run);
int64_t deploy_deadline_ms(const struct deploy_run *run);

/* How the plan's objects are sent. */
struct apply_options deploy_apply_options(const struct deploy_run *run, const struct deploy_plan *plan,
					  enum apply_mode mode);

/* -------------------------------------------------------------------------------------------- the phases */

/* Changes nothing, but prints what the user should know. */
int deploy_plan_round(struct deploy_run *run, struct deploy_round *round, struct err *err) __attribute__((warn_unused_result));
int deploy_show_round(struct deploy_run *run, struct deploy_round *round, struct err *err) __attribute__((warn_unused_result));

/* The preflight (consul/preflight/preflight.h), the version, and Consul's own check. ERR_REFUSED. */
int deploy_check_round(struct deploy_run *run, const struct deploy_round *round, struct err *err)
	__attribute__((warn_unused_result));

/* The part of the preflight that needs no permission to write: rule 8, for a cluster that exists. */
int deploy_check_start(struct deploy_run *run, const struct deploy_plan *plan, bool restarts, struct err *err)
	__attribute__((warn_unused_result));

/* Refuse a number of servers as `scale` does, and --wait=false where deploy must wait. */
int deploy_check_size(const struct deploy_run *run, const struct deploy_plan *plan, struct err *err)
	__attribute__((warn_unused_result));
int deploy_check_wait(const struct deploy_run *run, const struct deploy_round *round, struct err *err)
	__attribute__((warn_unused_result));

/* There is no plan, because an object may not be read or belongs to another tool: reports all other problems, too. Returns -1. */
int deploy_print_all_problems(struct deploy_run *run, struct err *failure, struct err *err);

/* Prints each new line as a warning, and empties the list. */
void deploy_warn(struct deploy_run *run, struct strv *lines);

/* What the goal costs applications, before a question: the plan of the change comes only after it. */
int deploy_warn_applications(struct deploy_run *run, struct cluster_state *state, const struct goal *goal, struct err *err)
	__attribute__((warn_unused_result));

/* Asks, unless --yes or earlier answers cover all points. An error as in cmd/common/confirm.h. */
int deploy_confirm_round(struct deploy_run *run, struct deploy_round *round, struct err *err)
	__attribute__((warn_unused_result));
bool deploy_is_agreed(const struct deploy_run *run, const struct strv *points);

/* ------------------------------------------------------------------------------------------------ diff.c */

/* Sets object->result: by the API server, or by a prediction if the user may only read. */
int deploy_test_object(struct deploy_run *run, const struct deploy_plan *plan, struct apply_object *object, struct err *err)
	__attribute__((warn_unused_result));

/* Whether err says that RBAC does not let the user write, in a run that only shows a difference. Then err is released. */
bool deploy_may_only_read(struct deploy_run *run, struct err *err);

/* Prints all that a run would change, and what stays although it differs. */
int deploy_show_difference(struct deploy_run *run, struct deploy_round *round, bool *ret_differs, struct err *err)
	__attribute__((warn_unused_result));

/* -------------------------------------------------------------------- schedule.c: that of the values file */

/* Fills plan->schedule. For a blind plan, no schedule is read. */
int deploy_plan_schedule_objects(const struct deploy_run *run, struct deploy_plan *plan, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Also adds its changes to the plan. A run that only shows moves those objects to the others; a real one lets the API server
 * test them, and makes them last.
 */
int deploy_plan_schedule(struct deploy_run *run, struct deploy_plan *plan, struct err *err) __attribute__((warn_unused_result));

/* ---------------------------------------------------------------------------------------- certificate.c */

/* Applies the plan's Certificate alone, and waits for its Secret. */
int deploy_await_issuer(struct deploy_run *run, struct deploy_plan *plan, struct err *err) __attribute__((warn_unused_result));

/* After a refusal: deletes a Certificate that this run has created, and its Secret, unless the run has changed more. */
void deploy_withdraw_certificate(const struct deploy_run *run);

/* Before the apply: renews the servers' certificate, if the plan says so. */
int deploy_renew_certificate(struct deploy_run *run, const struct deploy_plan *plan, struct err *err)
	__attribute__((warn_unused_result));

/*
 * When the servers run: renews what is left, lets them load a newer certificate, and updates the plan's ends_s. A failure is a
 * warning, unless a certificate has less than CERTIFICATE_WARN_S left. So is the end of the CA, until health warns of it,
 * and a CA that expires before another tool renews the certificate.
 */
int deploy_finish_certificates(struct deploy_run *run, struct deploy_plan *plan, struct err *err) __attribute__((warn_unused_result));

/* The line that says when the next deploy is due. */
void deploy_print_renewal(const struct deploy_run *run, const struct deploy_plan *plan);

/* --------------------------------------------------------------------------------------------- gitops.c */

/* Leaves only the objects of that part in plan->objects, also those of the schedule. */
void deploy_keep_part(struct deploy_plan *plan, enum deploy_secrets_part part);

/* The one round of --secrets=only. */
int deploy_secrets_only(struct deploy_run *run, struct deploy_round *round, struct err *err) __attribute__((warn_unused_result));

/* ---------------------------------------------------------------------------------------------- owner.c */

/* Returns whether applying the plan would create, change or delete an object. An untested object counts as changed. */
bool deploy_changes_objects(const struct deploy_plan *plan);

/* Warns once that run->owner will revert the change, if the round changes anything. */
void deploy_warn_of_owner(struct deploy_run *run, const struct deploy_round *round);

/* Stores the plan's StatefulSet in run->sent after an apply, unless the StatefulSet is new. */
void deploy_remember_set(struct deploy_run *run, const struct deploy_plan *plan);
void deploy_forget_set(struct deploy_run *run);

/*
 * Reads the StatefulSet, and fails with ERR_CAUSE_REVERTED if it no longer matches run->sent. Does nothing before the first
 * apply. The caller owns *ret_live; ret_live may be NULL.
 */
int deploy_check_not_reverted(const struct deploy_run *run, cJSON **ret_live, struct err *err)
	__attribute__((warn_unused_result));

/* --------------------------------------------------------------- values.c: what users have set */

/* Reads and checks a values file (consul/manifest/values.h); "-" is standard input. Errors name option and file. */
int deploy_read_values(const char *path, struct values_file *ret_file, struct err *err) __attribute__((warn_unused_result));

/* --show-values: as a file that --values takes. */
int deploy_show_values(struct deploy_run *run, struct err *err) __attribute__((warn_unused_result));

/* ---------------------------------------------------------------------- validate.c: Consul checks first */

/*
 * Lets Consul check settings and images that the servers do not have yet (consul/deploy/validate.h): in a running server, which
 * changes nothing, or in_pod. ERR_REFUSED with Consul's words. What cannot be checked is a warning.
 */
int deploy_validate(struct deploy_run *run, const struct deploy_plan *plan, bool in_pod, struct err *err)
	__attribute__((warn_unused_result));

/* --------------------------------------------------------------------- upgrade.c: another version of Consul */

/*
 * If the plan has another image for running servers, judges the upgrade into deploying->upgrade (consul/deploy/upgrade.h) and
 * adds warnings to the plan. With --via-versions the plan gets the image of the next step, and is unfinished before the last.
 */
int deploy_judge_image(struct deploy_run *run, struct deploy_plan *plan, struct err *err)
	__attribute__((warn_unused_result));

/* ERR_REFUSED if the servers cannot be upgraded to that image, with the next commands as the hint. */
int deploy_refuse_image(const struct deploy_run *run, struct err *err) __attribute__((warn_unused_result));

/* With --via-versions: prints the versions to come. */
void deploy_print_upgrade_path(const struct deploy_run *run);

/*
 * Before the first change: saves a snapshot if one is wanted, and prints the versions to come. Waits a moment for a leader.
 */
int deploy_begin_version(struct deploy_run *run, const struct deploy_plan *plan, bool restarts, struct err *err)
	__attribute__((warn_unused_result));

/*
 * After a failure: whether the servers can go back to the former image. False if one of them runs a newer minor version, or if
 * they do not answer.
 */
bool deploy_can_go_back(struct deploy_run *run, const struct deploy_plan *plan);

/* "upgrade IMAGE", or what does the same with the user's options and files: words for printed_command. New string. */
char *deploy_image_arguments(const struct deploy_options *options, const char *image) __attribute__((warn_unused_result));

/* -------------------------------------------------------------------------------- rollout.c: servers that run */

/*
 * Whether the engine replaces the servers one by one: they have, or had, a leader. If they never had one (a failed first
 * deploy), there is no quorum to keep, and Kubernetes replaces them. Waits a moment for an election. ERR_REFUSED: servers run,
 * but do not answer.
 */
int deploy_can_roll(struct deploy_run *run, const char *set_name, bool *ret_can, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Before the first object is applied: ERR_REFUSED if the rollout (rolls), or else the scaling, could not even begin. Waits as
 * the engine does for a refusal that may pass.
 */
int deploy_check_first_step(struct deploy_run *run, const struct deploy_round *round, bool rolls, struct err *err)
	__attribute__((warn_unused_result));

/*
 * With the Lease held: applies the plan with the update strategy OnDelete, lets the engine replace the pods (GOAL_ROLLOUT), and
 * restores the strategy. After a failure the next deploy continues from there.
 */
int deploy_roll(struct deploy_run *run, struct deploy_plan *plan, struct err *err) __attribute__((warn_unused_result));

/* Runs the engine with this goal, without a question; again: the words of the command that continues it. */
int deploy_change(struct deploy_run *run, const struct goal *goal, const char *again, struct err *err)
	__attribute__((warn_unused_result));

/* The words of the command that continues an interrupted run. New string. */
char *deploy_resume_arguments(const struct deploy_run *run) __attribute__((warn_unused_result));

/* Adds the command that continues an interrupted run to the hint, unless the hint has it. Returns -1. */
int deploy_hint_to_go_on(const struct deploy_run *run, struct err *err);

/* Scales an existing cluster to --replicas, with the engine (GOAL_SCALE). */
int deploy_scale(struct deploy_run *run, const struct deploy_plan *plan, struct err *err)
	__attribute__((warn_unused_result));

/* --------------------------------------------------------------------------------------------- volumes.c
 * --storage-size and --storage-class of a cluster that exists, in this order: claims expand; the StatefulSet is deleted without
 * its pods, and the next round creates it again from its record with the new claim template; the other claims are replaced.
 * Each round finds out what is left to do.
 */

/* Finds out what has to change, and prints it once. ERR_REFUSED: it cannot be done. Changes nothing. */
int deploy_plan_volumes(struct deploy_run *run, const struct deploy_plan *plan, struct deploy_volumes *ret,
			struct err *err) __attribute__((warn_unused_result));

/* Adds what the user must agree to. */
void deploy_volume_points(const struct deploy_volumes *volumes, struct strv *points);

/* With the Lease held. The deploy has to be planned again afterwards. */
int deploy_change_volumes(struct deploy_run *run, struct deploy_volumes *volumes, struct err *err)
	__attribute__((warn_unused_result));

void deploy_volumes_release(struct deploy_volumes *volumes);

/* ------------------------------------------------------------------------------------------- migration.c
 * Consul Enterprise's upgrade migration gives servers of a newer version no vote until there are as many as of the older one,
 * which never happens if they are replaced one by one. So it is off during a rollout. An annotation of the StatefulSet
 * remembers to turn it on again, also after an interrupted run.
 */

/* Adds the annotation to set, before it is applied, if migration is on, or was on before an interrupted run. */
int deploy_mark_migration(struct deploy_run *run, struct apply_object *set, struct err *err)
	__attribute__((warn_unused_result));

/* Turns migration on or off if set has the annotation. Blocks. */
int deploy_switch_migration(struct deploy_run *run, const struct apply_object *set, bool on, struct err *err)
	__attribute__((warn_unused_result));

/* ------------------------------------------------------------------------------------------------ acls.c
 * ACLs are turned on in a running cluster in three steps: all servers restart with the default policy allow; tokens are
 * created; all servers restart with deny. The last step is the user's decision, because clients need tokens before it.
 */

/* Before the first step: prints the steps. ERR_REFUSED: the servers' Consul is too old for that. */
int deploy_begin_acls(struct deploy_run *run, const struct deploy_plan *plan, struct err *err)
	__attribute__((warn_unused_result));

/* Before the last step: creates the servers' tokens if Consul does not know them. Blocks, for a minute at most. */
int deploy_set_up_acls(struct deploy_run *run, const struct deploy_plan *plan, struct err *err)
	__attribute__((warn_unused_result));

/* --------------------------------------------------------------------------------------------- clients.c */

/* --print-client: prints what such clients need, and creates their Secret and ACL token. Blocks. */
int deploy_print_client(struct deploy_run *run, struct err *err) __attribute__((warn_unused_result));

/* Prints address, CA, token and the next commands for clients on context->output. */
void deploy_print_addresses(const struct deploy_run *run, const struct deploy_plan *plan);

/* Warns if requests need no token. */
void deploy_warn_access(const struct deploy_run *run, const struct deploy_plan *plan);

/* The finding that says the same as that warning; FINDING_NONE: there is no warning. */
enum finding_id deploy_access_finding(const struct deploy_run *run, const struct deploy_plan *plan);

#endif
