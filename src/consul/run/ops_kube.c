/* See include/consul/run/ops_kube.h. */
#include "consul/run/ops_kube.h"

#include <inttypes.h>
#include <stdlib.h>

#include "consul/agent/operation.h"
#include "consul/model/bootstrap_expect.h"
#include "consul/model/labels.h"
#include "consul/observe/data_dir.h"
#include "consul/observe/not_ready_reason.h"
#include "consul/startcheck/startcheck.h"
#include "kube/objects/delete.h"
#include "util/buf.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

#define OBSERVE_MS ((int64_t)8000)
#define CHANGE_MS  ((int64_t)10000)
/* An agent answers to a leave only when it has left, some ten seconds later: the order only has to arrive. */
#define LEAVE_MS ((int64_t)3000)
/*
 * Kubelets cache what their pods mount, and learn of changes by the same watches as of new pods: a pod that is created
 * this long after the change has it.
 */
#define CONFIG_SPREADS_MS ((int64_t)3000)

static int world_observe(void *context, struct snapshot *ret_snapshot, struct err *err)
{
	struct handle *handle = context;

	/* Later, every turn of a run would start processes in servers that have enough to do. */
	return handle_observe(
	    handle, OBSERVE_FOR_CHANGE | OBSERVE_STATUS | (handle->is_changing ? 0 : OBSERVE_SIGNALS | OBSERVE_DEEP),
	    OBSERVE_MS, ret_snapshot, err);
}

static int world_foresee(void *context, struct snapshot *seen, struct err *err)
{
	const struct handle *handle = context;

	return foresee(handle->client, NULL, handle_in_ms(handle, 2 * OBSERVE_MS), seen, err);
}

static const struct handle *begin_change(void *context)
{
	struct handle *handle = context;

	handle->is_changing = true;
	return handle;
}

static int world_keep(void *context, struct err *err)
{
	return handle_check_lock(context, err);
}

/* ---------------------------------------------------------------------------------------- Kubernetes */

static int explain_scale(const struct snapshot *seen, int64_t replicas, struct err *err)
{
	if (err->kind == ERR_FORBIDDEN)
		where_hint(err, snapshot_where(seen),
		           "a Role must allow \"patch\" on \"statefulsets/scale\" of API group \"apps\"; check: "
		           "kubectl auth can-i patch statefulsets.apps --subresource=scale {namespace}");
	if (err->kind == ERR_NOT_FOUND)
		where_hint(err, snapshot_where(seen),
		           "the StatefulSet was there a moment ago; check: kubectl get statefulset %s {namespace}; to "
		           "scale it needs \"patch\" on \"statefulsets/scale\"",
		           seen->set.name);
	return err_wrap(err, "cannot scale statefulset.apps/%s to %" PRId64, seen->set.name, replicas);
}

/* PATH followed by rest. Blocks. */
static int patch(const struct handle *handle, const char *path, const char *rest, const char *type, const char *body,
                 struct err *err)
{
	_cleanup_free_ char *whole = xasprintf("%s%s", path, rest);
	_cleanup_(kube_call_release) struct kube_call call = {
		.method = KUBE_PATCH, .path = whole, .content_type = type, .body = body
	};

	return kube_client_do(handle->client, &call, handle_in_ms(handle, CHANGE_MS), err);
}

static int world_set_replicas(void *context, const struct snapshot *seen, int64_t replicas, struct err *err)
{
	const struct kube_statefulset *set = &seen->set;
	_cleanup_free_ char *path = kube_path("/apis/apps/v1", seen->namespace_name, "statefulsets", set->name);
	_cleanup_free_ char *body = json_text_take(
	    json_object("metadata", json_object("resourceVersion", json_string(set->resource_version), NULL), "spec",
	                json_object("replicas", json_int(replicas), NULL), NULL));

	/* Without a version the patch could undo another user's change. */
	if (!set->resource_version)
		return err_set(err, ERR_PROTOCOL, "cannot scale statefulset.apps/%s: it has no resourceVersion",
		               set->name);
	if (patch(begin_change(context), path, "/scale", "application/merge-patch+json", body, err) < 0)
		return explain_scale(seen, replicas, err);
	return 0;
}

