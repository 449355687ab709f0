#include "tasks/deploy/effects_kube.h"

#include "consul/definition/claim_retention.h"
#include "consul/definition/record_configmap.h"
#include "consul/run/agents_rejoin.h"
#include "consul/run/ops_kube.h"
#include "consul/run/registration_files.h"
#include "consul/run/state_annotations.h"
#include "consul/run/volume_expansion.h"
#include "consul/security/acl.h"
#include "inspect.h"
#include "kube/objects/delete.h"
#include "kube/rest/resource.h"
#include "tasks/backup/storage/save_first.h"
#include "tasks/clients/declared.h"
#include "tasks/deploy/image_check.h"
#include "tasks/deploy/preflight/preflight.h"
#include "tasks/rotate/execute.h"
#include "tasks/rotate/token_ops_kube.h"

/* Saving a snapshot of several gigabytes takes minutes. */
#define SAVE_TIMEOUT_MS ((int64_t)10 * 60 * 1000)
/* This limits one attempt to create the servers' ACL tokens. */
#define SETUP_TIMEOUT_MS  ((int64_t)30 * 1000)
#define SETUP_INTERVAL_MS ((int64_t)1000)

/* ------------------------------------------------------------------------------------------------------- reading */

static struct deploy_source source_of(const struct deploy_run *run)
{
	return deploy_source_kube(run->cluster->client, deploy_deadline_ms(run));
}

/* A change of the volumes also depends on the registrations that an interrupted run has saved. */
static int observe_servers(const struct deploy_run *run, struct consul_cluster *cluster, unsigned wants,
                           struct cluster_state *ret, struct err *err)
{
	const struct cluster_settings *given = &run->request.given;

	if (cluster_observe(cluster, wants, CLUSTER_OBSERVE_MS, ret, err) < 0)
		return -1;
	if (wants & OBSERVE_DIAGNOSTICS && (given->storage_size || given->storage_class))
		return registration_files_find(cluster, ret, err);
	return 0;
}

static int find_storage(const struct deploy_run *run, const struct consul_cluster *cluster, struct undo_storage *ret,
                        struct err *err)
{
	(void)run;
	return undo_find_storage(cluster, ret, err);
}

static int read_clients(const struct deploy_run *run, const struct declared_request *request, struct declared **ret,
                        struct err *err)
{
	(void)run;
	return declared_plan(request, ret, err);
}

static int run_preflight(const struct deploy_run *run, const struct preflight_request *request, struct preflight *ret,
                         struct err *err)
{
	return preflight(run->cluster->client, request, deploy_deadline_ms(run), ret, err);
}

static int try_new(const struct deploy_run *run, struct apply_list *objects, struct err *err)
{
	return apply_try_new(run->cluster->client, objects, deploy_deadline_ms(run), err);
}

/* ----------------------------------------------------------------------------------------------------- the Lease */

static int lock(const struct deploy_run *run, struct consul_cluster *cluster, bool *ret_is_new, struct err *err)
{
	const struct goal_user *user = &run->user.goals;

	*ret_is_new = !cluster->lease;
	return user->lock(user->context, cluster, run->label, deploy_deadline_ms(run), err);
}

static void open_journal(const struct deploy_run *run)
{
	run->user.open_journal(run->user.context, run->cluster);
}

static int check_lease(const struct deploy_run *run, const struct consul_cluster *cluster, struct err *err)
{
	(void)run;
	return cluster_check_lease(cluster, err);
}

static void unlock(const struct deploy_run *run, struct consul_cluster *cluster)
{
	(void)run;
	cluster_unlock(cluster);
}

/* ------------------------------------------------------------------------------------------ writes to Kubernetes */

static int apply(const struct deploy_run *run, struct apply_object *object, const struct apply_options *options,
                 struct err *err)
{
	return apply_send(run->cluster->client, object, options, err);
}

static int remove_object(const struct deploy_run *run, const struct apply_object *object, const char *uid,
                         bool is_alone, int64_t deadline_ms, struct err *err)
{
	bool is_deleted;

	if (is_alone)
		return kube_delete_alone(run->cluster->client, object->path, uid, deadline_ms, err);
	return kube_delete_as_seen(run->cluster->client, object->path, uid, NULL, deadline_ms, &is_deleted, err);
}

static int annotate(const struct deploy_run *run, const char *name, const char *value, struct err *err)
{
	_cleanup_free_ char *path =
	    kube_object_path(KUBE_STATEFULSETS, run->cluster->namespace_name, run->request.name);

	return state_annotation_set(run->cluster->client, path, name, value, deploy_deadline_ms(run), err);
}

static int record(const struct deploy_run *run, const char *set_name, enum apply_change *ret_change, struct err *err)
{
	return record_save(run->cluster->client, run->cluster->namespace_name, set_name, deploy_deadline_ms(run),
	                   ret_change, err);
}

static int add_token_file(const struct deploy_run *run, struct err *err)
{
	return acl_add_agent_file(run->cluster->client, run->request.namespace_name, run->request.name,
	                          deploy_deadline_ms(run), err);
}

static int expand(const struct deploy_run *run, const char *claim, const char *size, bool is_test, bool *ret_can,
                  struct err *err)
{
	return volumes_expand(run->cluster, claim, size, is_test, ret_can, err);
}

/* ------------------------------------------------------------------------------------------------- other modules */

