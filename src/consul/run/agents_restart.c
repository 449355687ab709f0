#include "consul/run/agents_restart.h"

#include "consul/model/inventory/client_modes.h"
#include "consul/model/inventory/collect.h"
#include "consul/model/labels.h"
#include "consul/observe/catalog/applications.h"
#include "consul/observe/inventory/inventory.h"
#include "consul/observe/start/read.h"
#include "consul/plan/applications.h"
#include "consul/plan/start/judge.h"
#include "consul/run/poller.h"
#include "kube/objects/delete.h"
#include "kube/objects/template.h"
#include "kube/rest/patch.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/json.h"

#define ANNOTATION_AWAITED MANIFEST_ANNOTATION_PREFIX "awaited-services"

#define AGAIN_MS ((int64_t)2000)
#define GRACE_MS ((int64_t)60 * 1000)

/*
 * After an agent is back, the restart waits this long for the catalog to become current. If the old agent stopped
 * without leaving the cluster, the catalog still shows its services until the new agent has synchronized.
 */
#define SETTLE_MS ((int64_t)5000)

void agents_restart_release(struct agents_restart *restart)
{
	cluster_state_release(&restart->state);
	agents_plan_release(&restart->plan);
	strv_release(&restart->notes);
	free(restart->record_path);
	cJSON_Delete(restart->awaited);
}

static int observe_with(struct agents_restart *restart, unsigned wants, struct err *err)
{
	struct consul_cluster *cluster = restart->cluster;
	struct cluster_state seen = CLUSTER_STATE_INIT;

	if (cluster_observe(cluster, wants | OBSERVE_ANY_WORKLOAD, CLUSTER_OBSERVE_MS, &seen, err) < 0 ||
	    inventory_read_agent_pods(cluster->client, &seen, cluster_deadline(cluster, REQUEST_REQUIRED), err) < 0) {
		cluster_state_release(&seen);
		return -1;
	}
	cluster_state_release(&restart->state);
	restart->state = seen;
	restart->wants = wants;
	return 0;
}

/*
 * If the first observation finds no workload of client agents, it is repeated with OBSERVE_HOLDERS, which is slower but
 * searches other namespaces more thoroughly.
 */
int agents_restart_observe(struct agents_restart *restart, struct err *err)
{
	if (restart->wants)
		return observe_with(restart, restart->wants, err);
	if (observe_with(restart, OBSERVE_INVENTORY, err) < 0)
		return -1;
	if (inventory_first(&restart->state.inventory, COMPONENT_AGENT))
		return 0;
	return observe_with(restart, OBSERVE_INVENTORY | OBSERVE_HOLDERS, err);
}

/* ------------------------------------------------------------------------------------ awaited services */

static void take_awaited(struct agents_restart *restart, const cJSON *daemon_set)
{
	const char *text = json_string_at(daemon_set, "metadata.annotations|" ANNOTATION_AWAITED);
	cJSON *awaited = text ? json_parse_or_null(text, strlen(text)) : NULL;

	cJSON_Delete(restart->awaited);
	restart->awaited = cJSON_IsObject(awaited) ? TAKE(awaited) : cJSON_CreateObject();
	cJSON_Delete(awaited);
}

/*
 * Returns a new string such as "the service web on node-1" that lists the node's awaited services that are not healthy.
 * Returns NULL if all are healthy.
 */
static char *missing_text(const cJSON *node, const struct strv *healthy)
{
	_cleanup_strv_ struct strv missing = STRV_INIT;
	_cleanup_free_ char *list = NULL, *name = str_visible(node->string, 0);

	JSON_FOR_EACH (service, node)
		if (cJSON_IsString(service) && !strv_contains(healthy, service->valuestring))
			strv_take(&missing, str_visible(service->valuestring, 0));
	list = list_names(&missing);
	return missing.count > 0 ? xasprintf("the service%s %s on %s", PLURAL(missing.count), list, name) : NULL;
}

/* -------------------------------------------------------------------------------------------- planning */

static int refuse(const struct inventory_workload *workload, const char *reason, struct err *err)
{
	err_set(err, ERR_REFUSED, "an agent of %s would not start again after being stopped: %s", workload->name,
	        reason);
	err_hint(err, "correct the DaemonSet or the namespace's policy; to restart the agents anyway, add "
	              "--skip-preflight");
	return err_label(err, "refused");
}