static int explain_expect(const struct snapshot *seen, int64_t expect, struct err *err)
{
	if (err->kind == ERR_FORBIDDEN)
		where_hint(err, snapshot_where(seen),
		           "a Role must allow \"get\" and \"patch\" on \"configmaps\"; check: kubectl auth can-i patch "
		           "configmaps {namespace}");
	if (err->kind == ERR_CONFLICT && strstr(err->message, "Apply failed with ")) {
		/* The owner of the field would set it back. */
		err->kind = ERR_REFUSED;
		where_hint(err, snapshot_where(seen),
		           "another user or program owns this field: set bootstrap_expect to %" PRId64
		           " at its source, or else: kubectl edit configmap %s-server {namespace}",
		           expect, seen->set.name);
	}
	return err_wrap(err, "cannot change bootstrap_expect in configmap/%s-server", seen->set.name);
}

/* Applied with deploy's field manager, so that a later deploy owns the field. */
static int world_set_expect(void *context, const struct snapshot *seen, int64_t expect, struct err *err)
{
	const struct handle *handle = context;
	_cleanup_free_ char *name = xasprintf("%s-server", seen->set.name);
	_cleanup_free_ char *path = kube_path("/api/v1", seen->namespace_name, "configmaps", name), *body = NULL;

	if (!seen->expect.can_change)
		return err_set(err, ERR_FAILED, "cannot change bootstrap_expect: configmap/%s does not have it", name);
	body = expect_apply(seen, expect);
	if (patch(handle, path, "?fieldManager=" MANIFEST_MANAGED_BY, "application/apply-patch+yaml", body, err) < 0)
		return explain_expect(seen, expect, err);
	return handle_sleep(handle, CONFIG_SPREADS_MS, err);
}

static int world_delete_claim(void *context, const struct snapshot *seen, const char *name, struct err *err)
{
	const struct handle *handle = begin_change(context);
	const struct kube_claim *claim = snapshot_claim_by_name(seen, name);
	_cleanup_free_ char *path = kube_path("/api/v1", seen->namespace_name, "persistentvolumeclaims", name);
	bool deleted;

	if (!claim || !claim->uid || !claim->resource_version)
		return err_set(err, ERR_FAILED,
		               "cannot delete persistentvolumeclaim/%s: its uid and resourceVersion are not known",
		               name);
	if (kube_delete_as_seen(handle->client, path, claim->uid, claim->resource_version,
	                        handle_in_ms(handle, CHANGE_MS), &deleted, err) == 0)
		return 0;
	if (err->kind == ERR_FORBIDDEN)
		where_hint(
		    err, snapshot_where(seen),
		    "a Role must allow \"delete\" on \"persistentvolumeclaims\"; check: kubectl auth can-i delete "
		    "persistentvolumeclaims {namespace}");
	return err_wrap(err, "cannot delete persistentvolumeclaim/%s", name);
}

static int explain_delete_pod(const struct snapshot *seen, const char *name, struct err *err)
{
	if (err->kind == ERR_FORBIDDEN)
		where_hint(
		    err, snapshot_where(seen),
		    "a Role must allow \"delete\" on \"pods\"; check: kubectl auth can-i delete pods {namespace}");
	return err_wrap(err, "cannot delete pod/%s", name);
}

int world_kube_delete_pod(struct kube_client *client, const struct snapshot *snapshot, const struct server *server,
                          int64_t deadline_ms, bool *ret_deleted, struct err *err)
{
	_cleanup_free_ char *path = kube_path("/api/v1", snapshot->namespace_name, "pods", server->name);

	/* Only if it is unchanged: a container that has just started is not stopped. */
	return kube_delete_as_seen(client, path, server->pod.uid, server->pod.resource_version, deadline_ms,
	                           ret_deleted, err);
}

static int world_delete_pod(void *context, const struct snapshot *seen, const char *name, struct err *err)
{
	const struct handle *handle = begin_change(context);
	const struct server *server = snapshot_server_by_name(seen, name);
	bool deleted;

	if (!server || !server->pod.uid || !server->pod.resource_version)
		return err_set(err, ERR_FAILED, "cannot delete pod/%s: its uid and resourceVersion are not known",
		               name);
	if (world_kube_delete_pod(handle->client, seen, server, handle_in_ms(handle, CHANGE_MS), &deleted, err) < 0)
		return explain_delete_pod(seen, name, err);
	return 0;
}

