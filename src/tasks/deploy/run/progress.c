/* This file computes the rollout progress of the servers during a deploy. */
#include <inttypes.h>
#include <stdlib.h>

#include "tasks/deploy/run/progress.h"
#include "consul/health/conditions.h"
#include "consul/model/labels.h"
#include "consul/observe/diagnostics/not_ready_reason.h"
#include "util/buf.h"
#include "util/json.h"
#include "util/mem.h"

/* The verdict HEALTHY can follow a rollout by this long, because the member list may contain a server that has left. */
#define SETTLE_MS 10000

/*
 * Returns whether the server is a voter. A server that Consul Enterprise deliberately keeps as a non-voter also counts.
 * If the servers do not respond, a ready pod that deploy created counts too, because its readiness probe checks that
 * the server is a voter.
 */
static bool votes(const struct cluster_state *state, const struct assessment *assessment,
                  const struct server_status *status)
{
	if (assessment->quorum.known)
		return status->voter || status->reserve;
	return str_equal(state->set.managed_by, MANIFEST_MANAGED_BY) && status->server->pod.ready;
}

/* Moves the reason from why to waiting, which takes ownership of it. */
static void take_reason(struct deploy_waiting *waiting, struct not_ready *why)
{
	waiting->reason = TAKE(why->reason);
	waiting->broken = why->broken;
	waiting->needs_events = why->needs_events;
}

static void add_waiting(const struct server_status *status, bool voter, bool old, struct deploy_progress *progress)
{
	struct deploy_waiting *waiting = ARRAY_PUSH(progress->waiting, progress->waiting_count);
	struct not_ready why = NOT_READY_INIT;

	*waiting = (struct deploy_waiting){ .server = xstrdup(status->server->name), .old = old };
	not_ready_explain(status->server, status->peer, voter, &why);
	take_reason(waiting, &why);
}

/* ------------------------------------------------------------------------------------------ judging */

static bool is_rolled_out(const struct kube_statefulset *set)
{
	if (set->observed_generation < set->generation || set->status_replicas != set->replicas ||
	    set->ready_replicas != set->replicas)
		return false;
	return !kube_statefulset_updates_all(set) || set->updated_replicas == set->replicas;
}

static void judge_stuck(struct deploy_progress *progress)
{
	ARRAY_FOR_EACH (waiting, progress->waiting, progress->waiting_count) {
		waiting->stuck = waiting->broken && !(waiting->old && progress->moving);
		progress->stuck |= waiting->stuck;
	}
}

/* Appends the reason with all servers that wait for it, for example "; consul-1 and consul-2: starting". */
static void add_reason(struct buf *out, const struct deploy_progress *progress, const char *reason)
{
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	ARRAY_FOR_EACH (waiting, progress->waiting, progress->waiting_count)
		if (str_equal(waiting->reason, reason))
			strv_add(&names, waiting->server);
	list = strv_join(&names, ", ", " and ");
	buf_addf(out, "; %s: %s", list, reason);
}

static char *make_summary(const struct deploy_progress *progress)
{
	_cleanup_strv_ struct strv reasons = STRV_INIT;
	struct buf out = BUF_TEXT;

	buf_addf(&out, "%" PRId64 "/%" PRId64 " servers are ready", progress->voters, progress->wanted);
	if (progress->updated < progress->wanted && progress->updates)
		buf_addf(&out, ", %" PRId64 "/%" PRId64 " are updated", progress->updated, progress->wanted);
	ARRAY_FOR_EACH (waiting, progress->waiting, progress->waiting_count)
		strv_add_once(&reasons, waiting->reason);
	ARRAY_FOR_EACH (reason, reasons.items, reasons.count)
		add_reason(&out, progress, *reason);
	return buf_detach(&out);
}

/* A volume that has just been expanded still counts as full, until the last error in its server's log is old enough. */
static int64_t time_to_settle(const struct findings *findings)
{
	ARRAY_FOR_EACH (finding, findings->items, findings->count)
		if (finding_is(finding, FINDING_VOLUME_FULL))
			return FULL_SAID_S * 1000 + SETTLE_MS;
	return SETTLE_MS;
}

