#include "consul/run/ops_kube.h"

#include <inttypes.h>
#include <stdlib.h>

#include "consul/agent/gossip_backlog.h"
#include "consul/agent/operation.h"
#include "consul/health/conditions.h"
#include "consul/model/settings/bootstrap_expect.h"
#include "consul/model/settings/rejoin_age.h"
#include "consul/model/labels.h"
#include "consul/observe/catalog/applications.h"
#include "consul/observe/diagnostics/damage.h"
#include "consul/observe/diagnostics/data_dir.h"
#include "consul/observe/diagnostics/not_ready_reason.h"
#include "consul/plan/applications.h"
#include "consul/run/registration_files.h"
#include "consul/run/start_check.h"
#include "consul/observe/start/gossip_key.h"
#include "kube/objects/delete.h"
#include "kube/rest/patch.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"

#define OBSERVE_MS ((int64_t)8000)
#define BACKLOG_MS ((int64_t)120000)
/*
 * An agent responds to a leave request only after it has left, about ten seconds later. This timeout only needs to be
 * long enough for the request to arrive.
 */
#define LEAVE_MS ((int64_t)3000)
/*
 * This is how long to wait after changing a ConfigMap, so that a pod that is created afterward gets the new content.
 * The wait is needed because kubelets cache mounted ConfigMaps, and learn about changes asynchronously through watches.
 */
#define CONFIG_SPREADS_MS ((int64_t)3000)
/* After an optional step, the previous content does harm only if the new servers are also cut off from the others. */
#define OPTIONAL_CONFIG_SPREADS_MS ((int64_t)1000)

static int ops_observe(void *context, struct cluster_state *ret_state, struct err *err)
{
	struct consul_cluster *cluster = context;
	/*
	 * OBSERVE_DEEP runs commands in the servers' pods, which would add load to busy servers in every iteration.
	 * Once the run has started changing the cluster, it is therefore used only if a server's storage is failing.
	 */
	bool is_deep = !cluster->is_changing || cluster->has_failing_store;
	unsigned wants = OBSERVE_FOR_CHANGE | OBSERVE_STATUS;

	if (is_deep)
		wants |= OBSERVE_DIAGNOSTICS | OBSERVE_DEEP;
	/* After the first change, the logs are searched only before each step. */
	if (!cluster->is_changing)
		wants |= OBSERVE_DAMAGE;
	if (cluster_observe(cluster, wants, OBSERVE_MS, ret_state, err) < 0)
		return -1;
	registration_files_mark(cluster, ret_state);
	cluster->has_failing_store = false;
	for (size_t i = 0; i < ret_state->server_count; i++)
		cluster->has_failing_store |= condition_stores_nothing(ret_state, &ret_state->servers[i]);
	return 0;
}

static int ops_read_damage(void *context, struct cluster_state *seen, struct err *err)
{
	return damage_read(context, seen, err);
}

static int ops_check_start(void *context, struct cluster_state *seen, struct err *err)
{
	const struct consul_cluster *cluster = context;

	if (start_check_servers(cluster->client, NULL, cluster->adds_servers,
	                        cluster_deadline(cluster, REQUEST_VERDICT), seen, err) < 0)
		return -1;
	return startcheck_gossip_key(cluster, seen, NULL, err);
}

static int ops_read_registrations(void *context, const struct goal *goal, struct cluster_state *seen, struct err *err)
{
	struct consul_cluster *cluster = context;
	bool stops_any = false;

	ARRAY_FOR_EACH (server, seen->servers, seen->server_count)
		stops_any |= goal_fate_of(goal, seen, server) != AGENT_STAYS;
	if ((stops_any && applications_read(cluster->client, &cluster->access, false, seen,
	                                    cluster_deadline(cluster, REQUEST_VERDICT), err) < 0) ||
	    (goal->kind == GOAL_ROLLOUT && registration_files_find(cluster, seen, err) < 0))
		return -1;
	ARRAY_FOR_EACH (server, seen->servers, seen->server_count) {
		const bool may_have =
		    registrations_exist(&server->registrations) || err_is_set(&server->registrations.err);

		if (may_have && goal_fate_of(goal, seen, server) == AGENT_ERASED &&
		    registration_files_try(cluster, server, err) < 0)
			return -1;
	}
	return 0;
}

static int ops_save_registrations(void *context, const struct cluster_state *seen, const struct server *server,
                                  struct err *ret_unstored, struct err *err)
{
	return registration_files_save(context, seen, server, ret_unstored, err);
}

static const struct consul_cluster *begin_change(void *context)
{
	struct consul_cluster *cluster = context;

	cluster->is_changing = true;
	return cluster;
}

static int ops_check_lease(void *context, struct err *err)
{
	return cluster_check_lease(context, err);
}