/* An exhausted quota does not block the restart, because deleting the old pod frees its share of the quota. */
static int refuse_blocked(const struct agents_restart *restart, const struct inventory_workload *workload,
                          const struct start_facts *facts, const struct start_verdict *verdict, struct err *err)
{
	_cleanup_free_ char *command = client_agents_reset_command(cluster_target(restart->cluster));

	if (start_verdict_find(verdict, BLOCKED_BY_ADMISSION) ||
	    start_verdict_find(verdict, BLOCKED_BY_MISSING_ACCOUNT))
		return refuse(workload, facts->admission.reason, err);
	ARRAY_FOR_EACH (blocker, verdict->blockers.items, verdict->blockers.count) {
		if (blocker->kind == BLOCKER_GROWTH)
			continue;
		refuse(workload, blocker->text, err);
		if (workload->is_ours)
			replace_string(&err->hint, xasprintf("to recreate the agents' objects first: %s", command));
		return -1;
	}
	return 0;
}

static void note_unchecked(const struct inventory_workload *workload, const struct start_facts *facts,
                           struct strv *notes)
{
	if (facts->admission.pod.state == START_FACT_UNREAD)
		strv_addf(notes, "could not check whether Kubernetes admits new pods of %s: %s", workload->name,
		          facts->admission.reason);
	ARRAY_FOR_EACH (reference, facts->references, facts->reference_count) {
		if (reference->object.state != START_FACT_UNREAD)
			continue;
		strv_addf(notes, "could not check all objects that new pods of %s need", workload->name);
		return;
	}
}

/* A DaemonSet's pod stays on its node, so only admission and the objects that the pod refers to are checked. */
static int check_new_pod(struct agents_restart *restart, struct kube_batch *batch,
                         const struct inventory_workload *workload, const cJSON *daemon_set, struct err *err)
{
	struct kube_dry_run run = { .batch = batch, .namespace_name = workload->namespace_name };
	_cleanup_free_ char *name = xasprintf("%s-check", strchr(workload->name, '/') + 1);
	const cJSON *template = json_at(daemon_set, "spec.template");
	_cleanup_json_ cJSON *test_pod = kube_template_pod(template, daemon_set, name);
	struct start_question question = { .topics = START_REFERENCES | START_ADMISSION,
		                           .target = cluster_target(restart->cluster),
		                           .change = START_SAME_TEMPLATE,
		                           .kind = "DaemonSet",
		                           .workload = daemon_set,
		                           .template = template,
		                           .test_pod = test_pod };
	_cleanup_start_facts_ struct start_facts facts = { 0 };
	_cleanup_start_verdict_ struct start_verdict verdict = { 0 };
	enum component component;

	/*
	 * Refuse if the pod template has no recognizable client agent. The inventory would ignore pods from such a
	 * template, so the restart could not detect whether the new pods are broken.
	 */
	if (!collect_classify(template, &component))
		return refuse(workload, "found no client agent in the current pod template", err);
	question.target.namespace_name = workload->namespace_name;
	if (start_facts_read(&run, &question, &facts, err) < 0)
		return -1;
	verdict = start_judge(&question, &facts);
	note_unchecked(workload, &facts, &restart->notes);
	if (refuse_blocked(restart, workload, &facts, &verdict, err) < 0)
		return -1;
	return start_facts_check_answered(&facts, err);
}

/*
 * Sets `storage` in each of the workload's steps, from the volumes in the DaemonSet's pod template. If some pods have
 * an older template, their volumes are unknown, so their data is not assumed to survive a restart.
 */
static void take_template(struct agents_restart *restart, const struct inventory_workload *workload, const cJSON *json)
{
	_cleanup_(kube_statefulset_release) struct kube_statefulset daemon_set = KUBE_STATEFULSET_INIT;
	_cleanup_err_ struct err unreadable = ERR_INIT;
	const bool has_old_pods = json_int_at(json, "status.updatedNumberScheduled", 0) <
	                          json_int_at(json, "status.currentNumberScheduled", 0);
	enum agent_storage storage = STORAGE_UNKNOWN;

	if (kube_workload_decode(json, KUBE_DAEMONSET, &daemon_set, &unreadable) == 0)
		storage = agents_storage_of(&daemon_set);
	ARRAY_FOR_EACH (step, restart->plan.steps, restart->plan.count)
		if (str_equal(step->workload, workload->name) &&
		    str_equal(step->namespace_name, workload->namespace_name))
			step->storage = has_old_pods && storage == STORAGE_KEPT ? STORAGE_UNKNOWN : storage;
	if (has_old_pods && !str_equal(json_string_at(json, "spec.updateStrategy.type"), "OnDelete"))
		strv_addf(
		    &restart->notes,
		    "Kubernetes has not finished a rolling update of %s, and may restart agents in a different order",
		    workload->name);
}