static int pursue(const struct deploy_run *run, const struct goal *goal, struct err *err)
{
	struct goal_run change = {
		.cluster = run->cluster,
		.goal = goal,
		.user = run->user.goals,
		.label = run->label,
		.timeout_ms = cluster_timeout_ms(run->cluster, DEPLOY_ROLL_TIMEOUT_MS),
		.is_dry_run = run->apply_mode != APPLY_FOR_REAL,
		.continues = true,
		.is_stage = true,
	};
	_cleanup_free_ char *again = deploy_resume_arguments(run, NULL);
	int status;

	change.user.approval.yes = true; /* The user has approved the whole deploy. */
	status = goal_run(&change, err);
	if (change.has_scaled)
		record_save_if_possible(run->cluster);
	return change.can_resume ? printed_hint_command(err, cluster_target(run->cluster), "to resume", again) : status;
}

/* The Lease keeps a concurrent rotation from losing a management token that it has not stored yet. */
static int revoke_replaced_token(const struct deploy_run *run, int64_t deadline_ms, struct err *err)
{
	const bool was_locked = run->cluster->lease != NULL;
	_cleanup_(token_rotation_kube_release) struct token_rotation_kube kube = { .cluster = run->cluster,
		                                                                   .deadline_ms = deadline_ms };
	struct token_rotation_ops ops;
	int status;

	if (!was_locked && deploy_lock(run, run->cluster, false, NULL, err) < 0)
		return -1;
	kube.progress = run->user.progress;
	ops = token_rotation_ops_kube(&kube);
	status = token_round_revoke_replaced(&ops, err);
	if (!was_locked)
		deploy_unlock(run);
	return status < 0 ? err_wrap(err, "the earlier management token may still be valid") : 0;
}

static int wait_for_servers(const struct deploy_run *run, struct consul_cluster *cluster,
                            const struct deploy_wait_options *options, enum verdict *ret_verdict, struct err *err)
{
	if (deploy_wait(cluster, options, &run->user.waiting, ret_verdict, err) < 0)
		return -1;
	if (!options->reset_acls || !options->acls || cluster->access.given)
		return 0;
	return revoke_replaced_token(run, options->deadline_ms, err);
}

static int set_up_acls(const struct deploy_run *run, int64_t retry_ms, struct err *err)
{
	struct consul_cluster *cluster = run->cluster;
	struct poller poller = poller_on(cluster, SETUP_INTERVAL_MS, clock_monotonic_ms() + retry_ms);
	const struct progress progress = { .notify = run->user.waiting.log,
		                           .context = run->user.waiting.context,
		                           .lease = lease_check_of(cluster) };
	bool reset = run->request.reset_acls;

	while (poller_next(&poller, err)) {
		_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;

		if (deploy_observe(run, cluster->name, &state, err) == 0 &&
		    acl_setup(cluster->client, &state, &cluster->access, &reset, &progress,
		              clock_monotonic_ms() + SETUP_TIMEOUT_MS, err) == 0)
			return 0;
		if (!poller_retries(&poller, err))
			break;
	}
	return -1;
}

static int create_tokens(const struct deploy_run *run, int64_t retry_ms, struct err *err)
{
	const struct deploy_wait_output *output = &run->user.waiting;
	int status;

	output->begin(output->context, run->cluster);
	status = set_up_acls(run, retry_ms, err);
	output->end(output->context, run->cluster, NULL);
	return status;
}

static int rotate(const struct deploy_run *run, const struct rotation_request *request, bool is_test,
                  int64_t deadline_ms, struct err *err)
{
	struct rotation_kube kube = { run->cluster, run->user.progress, deadline_ms };
	const struct rotation_ops ops = rotation_ops_kube(&kube);
	_cleanup_(rotation_round_release) struct rotation_round round = { 0 };

	if (rotation_prepare(&ops, request, &round, err) < 0)
		return -1;
	return is_test ? 0 : rotation_execute(&ops, &round, err);
}

static int save_copy(const struct deploy_run *run, struct consul_cluster *cluster, const char *file, char **ret_image,
                     struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	struct undo_request request = { .state = &state,
		                        .precedes_upgrade = true,
		                        .deadline_ms = cluster_timeout_end(cluster, SAVE_TIMEOUT_MS) };
	struct progress progress = run->user.progress;

	progress.lease = lease_check_of(cluster);
	if (save_find_leader(cluster, &state, &request.leader, err) < 0)
		return -1;
	if (request.leader->container)
		*ret_image = xstrdup_null(request.leader->container->image);
	if (file)
		return save_to_file(cluster, request.leader, file, request.deadline_ms, &progress, err);
	return save_undo_copy(cluster, &request, &progress, err);
}

static int retain_claims(const struct deploy_run *run, const cJSON *set, int64_t deadline_ms, struct err *err)
{
	return claim_retention_retain(&run->user.progress, run->cluster, set, deadline_ms, err);
}

static int save_history(const struct deploy_run *run, struct err *err)
{
	return goal_save_history(run->cluster, &run->user.progress, err);
}

static int rejoin_agents(const struct deploy_run *run, struct err *err)
{
	return agents_rejoin(run->cluster, true, &run->user.progress, err);
}

void deploy_use_kube(struct deploy_run *run)
{
	static const struct deploy_effects effects = {
		.source = source_of,
		.observe = observe_servers,
		.find_storage = find_storage,
		.read_clients = read_clients,
		.inspect = deploy_inspect,
		.preflight = run_preflight,
		.try_new = try_new,
		.validate = deploy_ask_consul,
		.lock = lock,
		.open_journal = open_journal,
		.check_lease = check_lease,
		.unlock = unlock,
		.apply = apply,
		.remove = remove_object,
		.annotate = annotate,
		.record = record,
		.add_token_file = add_token_file,
		.expand = expand,
		.pursue = pursue,
		.wait = wait_for_servers,
		.create_tokens = create_tokens,
		.rotate = rotate,
		.save_copy = save_copy,
		.retain_claims = retain_claims,
		.save_history = save_history,
		.rejoin_agents = rejoin_agents,
	};

	run->effects = &effects;
	ops_kube(run->cluster, &run->ops);
}