/* ---------------------------------------------------------------------------------------- Kubernetes */

static int explain_scale(const struct cluster_state *seen, int64_t replicas, struct err *err)
{
	if (err->kind == ERR_FORBIDDEN)
		printed_hint(err, cluster_state_target(seen),
		             "a Role must allow \"patch\" on \"statefulsets/scale\" of API group \"apps\"; check: "
		             "kubectl auth can-i patch statefulsets.apps --subresource=scale {namespace}");
	if (err->kind == ERR_NOT_FOUND)
		printed_hint(
		    err, cluster_state_target(seen),
		    "the StatefulSet existed a moment ago, so it may have just been deleted, or you may lack the "
		    "permission \"patch\" on \"statefulsets/scale\"; check: kubectl get statefulset %s {namespace}",
		    seen->set.name);
	return err_wrap(err, "cannot scale statefulset.apps/%s to %" PRId64, seen->set.name, replicas);
}

static int patch_replicas(void *context, const struct cluster_state *seen, int64_t replicas, struct err *err)
{
	const struct kube_statefulset *set = &seen->set;
	_cleanup_free_ char *path = kube_object_path(KUBE_STATEFULSETS, seen->namespace_name, set->name);
	const struct kube_patch patch = { .path = path,
		                          .subresource = "scale",
		                          .deadline_ms = cluster_deadline(context, REQUEST_LEASED) };
	cJSON *body;

	/* Without a resourceVersion, the patch could overwrite another user's change. */
	if (!set->resource_version)
		return err_set(err, ERR_PROTOCOL, "cannot scale statefulset.apps/%s: it has no resourceVersion",
		               set->name);
	body = json_object("metadata", json_object("resourceVersion", json_string(set->resource_version), NULL), "spec",
	                   json_object("replicas", json_int(replicas), NULL), NULL);
	if (kube_patch(begin_change(context)->client, &patch, body, NULL, err) < 0)
		return explain_scale(seen, replicas, err);
	return 0;
}

static int ops_set_replicas(void *context, const struct cluster_state *seen, int64_t replicas, struct err *err)
{
	struct consul_cluster *cluster = context;

	if (gossip_backlog_expire(cluster->client, &cluster->access, seen, BACKLOG_BEFORE_SERVER,
	                          cluster_wait_end(cluster, BACKLOG_MS), err) < 0 ||
	    cluster_check_lease(cluster, err) < 0)
		return -1;
	return patch_replicas(context, seen, replicas, err);
}

static int explain_expect(const struct cluster_state *seen, const struct step *step, struct err *err)
{
	const bool keeps_expect = step->number == seen->expect.expect;
	_cleanup_free_ char *change = xasprintf("set bootstrap_expect to %" PRId64, step->number);

	if (keeps_expect)
		replace_string(&change, xasprintf("%s " REJOIN_AGE_SETTING, step->waives_age ? "raise" : "remove"));
	if (err->kind == ERR_FORBIDDEN)
		printed_hint(
		    err, cluster_state_target(seen),
		    "a Role must allow \"get\" and \"patch\" on \"configmaps\"; check: kubectl auth can-i patch "
		    "configmaps {namespace}");
	if (err->kind == ERR_CONFLICT && strstr(err->message, "Apply failed with ")) {
		/* Refuse instead of forcing the apply, because the field's manager would revert the change. */
		err->kind = ERR_REFUSED;
		printed_hint(err, cluster_state_target(seen),
		             "another user or program manages this field; %s in the tool or file that manages it, or "
		             "edit it directly: kubectl edit configmap "
		             "%s-server {namespace}",
		             change, seen->set.name);
	}
	return err_wrap(err, "cannot change %s in configmap/%s-server",
	                keeps_expect ? REJOIN_AGE_SETTING : "bootstrap_expect", seen->set.name);
}

/*
 * Sets bootstrap_expect. The apply uses the same field manager as `deploy`, so that a later `deploy` can change the
 * field without a conflict.
 *
 * If a GitOps tool syncs the manifests rendered by `deploy`, that tool owns both this field and the replicas, so the
 * apply is forced. The plan has already warned that the tool will revert the change.
 */
static int ops_set_expect(void *context, const struct cluster_state *seen, const struct step *step, struct err *err)
{
	const struct consul_cluster *cluster = context;
	_cleanup_free_ char *name = xasprintf("%s-server", seen->set.name);
	_cleanup_free_ char *path = kube_object_path(KUBE_CONFIGMAPS, seen->namespace_name, name), *body = NULL;
	const struct kube_patch patch = { .path = path,
		                          .type = KUBE_PATCH_APPLY,
		                          .manager = MANIFEST_MANAGED_BY,
		                          .force = owner_syncs_render(&seen->owner),
		                          .deadline_ms = cluster_deadline(cluster, REQUEST_LEASED) };

	if (!seen->expect.can_change)
		return err_set(err, ERR_FAILED,
		               "cannot change bootstrap_expect: configmap/%s does not contain this setting", name);
	body = expect_apply(seen, step->number, step->waives_age);
	if (kube_patch(cluster->client, &patch, cJSON_Parse(body), NULL, err) < 0)
		return explain_expect(seen, step, err);
	if (step->number < seen->expect.expect)
		return 0; /* No server is about to start. */
	return cluster_sleep(cluster, step->is_optional ? OPTIONAL_CONFIG_SPREADS_MS : CONFIG_SPREADS_MS, err);
}