static int read_daemon_set(struct agents_restart *restart, const struct inventory_workload *workload,
                           bool checks_new_pods, struct err *err)
{
	const struct consul_cluster *cluster = restart->cluster;
	_cleanup_batch_ struct kube_batch batch =
	    KUBE_BATCH(cluster->client, cluster_deadline(cluster, REQUEST_REQUIRED));
	struct kube_call *call = kube_batch_get(
	    &batch, kube_object_path(KUBE_DAEMONSETS, workload->namespace_name, strchr(workload->name, '/') + 1));

	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	if (err_is_transient(&call->err))
		return err_move(err, &call->err);
	if (!restart->record_path) {
		restart->record_path = xstrdup(call->path);
		take_awaited(restart, call->json);
	}
	if (!call->json) {
		strv_addf(&restart->notes, "could not check whether new pods of %s can start: %s", workload->name,
		          call->err.message);
		return 0;
	}
	take_template(restart, workload, call->json);
	if (!checks_new_pods || restart->plan.count == 0)
		return 0;
	return check_new_pod(restart, &batch, workload, call->json, err);
}

static int read_nodes(const struct agents_restart *restart, const struct node_query *query, struct err *err)
{
	const struct consul_cluster *cluster = restart->cluster;

	return applications_read_nodes(cluster->client, &cluster->access, &restart->state, query,
	                               cluster_deadline(cluster, REQUEST_REQUIRED), err);
}

static int read_registrations(struct agents_restart *restart, struct err *err)
{
	const size_t count = restart->plan.count;
	_cleanup_free_ const char **nodes = xcalloc(count + 1, sizeof(char *));
	_cleanup_free_ struct registrations **results = xcalloc(count + 1, sizeof(struct registrations *));

	for (size_t i = 0; i < count; i++) {
		nodes[i] = restart->plan.steps[i].member;
		results[i] = &restart->plan.steps[i].registrations;
	}
	return read_nodes(restart, &(struct node_query){ nodes, results, count, .wants_locks = true }, err);
}

int agents_restart_plan(struct agents_restart *restart, const struct strv *names, int64_t created_before,
                        bool checks_new_pods, struct err *err)
{
	const struct inventory *inventory = &restart->state.inventory;
	_cleanup_free_ char *obstacle = NULL;
	bool is_broken;

	if (agents_plan_make(&restart->state, names, created_before, &restart->plan, err) < 0)
		return -1;
	strv_add_all(&restart->notes, &restart->plan.notes);
	ARRAY_FOR_EACH (workload, inventory->workloads, inventory->count)
		if (agents_plan_covers(&restart->plan, workload) &&
		    read_daemon_set(restart, workload, checks_new_pods, err) < 0)
			return -1;
	if (read_registrations(restart, err) < 0)
		return -1;
	agents_plan_finish(&restart->plan, &restart->notes);
	JSON_FOR_EACH (node, restart->awaited) {
		_cleanup_free_ char *services = missing_text(node, &(struct strv)STRV_INIT);

		if (services)
			strv_addf(&restart->notes,
			          "the restart will wait for %s to be healthy, because an earlier run of this command "
			          "stopped the agent on that node",
			          services);
	}
	agents_next(&restart->state, &restart->plan, &is_broken);
	obstacle = is_broken ? NULL : agents_obstacle(&restart->state, &restart->plan);
	if (obstacle)
		strv_addf(&restart->notes, "the restart will not start immediately, because %s", obstacle);
	return 0;
}

bool agents_restart_has_work(const struct agents_restart *restart)
{
	_cleanup_free_ char *obstacle = agents_obstacle(&restart->state, &restart->plan);

	return restart->plan.count > 0 || obstacle || json_first(restart->awaited);
}

/* --------------------------------------------------------------------------------------------- running */

struct rollout {
	struct agents_restart *restart;
	const struct agents_restart_options *options;
	struct poller poller;
	const struct agent_step *current; /* The step whose pod was deleted and is not yet back. */
	int64_t settled_ms;               /* When the new agent counts as synchronized. 0 until it is up. */
	bool waits_for_services;
	bool has_warned;
};

/*
 * Saves the list of services that must register again (restart->awaited) in an annotation on the DaemonSet. A failed
 * patch causes only a warning, because the annotation is needed only to resume after an interruption.
 */