static int world_explain(void *context, const struct snapshot *seen, struct plan *plan, struct err *err)
{
	const struct handle *handle = context;
	const struct server *server = plan->subject ? snapshot_server_by_name(seen, plan->subject) : NULL;
	struct waiting waiting = WAITING_INIT;
	int status;

	if (!server || !plan->text)
		return 0;
	waiting.reason = TAKE(plan->text);
	waiting.broken = plan->broken;
	waiting.look_at_events = plan->look_at_events;
	status =
	    waiting_explain_by_events(handle->client, seen, server, handle_in_ms(handle, CHANGE_MS), &waiting, err);
	plan->text = TAKE(waiting.reason);
	plan->broken = waiting.broken;
	waiting_release(&waiting);
	return status;
}

/* -------------------------------------------------------------------------------------------- Consul */

static enum tell_kind order_of(const struct step *step)
{
	switch (step->kind) {
	case STEP_TRANSFER_LEADER:
		return TELL_TRANSFER_LEADER;
	case STEP_LEAVE:
		return TELL_LEAVE;
	case STEP_FORCE_LEAVE:
		return TELL_FORCE_LEAVE;
	case STEP_PRUNE:
		return TELL_PRUNE;
	case STEP_REMOVE_PEER:
		return step->by_address ? TELL_REMOVE_PEER_ADDRESS : TELL_REMOVE_PEER_ID;
	case STEP_MIN_QUORUM:
		return TELL_MIN_QUORUM;
	case STEP_JOIN:
		return TELL_JOIN;
	case STEP_REPLICAS:
	case STEP_DELETE_CLAIM:
	case STEP_EXPECT:
	case STEP_RESTART:
		break;
	}
	abort(); /* a programming mistake: these are not for agents */
}

static int world_tell(void *context, const struct snapshot *seen, const struct step *step, struct err *err)
{
	const struct handle *handle = begin_change(context);
	const struct server *server = step->through ? snapshot_server_by_name(seen, step->through) : NULL;
	_cleanup_free_ char *number = xasprintf("%" PRId64, step->number);
	bool leaves = step->kind == STEP_LEAVE;
	struct tell order = { .kind = order_of(step) };
	struct err problem = ERR_INIT;

	if (!server || !server->has_pod)
		return err_set(err, ERR_UNREACHABLE, "no pod %s can take the order",
		               step->through ? step->through : "(unknown)");
	if (step->kind == STEP_MIN_QUORUM)
		order.argument = number;
	else
		order.argument = step->object && !leaves ? step->object : "";
	if (tell(handle->client, server, &order, &handle->access, handle_in_ms(handle, leaves ? LEAVE_MS : CHANGE_MS),
	         &problem) == 0)
		return 0;
	if (!leaves || problem.kind != ERR_TIMEOUT)
		return err_move(err, &problem);
	err_release(&problem);
	return 0;
}

/* ----------------------------------------------------------------------------------- its containers */

static int world_crash(void *context, const struct snapshot *seen, struct crash_order *orders, size_t count,
                       struct err *err)
{
	const struct handle *handle = begin_change(context);

	return crash(handle->client, seen, orders, count, handle_in_ms(handle, CHANGE_MS), err);
}

static int world_remove_peers(void *context, const struct snapshot *seen, const struct crash_order *order,
                              struct err *err)
{
	const struct handle *handle = context;

	return crash_remove_peers(handle->client, seen, order, handle_in_ms(handle, CHANGE_MS), err);
}

static int world_inspect(void *context, const struct snapshot *seen, struct remains *ret_remains, struct err *err)
{
	const struct handle *handle = context;

	return remains_look(handle->client, seen, ret_remains, handle_in_ms(handle, OBSERVE_MS), err);
}

/* --------------------------------------------------------------------------------------------- time */

static int64_t world_now_ms(void *context)
{
	(void)context;
	return clock_monotonic_ms();
}

static int world_sleep(void *context, int64_t milliseconds, struct err *err)
{
	return handle_sleep(context, milliseconds, err);
}

void world_kube(struct handle *handle, struct world *ret_world)
{
	*ret_world = (struct world){
		.context = handle,
		.observe = world_observe,
		.foresee = world_foresee,
		.keep = world_keep,
		.set_replicas = world_set_replicas,
		.tell = world_tell,
		.set_expect = world_set_expect,
		.delete_claim = world_delete_claim,
		.delete_pod = world_delete_pod,
		.crash = world_crash,
		.remove_peers = world_remove_peers,
		.inspect = world_inspect,
		.explain = world_explain,
		.now_ms = world_now_ms,
		.sleep = world_sleep,
	};
}