static int ops_delete_claim(void *context, const struct cluster_state *seen, const char *name, struct err *err)
{
	const struct consul_cluster *cluster = begin_change(context);
	const struct kube_claim *claim = cluster_state_claim_by_name(seen, name);
	_cleanup_free_ char *path = kube_object_path(KUBE_CLAIMS, seen->namespace_name, name);
	bool deleted;

	if (!claim || !claim->uid || !claim->resource_version)
		return err_set(err, ERR_FAILED,
		               "cannot delete persistentvolumeclaim/%s: its uid and resourceVersion are not known",
		               name);
	if (kube_delete_as_seen(cluster->client, path, claim->uid, claim->resource_version,
	                        cluster_deadline(cluster, REQUEST_LEASED), &deleted, err) == 0)
		return 0;
	if (err->kind == ERR_FORBIDDEN)
		printed_hint(
		    err, cluster_state_target(seen),
		    "a Role must allow \"delete\" on \"persistentvolumeclaims\"; check: kubectl auth can-i delete "
		    "persistentvolumeclaims {namespace}");
	return err_wrap(err, "cannot delete persistentvolumeclaim/%s", name);
}

static int ops_delete_pod(void *context, const struct cluster_state *seen, const char *name, struct err *err)
{
	const struct consul_cluster *cluster = begin_change(context);
	const struct server *server = cluster_state_server_by_name(seen, name);
	_cleanup_free_ char *path = kube_object_path(KUBE_PODS, seen->namespace_name, name);
	bool deleted;

	if (!server || !server->pod.uid || !server->pod.resource_version)
		return err_set(err, ERR_FAILED, "cannot delete pod/%s: its uid and resourceVersion are not known",
		               name);
	/* Delete the pod only if it is unchanged, so that a container that has just started is not stopped. */
	if (kube_delete_as_seen(cluster->client, path, server->pod.uid, server->pod.resource_version,
	                        cluster_deadline(cluster, REQUEST_LEASED), &deleted, err) == 0)
		return 0;
	if (err->kind == ERR_FORBIDDEN)
		printed_hint(
		    err, cluster_state_target(seen),
		    "a Role must allow \"delete\" on \"pods\"; check: kubectl auth can-i delete pods {namespace}");
	return err_wrap(err, "cannot delete pod/%s", name);
}

static int ops_explain(void *context, const struct cluster_state *seen, struct decision *decision, struct err *err)
{
	const struct consul_cluster *cluster = context;
	const struct server *server = decision->subject ? cluster_state_server_by_name(seen, decision->subject) : NULL;
	struct not_ready not_ready = NOT_READY_INIT;
	int status;

	if (!server || !decision->text)
		return 0;
	not_ready.reason = TAKE(decision->text);
	not_ready.broken = decision->broken;
	not_ready.needs_events = decision->needs_events;
	status = not_ready_explain_by_events(cluster->client, seen, server, cluster_deadline(cluster, REQUEST_LEASED),
	                                     &not_ready, err);
	decision->text = TAKE(not_ready.reason);
	decision->broken = not_ready.broken;
	not_ready_release(&not_ready);
	return status;
}

/* -------------------------------------------------------------------------------------------- Consul */

static enum operation_kind order_of(const struct step *step)
{
	switch (step->kind) {
	case STEP_TRANSFER_LEADER:
		return OPERATION_TRANSFER_LEADER;
	case STEP_LEAVE:
		return OPERATION_LEAVE;
	case STEP_FORCE_LEAVE:
		return OPERATION_FORCE_LEAVE;
	case STEP_PRUNE:
		return OPERATION_PRUNE;
	case STEP_REMOVE_PEER:
		return step->by_address ? OPERATION_REMOVE_PEER_ADDRESS : OPERATION_REMOVE_PEER_ID;
	case STEP_MIN_QUORUM:
		return OPERATION_MIN_QUORUM;
	case STEP_JOIN:
		return OPERATION_JOIN;
	case STEP_REGISTER:
		return OPERATION_RELOAD;
	case STEP_REPLICAS:
	case STEP_DELETE_CLAIM:
	case STEP_EXPECT:
	case STEP_RESTART:
		break;
	}
	abort(); /* This is a programming error, because agents do not perform these steps. */
}