void deploy_progress(const struct cluster_state *state, const struct assessment *assessment,
                     struct deploy_progress *ret_progress)
{
	bool has_leader = assessment->leader_name || !assessment->quorum.known, replacing = false;

	ret_progress->wanted = state->set.replicas;
	ARRAY_FOR_EACH (status, assessment->servers, assessment->server_count) {
		const struct kube_pod *pod = &status->server->pod;
		bool voter = status->server->has_pod && !pod->deleting && votes(state, assessment, status);
		bool newest = status->server->has_pod && kube_statefulset_is_newest(&state->set, pod);

		if (!cluster_state_wants_ordinal(state, status->server->ordinal))
			continue;
		ret_progress->updates |= status->server->has_pod && !newest;
		replacing |= newest || !status->server->has_pod || pod->deleting;
		if (voter && pod->ready) {
			ret_progress->voters++;
			ret_progress->updated += newest;
		} else {
			add_waiting(status, voter, status->server->has_pod && !newest, ret_progress);
		}
	}
	ret_progress->moving = ret_progress->updates && replacing;
	judge_stuck(ret_progress);
	ret_progress->done = ret_progress->voters == ret_progress->wanted &&
	                     ret_progress->updated == ret_progress->wanted && has_leader && is_rolled_out(&state->set);
	ret_progress->settle_ms = time_to_settle(&assessment->findings);
	ret_progress->summary = make_summary(ret_progress);
}

void deploy_progress_release(struct deploy_progress *progress)
{
	for (size_t i = 0; i < progress->waiting_count; i++) {
		free(progress->waiting[i].server);
		free(progress->waiting[i].reason);
	}
	free(progress->waiting);
	free(progress->summary);
	*progress = (struct deploy_progress)DEPLOY_PROGRESS_INIT;
}

/* ------------------------------------------------------------------------------------------- events */

static bool needs_events(const struct deploy_progress *progress)
{
	for (size_t i = 0; i < progress->waiting_count; i++)
		if (progress->waiting[i].needs_events)
			return true;
	return false;
}

int deploy_explain(struct kube_client *client, const struct cluster_state *state, struct deploy_progress *progress,
                   int64_t deadline_ms, struct err *err)
{
	_cleanup_json_ cJSON *events = NULL;

	if (!needs_events(progress))
		return 0;
	if (not_ready_read_events(client, state, deadline_ms, &events, err) < 0)
		return -1;
	ARRAY_FOR_EACH (waiting, progress->waiting, progress->waiting_count) {
		const struct server *server = cluster_state_server_by_name(state, waiting->server);
		struct not_ready why = { waiting->reason, waiting->broken, waiting->needs_events };

		if (server)
			waiting->has_event = not_ready_add_event(events, state, server, &why);
		take_reason(waiting, &why);
	}
	judge_stuck(progress);
	replace_string(&progress->summary, make_summary(progress));
	return 0;
}

/* ------------------------------------------------------------------------------------------- causes */

/* Returns whether the finding is about a waiting server whose reason shows no cause. */
static bool adds_to_a_reason(const struct deploy_progress *progress, const struct finding *finding)
{
	ARRAY_FOR_EACH (waiting, progress->waiting, progress->waiting_count) {
		const bool is_affected =
		    finding->servers.count == 0 || strv_contains(&finding->servers, waiting->server);

		if (is_affected && !waiting->broken && !waiting->has_event)
			return true;
	}
	return false;
}

void deploy_progress_causes(const struct deploy_progress *progress, const struct assessment *assessment,
                            struct strv *lines)
{
	ARRAY_FOR_EACH (finding, assessment->findings.items, assessment->findings.count) {
		_cleanup_free_ char *line = NULL;

		if (!finding_has_class(finding, CLASS_NOT_RUNNING | CLASS_KEEPS_APART) || finding->cause_id)
			continue;
		if (!finding->cause || finding->basis != CAUSE_SEEN || !adds_to_a_reason(progress, finding))
			continue;
		line = xasprintf("%s (%s). Cause: %s", finding->message, finding->kind->code, finding->cause);
		strv_take(lines, str_visible(line, 0));
	}
}