static int record_awaited(struct rollout *rollout, struct err *err)
{
	const struct agents_restart *restart = rollout->restart;
	const struct kube_patch patch = { .path = restart->record_path,
		                          .manager = MANIFEST_MANAGED_BY,
		                          .deadline_ms = cluster_deadline(restart->cluster, REQUEST_REQUIRED) };
	_cleanup_free_ char *text = json_text(restart->awaited);
	_cleanup_err_ struct err failure = ERR_INIT;
	cJSON *annotations;

	if (lease_check(&rollout->options->progress.lease, err) < 0)
		return -1;
	annotations = json_object(ANNOTATION_AWAITED,
	                          json_first(restart->awaited) ? json_string(text) : cJSON_CreateNull(), NULL);
	if (kube_patch(restart->cluster->client, &patch,
	               json_object("metadata", json_object("annotations", annotations, NULL), NULL), NULL,
	               &failure) == 0)
		return 0;
	if (failure.kind == ERR_INTERRUPTED)
		return err_move(err, &failure);
	if (!rollout->has_warned)
		progress_notify(
		    &rollout->options->progress,
		    "Warning: if this restart is interrupted, the next run may not wait for services to become healthy "
		    "again, because the list of those services cannot be saved on the DaemonSet: %s",
		    failure.message);
	rollout->has_warned = true;
	return 0;
}

static int forget_awaited(struct rollout *rollout, const cJSON *node, struct err *err)
{
	_cleanup_free_ char *name = xstrdup(node->string);

	json_set(rollout->restart->awaited, name, NULL);
	return record_awaited(rollout, err);
}

static int read_node(const struct agents_restart *restart, const char *node, bool wants_locks,
                     struct registrations *ret_registrations, struct err *err)
{
	return read_nodes(restart, &(struct node_query){ &node, &ret_registrations, 1, wants_locks }, err);
}

/*
 * Checks the services that must register again after an agent's restart (restart->awaited). Sets *ret_reason if one of
 * them is not yet healthy in the catalog.
 */
static int check_services(struct rollout *rollout, char **ret_reason, struct err *err)
{
	const cJSON *node;

	while ((node = json_first(rollout->restart->awaited))) {
		_cleanup_(registrations_release) struct registrations now = { 0 };
		_cleanup_free_ char *missing = NULL;

		if (read_node(rollout->restart, node->string, false, &now, err) < 0)
			return -1;
		missing = missing_text(node, &now.healthy);
		if (missing) {
			*ret_reason = err_is_set(&now.err)
			                  ? xasprintf("cannot check %s: %s", missing, now.err.message)
			                  : xasprintf("the catalog has no healthy instance of %s", missing);
			rollout->waits_for_services = true;
			return 0;
		}
		if (forget_awaited(rollout, node, err) < 0)
			return -1;
	}
	return 0;
}

static int await_services(struct rollout *rollout, const struct agent_step *step, const struct strv *services,
                          struct err *err)
{
	if (services->count == 0)
		return 0;
	json_set(rollout->restart->awaited, step->member, json_strings(services));
	return record_awaited(rollout, err);
}

/*
 * Deletes the agent's pod. The services and locks are read again first, because they may have changed since the plan
 * was shown.
 */
static int stop_agent(struct rollout *rollout, const struct agent_step *step, struct err *err)
{
	struct agents_restart *restart = rollout->restart;
	const struct progress *progress = &rollout->options->progress;
	_cleanup_(registrations_release) struct registrations now = { 0 };
	_cleanup_free_ char *path = kube_object_path(KUBE_PODS, step->namespace_name, step->pod), *locks = NULL;
	const struct registrations *own;
	bool is_deleted;

	if (read_node(restart, step->member, true, &now, err) < 0)
		return -1;
	own = err_is_set(&now.err) ? &step->registrations : &now;
	locks = applications_locks_text(own);
	if (await_services(rollout, step, &own->healthy, err) < 0 || lease_check(&progress->lease, err) < 0)
		return -1;
	progress_notify(progress, "step %zu of %zu: restart %s%s%s%s%s", restart->restarted + 1, restart->plan.count,
	                step->pod, step->node ? " on " : "", step->node ? step->node : "",
	                locks ? ", which releases " : "", locks ? locks : "");
	if (kube_delete_as_seen(restart->cluster->client, path, step->uid, NULL,
	                        cluster_deadline(restart->cluster, REQUEST_REQUIRED), &is_deleted, err) < 0)
		return -1;
	restart->restarted++;
	rollout->current = step;
	rollout->settled_ms = 0;
	if (rollout->options->is_per_agent)
		rollout->poller.deadline_ms = clock_monotonic_ms() + rollout->options->timeout_ms;
	return 0;
}