static int ops_send(void *context, const struct cluster_state *seen, const struct step *step, struct err *err)
{
	const struct consul_cluster *cluster = begin_change(context);
	const struct server *server = step->through ? cluster_state_server_by_name(seen, step->through) : NULL;
	_cleanup_free_ char *number = xasprintf("%" PRId64, step->number);
	bool leaves = step->kind == STEP_LEAVE;
	struct operation order = { .kind = order_of(step) };
	_cleanup_err_ struct err problem = ERR_INIT;

	if (!server || !server->has_pod)
		return err_set(err, ERR_UNREACHABLE, "cannot send the request: pod %s does not exist",
		               step->through ? step->through : "(unknown)");
	if (step->kind == STEP_REGISTER)
		return registration_files_restore(context, seen, server, err);
	if (step->kind == STEP_MIN_QUORUM)
		order.argument = number;
	else
		order.argument = step->object && !leaves ? step->object : "";
	if (operation_send(cluster->client, server, &order, &cluster->access,
	                   leaves ? cluster_wait_end(cluster, LEAVE_MS) : cluster_deadline(cluster, REQUEST_LEASED),
	                   &problem) == 0)
		return 0;
	return leaves && problem.kind == ERR_TIMEOUT ? 0 : err_move(err, &problem);
}

static int ops_set_stabilization(void *context, const struct cluster_state *seen, bool is_short, struct err *err)
{
	const struct consul_cluster *cluster = context;
	const struct server *leader = cluster_state_claimed_leader(seen);
	_cleanup_free_ char *time =
	    xasprintf("%" PRId64 "ms", is_short ? STABILIZATION_SHORT_MS : STABILIZATION_DEFAULT_MS);
	const struct operation order = { OPERATION_STABILIZATION, time };
	struct loop *loop = kube_client_loop(cluster->client);
	int interrupt_fd, status;

	if (!leader)
		return err_set(err, ERR_UNAVAILABLE, "there is no leader");
	interrupt_fd = loop_set_interrupt(loop, -1);
	status = operation_send(cluster->client, leader, &order, &cluster->access,
	                        kube_deadline(cluster->client, REQUEST_OPTIONAL, CLOCK_NEVER), err);
	loop_set_interrupt(loop, interrupt_fd);
	return status;
}

/* ----------------------------------------------------------------------------------- its containers */

static int ops_crash(void *context, const struct cluster_state *seen, struct crash_order *orders, size_t count,
                     struct err *err)
{
	const struct consul_cluster *cluster = begin_change(context);

	return crash(cluster->client, seen, orders, count, cluster_deadline(cluster, REQUEST_LEASED), err);
}

static int ops_remove_peers(void *context, const struct cluster_state *seen, const struct crash_order *order,
                            struct err *err)
{
	const struct consul_cluster *cluster = context;

	return crash_remove_peers(cluster->client, seen, order, cluster_deadline(cluster, REQUEST_LEASED), err);
}

static int ops_inspect(void *context, const struct cluster_state *seen, struct data_dir *ret_dirs, struct err *err)
{
	const struct consul_cluster *cluster = context;

	return data_dir_read(cluster->client, seen, ret_dirs, cluster_deadline(cluster, REQUEST_LEASED), err);
}

/* --------------------------------------------------------------------------------------------- time */

static int ops_wait_for_pod(void *context, const struct pod_wait *wait, struct err *err)
{
	struct consul_cluster *cluster = context;

	return pod_wait(cluster->client, wait, &cluster->is_watch_forbidden, err);
}

static int64_t ops_now_ms(void *context)
{
	(void)context;
	return clock_monotonic_ms();
}

static int ops_sleep(void *context, int64_t milliseconds, struct err *err)
{
	return cluster_sleep(context, milliseconds, err);
}

void ops_kube(struct consul_cluster *cluster, struct cluster_ops *ret_ops)
{
	*ret_ops = (struct cluster_ops){
		.context = cluster,
		.observe = ops_observe,
		.read_damage = ops_read_damage,
		.check_start = ops_check_start,
		.read_registrations = ops_read_registrations,
		.save_registrations = ops_save_registrations,
		.check_lease = ops_check_lease,
		.set_replicas = ops_set_replicas,
		.send = ops_send,
		.set_expect = ops_set_expect,
		.set_stabilization = ops_set_stabilization,
		.delete_claim = ops_delete_claim,
		.delete_pod = ops_delete_pod,
		.crash = ops_crash,
		.remove_peers = ops_remove_peers,
		.inspect = ops_inspect,
		.explain = ops_explain,
		.wait_for_pod = ops_wait_for_pod,
		.now_ms = ops_now_ms,
		.sleep = ops_sleep,
	};
}
