#include "tasks/rotate/execute.h"

#include "consul/model/labels.h"
#include "consul/observe/observe.h"
#include "loops.h"

void rotation_round_release(struct rotation_round *round)
{
	rotation_plan_release(&round->plan);
	rotation_observed_release(&round->observed);
	*round = (struct rotation_round){ 0 };
}

/* ---------------------------------------------------------------------------------------------- observing */

static int observe_servers(const struct rotation_ops *ops, unsigned wants, struct rotation_observed *observed,
                           struct err *err)
{
	observed->state = (struct cluster_state)CLUSTER_STATE_INIT;
	observed->taken_ms = poller_now(&(struct poller){ .clock = ops->clock });
	if (ops->observe(ops->context, wants, &observed->state, err) < 0)
		return -1;
	observed->now_s = ops->now_s(ops->context);
	observed->is_chart = chart_runs_servers(&observed->state);
	return observed->is_chart ? ops->read_chart(ops->context, &observed->state, &observed->chart, err) : 0;
}

static int observe_rotation(const struct rotation_ops *ops, const struct rotation_request *request, bool wants_clients,
                            struct rotation_observed *observed, struct err *err)
{
	const unsigned wants = (request->is_renewal ? 0 : OBSERVE_RELEASE) |
	                       (request->gossip_key ? OBSERVE_INVENTORY : 0) |
	                       (wants_clients ? OBSERVE_FOR_CA_HOLDERS | OBSERVE_SCHEDULE : 0);
	struct renew_request renewal;

	if (observe_servers(ops, wants, observed, err) < 0)
		return -1;
	if (rotation_check_chart(request, observed, err) < 0 || rotation_check_servers(request, observed, err) < 0)
		return -1;
	if (!rotation_changes_tls(request))
		return gossip_key_observe(ops, observed, err);
	renewal = rotation_renewal_of(request, observed);
	return certificates_observe(ops, &renewal, observed, err);
}

int rotation_prepare(const struct rotation_ops *ops, const struct rotation_request *request,
                     struct rotation_round *round, struct err *err)
{
	bool wants_clients = request->authority;

	/* A request for a certificate can turn out to change the CA. The plan is then made again, with the clients. */
	for (;; wants_clients = true) {
		rotation_round_release(round);
		if (observe_rotation(ops, request, wants_clients, &round->observed, err) < 0)
			return -1;
		if (rotation_plan(request, &round->observed, &round->plan, err) < 0)
			return -1;
		if (wants_clients || round->plan.course == RENEW_KEEPS_CA)
			return 0;
	}
}

/* ---------------------------------------------------------------------------------------------- executing */

/* Writes the record of `change`, or removes it if the change is absent. A missing permission is not an error. */
static int record(const struct rotation_ops *ops, struct rotation_round *round, const struct unfinished_change *change,
                  struct err *err)
{
	const bool is_gossip = change->kind == UNFINISHED_GOSSIP_KEY;
	const char *annotation = is_gossip ? MANIFEST_ANNOTATION_ROTATES_GOSSIP_KEY : MANIFEST_ANNOTATION_ROTATES_CERTS;
	const char *name = round->observed.state.set.name;
	_cleanup_free_ char *mark = change->phase == UNFINISHED_ABSENT ? NULL : unfinished_rotation_mark(change);

	if (round->plan.intent.phase == UNFINISHED_ABSENT)
		return 0;
	if (lease_check(&ops->progress.lease, err) < 0)
		return -1;
	if (ops->annotate(ops->context, KUBE_STATEFULSETS, name, annotation, mark, err) == 0)
		return 0;
	if (err->kind != ERR_FORBIDDEN)
		return err_wrap(err, "cannot record the rotation in statefulset.apps/%s", name);
	round->is_unrecorded = true;
	err_release(err);
	return 0;
}

/* After a lasting failure of its first step, a run leaves no intent that `health` would ask the user to complete. */
static void withdraw_intent(const struct rotation_ops *ops, struct rotation_round *round)
{
	const struct unfinished_changes *changes = &round->observed.state.unfinished;
	struct unfinished_change before = changes->of[round->plan.intent.kind];
	_cleanup_err_ struct err ignored = ERR_INIT;

	if (round->plan.intent.kind != UNFINISHED_GOSSIP_KEY)
		before = changes->of[unfinished_has(changes, UNFINISHED_CA) ? UNFINISHED_CA : UNFINISHED_CERTIFICATE];
	if (before.phase == UNFINISHED_ABSENT || before.phase == UNFINISHED_PAUSED)
		(void)record(ops, round, &before, &ignored);
}

int rotation_execute(const struct rotation_ops *ops, struct rotation_round *round, struct err *err)
{
	const bool is_gossip = round->observed.gossip.secret_name != NULL;
	struct unfinished_change rest = round->plan.intent;

	if (record(ops, round, &round->plan.intent, err) < 0)
		return -1;
	if ((is_gossip ? gossip_key_rotate(ops, round, err) : certificates_rotate(ops, round, err)) < 0) {
		if (!round->has_written && err->kind != ERR_INTERRUPTED && !err_is_transient(err))
			withdraw_intent(ops, round);
		return -1;
	}
	rest.phase = round->is_paused ? UNFINISHED_PAUSED : UNFINISHED_ABSENT;
	return record(ops, round, &rest, err);
}