static char *current_wait(struct rollout *rollout)
{
	char *reason = rollout->current ? agents_step_wait(&rollout->restart->state, rollout->current) : NULL;

	if (reason || !rollout->current) {
		rollout->settled_ms = 0;
		return reason;
	}
	if (rollout->settled_ms == 0)
		rollout->settled_ms = clock_monotonic_ms() + SETTLE_MS;
	if (clock_monotonic_ms() >= rollout->settled_ms)
		return NULL;
	if (agents_step_is_obsolete(&rollout->restart->state, rollout->current))
		return xasprintf("%s has no pod on %s", rollout->current->workload, rollout->current->node);
	return xstrdup("the new agent is synchronizing");
}

/*
 * Stops waiting for the current step if the DaemonSet no longer schedules an agent pod on the step's node. Without an
 * agent, that node's services cannot register again.
 */
static int drop_obsolete_step(struct rollout *rollout, struct err *err)
{
	const struct agent_step *step = rollout->current;
	const cJSON *awaited;

	if (!step || !agents_step_is_obsolete(&rollout->restart->state, step))
		return 0;
	progress_notify(&rollout->options->progress,
	                "%s no longer schedules a pod on %s, so the restart does not wait for that node",
	                step->workload, step->node);
	rollout->current = NULL;
	awaited = json_get(rollout->restart->awaited, step->member);
	return awaited ? forget_awaited(rollout, awaited, err) : 0;
}

static int take_turn(void *context, bool *ret_over, struct err *err)
{
	struct rollout *rollout = context;
	struct agents_restart *restart = rollout->restart;
	bool is_broken;
	const struct agent_step *next = agents_next(&restart->state, &restart->plan, &is_broken);
	_cleanup_free_ char *reason = current_wait(rollout);

	rollout->waits_for_services = false;
	if (!reason && drop_obsolete_step(rollout, err) < 0)
		return -1;
	if (!reason && !is_broken)
		reason = agents_obstacle(&restart->state, &restart->plan);
	if (!reason && !is_broken && check_services(rollout, &reason, err) < 0)
		return -1;
	if (reason) {
		poller_wait(&rollout->poller, reason);
		return 0;
	}
	if (rollout->current && rollout->current->node)
		progress_notify(&rollout->options->progress, "the agent on %s is back", rollout->current->node);
	rollout->current = NULL;
	*ret_over = !next;
	/*
	 * Stop no agent until the cutoff time (created_before) has passed. Otherwise, the new pod would also be older
	 * than the cutoff, and a resumed run would restart it again.
	 */
	if (!next || restart->state.taken_at < restart->plan.created_before)
		return 0;
	return stop_agent(rollout, next, err);
}

static int observe_turn(void *context, struct err *err)
{
	return agents_restart_observe(((struct rollout *)context)->restart, err);
}

static void show_wait(void *context, const char *text, bool again)
{
	const struct agents_restart_options *options = ((struct rollout *)context)->options;

	options->wait(options->progress.context, text, again);
}

/*
 * Adds a hint to a timeout error. If the run was waiting for a service, the service may have been removed deliberately.
 * It is therefore removed from the DaemonSet's annotation, so that the next run does not wait for it.
 */
static int explain_timeout(struct rollout *rollout, struct err *err)
{
	const struct command_target target = cluster_target(rollout->restart->cluster);
	const cJSON *node = json_first(rollout->restart->awaited);
	_cleanup_err_ struct err ignored = ERR_INIT;

	if (!rollout->waits_for_services || !node)
		return printed_hint_command(err, target, "to find the cause", "health");
	if (forget_awaited(rollout, node, &ignored) < 0)
		return -1;
	return err_hint(err, "Check the application. If it registers its service only at startup, restart it. If you "
	                     "run this command again, it will not wait for this service.");
}

int agents_restart_run(struct agents_restart *restart, const struct agents_restart_options *options, struct err *err)
{
	struct rollout rollout = { .restart = restart, .options = options };
	_cleanup_json_ cJSON *daemon_set = NULL;
	int status;

	/*
	 * Read the awaited-services annotation again, because another run may have changed it before this run acquired
	 * the Lease.
	 */
	if (kube_get_visible(restart->cluster->client, restart->record_path,
	                     cluster_deadline(restart->cluster, REQUEST_REQUIRED), &daemon_set, err) < 0)
		return -1;
	if (daemon_set)
		take_awaited(restart, daemon_set);
	rollout.poller = poller_on(restart->cluster, AGAIN_MS, clock_monotonic_ms() + options->timeout_ms);
	rollout.poller.wait = show_wait;
	rollout.poller.context = &rollout;
	rollout.poller.grace_ms = GRACE_MS;
	status = poller_run(&rollout.poller, observe_turn, take_turn, err);
	if (status < 0 && err->kind == ERR_TIMEOUT && poller_is_late(&rollout.poller))
		explain_timeout(&rollout, err);
	poller_release(&rollout.poller);
	return status;
}
