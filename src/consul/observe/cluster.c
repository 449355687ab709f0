/* See include/consul/observe/cluster.h. */
#include "consul/observe/cluster.h"

#include "cluster_diagnostics.h"
#include "consul/agent/operation.h"
#include "consul/observe/data_dir.h"
#include "consul/observe/helm_release.h"
#include "consul/observe/join_failure.h"
#include "util/clock.h"
#include "util/mem.h"
#include "util/str.h"

/* For the causes of a problem, and for what the user waits for: without it a command only says less. */
#define BRIEF_MS ((int64_t)3 * 1000)
#define RENEW_MS ((int64_t)10 * 1000)

struct handle handle_make(struct kube_client *client, const char *namespace_name, const char *name,
                          const struct access *like)
{
	return (struct handle){
		.client = client,
		.namespace_name = namespace_name,
		.name = xstrdup_null(name),
		.access = { .via = access_via(like), .given = like ? like->given : NULL },
	};
}

void handle_release(struct handle *handle)
{
	handle_unlock(handle);
	access_release(&handle->access);
	free(handle->name);
	*handle = (struct handle){ 0 };
}

const char *handle_name(const struct handle *handle)
{
	return handle->name ? handle->name : OBSERVE_DEFAULT_NAME;
}

struct where handle_where(const struct handle *handle)
{
	return kube_client_where(handle->client, handle->namespace_name, handle->name);
}

int64_t handle_in_ms(const struct handle *handle, int64_t milliseconds)
{
	return clock_sooner(handle->deadline_ms > 0 ? handle->deadline_ms : CLOCK_NEVER, milliseconds);
}

int handle_sleep(const struct handle *handle, int64_t milliseconds, struct err *err)
{
	return kube_client_sleep(handle->client, milliseconds, handle_in_ms(handle, KUBE_LOGIN_MS), err);
}

/* ------------------------------------------------------------------------------------------- observing */

/* Findings need the owner's number, or the chart's version for a command. Most releases are spared the request. */
static bool needs_release(const struct snapshot *snapshot)
{
	return !snapshot->owner.has_replicas || snapshot->set.replicas < 3 || snapshot->set.partition > 0 ||
	       snapshot->set.ready_replicas < snapshot->set.replicas;
}

static int ask_owner(struct handle *handle, unsigned wants, struct snapshot *snapshot, struct err *err)
{
	bool for_findings = (wants & OBSERVE_OWNER) && snapshot->owner.kind != OWNER_NONE;

	if (((wants & OBSERVE_RELEASE) || (for_findings && needs_release(snapshot))) &&
	    helm_release_read(handle->client, snapshot, handle_in_ms(handle, BRIEF_MS), err) < 0)
		return -1;
	/* min_quorum fits a StatefulSet that has never changed. */
	for (size_t i = 0; for_findings && snapshot->set.generation > 1 && i < snapshot->server_count; i++)
		if (snapshot->servers[i].view.self.role == RAFT_LEADER)
			return tell_autopilot(handle->client, &snapshot->servers[i], &handle->access,
			                      handle_in_ms(handle, BRIEF_MS), &snapshot->autopilot, err);
	return 0;
}

static int find_causes(struct handle *handle, unsigned wants, struct snapshot *snapshot, struct err *err)
{
	if (ask_owner(handle, wants, snapshot, err) < 0)
		return -1;
	if ((wants & OBSERVE_LOGS) &&
	    remains_read_ends(handle->client, snapshot, handle_in_ms(handle, BRIEF_MS), err) < 0)
		return -1;
	if (!(wants & OBSERVE_APART))
		return 0;
	return apart_look(handle->client, &handle->access, snapshot, handle_in_ms(handle, BRIEF_MS), err);
}

void handle_observe_all(struct handle_observation *observations, size_t count, unsigned wants, int64_t patience_ms)
{
	_cleanup_free_ struct observed *clusters = xcalloc(count + 1, sizeof(*clusters));
	int64_t begun_ms = clock_monotonic_ms();

	for (size_t i = 0; i < count; i++) {
		struct handle *handle = observations[i].handle;

		clusters[i].snapshot = observations[i].snapshot;
		clusters[i].options = (struct observe_options){ .namespace_name = handle->namespace_name,
			                                        .name = handle->name,
			                                        .wants = wants,
			                                        .access = &handle->access,
			                                        .deadline_ms = handle_in_ms(handle, patience_ms) };
	}
	if (count > 0)
		observe_all(observations[0].handle->client, clusters, count);
	for (size_t i = 0; i < count; i++) {
		struct handle *handle = observations[i].handle;

		if (err_move(&observations[i].err, &clusters[i].err) == 0 &&
		    handle_read_signals(handle, wants, begun_ms, patience_ms, observations[i].snapshot,
		                        &observations[i].err) == 0 &&
		    find_causes(handle, wants, observations[i].snapshot, &observations[i].err) == 0 && !handle->name)
			handle->name = xstrdup(observations[i].snapshot->set.name);
	}
}

int handle_observe(struct handle *handle, unsigned wants, int64_t patience_ms, struct snapshot *ret_snapshot,
                   struct err *err)
{
	struct handle_observation observation = { .handle = handle, .snapshot = ret_snapshot };

	handle_observe_all(&observation, 1, wants, patience_ms);
	return err_move(err, &observation.err);
}

/* --------------------------------------------------------------------------------------------- locking */

char *handle_lease_name(const struct handle *handle)
{
	return xasprintf("%s-kubectl-consul", handle_name(handle));
}

static struct kube_lease *lease_new(const struct handle *handle, const char *holder)
{
	_cleanup_free_ char *name = handle_lease_name(handle);
	const struct kube_lease_options options = { .namespace_name = handle->namespace_name,
		                                    .name = name,
		                                    .holder = holder };

	return kube_lease_new(handle->client, &options);
}

int handle_lock(struct handle *handle, const char *holder, int64_t deadline_ms, kube_lease_waiting *waiting,
                void *context, struct err *err)
{
	/* The credentials may have expired while the user read the plan. */
	if (handle_sleep(handle, 0, err) < 0)
		return -1;
	if (handle->lease)
		return handle_check_lock(handle, err);
	handle->lease = lease_new(handle, holder);
	return kube_lease_take(handle->lease, deadline_ms, waiting, context, err);
}

int handle_check_lock(const struct handle *handle, struct err *err)
{
	return handle->lease ? kube_lease_keep(handle->lease, handle_in_ms(handle, RENEW_MS), err) : 0;
}

void handle_unlock(struct handle *handle)
{
	struct loop *loop;
	int interrupt_fd;

	if (!handle->lease)
		return;
	loop = kube_client_loop(handle->client);
	interrupt_fd = loop_set_interrupt(loop, -1);
	kube_lease_release(handle->lease, clock_monotonic_ms() + BRIEF_MS);
	kube_lease_free(TAKE(handle->lease));
	loop_set_interrupt(loop, interrupt_fd);
}

int handle_holder(const struct handle *handle, char **ret_holder, struct err *err)
{
	struct kube_lease *lease = lease_new(handle, "");
	_cleanup_err_ struct err problem = ERR_INIT;

	if (kube_lease_peek(lease, handle_in_ms(handle, BRIEF_MS), ret_holder, &problem) < 0)
		*ret_holder = NULL;
	kube_lease_free(lease);
	return problem.kind == ERR_INTERRUPTED ? err_move(err, &problem) : 0;
}
