#include "consul/observe/cluster.h"

#include "inventory/ca_copies.h"
#include "consul/agent/operation.h"
#include "consul/observe/catalog/applications.h"
#include "consul/observe/catalog/catalog.h"
#include "consul/observe/inventory/client_access.h"
#include "consul/observe/diagnostics/data_dir.h"
#include "consul/observe/diagnostics/diagnostics.h"
#include "consul/observe/inventory/helm_release.h"
#include "consul/observe/inventory/inventory.h"
#include "consul/observe/diagnostics/investigation.h"
#include "consul/observe/diagnostics/join_failure.h"
#include "consul/observe/inventory/token_holders.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"

/*
 * This short timeout applies to optional requests that keep the user waiting, such as the search for a problem's cause.
 * If such a request times out, the command only reports fewer details.
 */
#define BRIEF_MS ((int64_t)3 * 1000)
/*
 * This timeout applies to requests whose results can change the health verdict. It is long because an exec takes
 * several seconds on a busy node.
 */
#define DIAGNOSTICS_MS ((int64_t)12 * 1000)
/*
 * This timeout applies to the investigation of a problem. It leaves room for a DNS lookup that gets no response, which
 * takes 4 seconds.
 */
#define INVESTIGATION_MS ((int64_t)9 * 1000)
/*
 * This timeout applies when a server has reached its connection limit and is queried through exec. It is long because
 * the query runs the consul command three times in an overloaded container.
 */
#define CONNECTION_LIMIT_MS ((int64_t)40 * 1000)
/*
 * This timeout applies to finding the Secrets and pods that hold a CA or a token. It is long because the API server
 * reads all Secrets and pods in the Kubernetes cluster to select the matching ones.
 */
#define HOLDERS_MS ((int64_t)120 * 1000)
/* Two times that differ by less than this are treated as the same deadline. */
#define SLACK_MS ((int64_t)50)

struct consul_cluster cluster_make(struct kube_client *client, const char *namespace_name, const char *name,
                                   const struct access *like)
{
	return (struct consul_cluster){
		.client = client,
		.namespace_name = namespace_name,
		.name = xstrdup_null(name),
		.access = { .via = access_via(like), .given = like ? like->given : NULL },
	};
}

void cluster_release(struct consul_cluster *cluster)
{
	cluster_unlock(cluster);
	access_release(&cluster->access);
	json_free_secret(cluster->registrations);
	journal_run_release(&cluster->journal.run);
	lineage_release(&cluster->journal.lineage);
	free(cluster->name);
	*cluster = (struct consul_cluster){ 0 };
}

const char *cluster_name(const struct consul_cluster *cluster)
{
	return cluster->name ? cluster->name : OBSERVE_DEFAULT_NAME;
}

struct command_target cluster_target(const struct consul_cluster *cluster)
{
	return kube_client_target(cluster->client, cluster->namespace_name, cluster->name);
}

int64_t cluster_deadline(const struct consul_cluster *cluster, int64_t milliseconds)
{
	return clock_sooner(cluster->deadline_ms > 0 ? cluster->deadline_ms : CLOCK_NEVER, milliseconds);
}

int cluster_sleep(const struct consul_cluster *cluster, int64_t milliseconds, struct err *err)
{
	return kube_client_sleep(cluster->client, milliseconds, cluster_deadline(cluster, KUBE_LOGIN_MS), err);
}

/* ------------------------------------------------------------------------------------------- observing */

static int read_diagnostics(struct consul_cluster *cluster, unsigned wants, struct cluster_state *state,
                            struct err *err)
{
	static const struct {
		unsigned wants; /* The OBSERVE_ flags that enable this reader, or 0 if it always runs. */
		int64_t grace_ms;
		int (*read)(struct kube_client *client, const struct access *access, struct cluster_state *state,
		            int64_t deadline_ms, struct err *err);
	} readers[] = {
		{ 0, CONNECTION_LIMIT_MS, diagnostics_ask_connection_limit },
		{ OBSERVE_STATUS, DIAGNOSTICS_MS, diagnostics_ask_status },
		{ OBSERVE_COMMITS, DIAGNOSTICS_MS, diagnostics_watch_commits },
		{ OBSERVE_STORES, DIAGNOSTICS_MS, diagnostics_watch_stores },
		{ OBSERVE_DIAGNOSTICS, DIAGNOSTICS_MS, diagnostics_ask_federation },
		{ OBSERVE_PROXIES, APPLICATIONS_MS, applications_read_proxies },
	};

	for (size_t i = 0; i < ARRAY_SIZE(readers); i++)
		if ((wants & readers[i].wants) == readers[i].wants &&
		    readers[i].read(cluster->client, &cluster->access, state,
		                    cluster_deadline(cluster, readers[i].grace_ms), err) < 0)
			return -1;
	return 0;
}

/*
 * Returns whether the cluster's deadline ended the queries before the servers had their normal time to respond. In that
 * case, a missing response proves nothing about a server.
 */
static bool was_cut_short(const struct consul_cluster *cluster, int64_t begun_ms, int64_t grace_ms,
                          const struct cluster_state *state)
{
	int64_t had_ms = cluster->deadline_ms - begun_ms + SLACK_MS;
	size_t answered = 0, late = 0;

	if (cluster->deadline_ms <= 0 || clock_monotonic_ms() + SLACK_MS < cluster->deadline_ms)
		return false;
	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		answered += agent_view_answered(&server->view);
		late += diagnostics_can_read(server) && server->view.self_err.kind == ERR_TIMEOUT;
	}
	if (late == 0)
		return state->diagnostics.stall.is_undecided;
	return had_ms < grace_ms || (answered == 0 && had_ms < CLUSTER_OBSERVE_MS);
}

static int read_usage(struct consul_cluster *cluster, struct cluster_state *state, struct err *err)
{
	if (state->diagnostics.is_deep)
		return 0;
	state->diagnostics.is_deep = true;
	return diagnostics_read_usage(cluster->client, &cluster->access, state,
	                              cluster_deadline(cluster, DIAGNOSTICS_MS), err);
}

/*
 * Returns the deadline for finding the Secrets and pods that contain a CA or a token. The deadline is earlier for
 * `health --deep`, which needs time for its other queries.
 */
static int64_t holders_deadline(const struct consul_cluster *cluster, unsigned wants)
{
	return cluster_deadline(cluster, wants & OBSERVE_DEEP ? DIAGNOSTICS_MS : HOLDERS_MS);
}

/* Adds the diagnostics that `wants` selects. The observation started at begun_ms, and its timeout was grace_ms. */
static int add_diagnostics(struct consul_cluster *cluster, unsigned wants, int64_t begun_ms, int64_t grace_ms,
                           struct cluster_state *state, struct err *err)
{
	if (read_diagnostics(cluster, wants, state, err) < 0)
		return -1;
	if (was_cut_short(cluster, begun_ms, grace_ms, state)) {
		err_set(err, ERR_TIMEOUT, "timed out before the servers responded, so their state is unknown");
		return err_hint(err, "use a longer --timeout");
	}
	if ((wants & OBSERVE_HOLDERS) &&
	    (inventory_read_holders(cluster->client, state, wants & OBSERVE_PLAIN_CLIENTS,
	                            holders_deadline(cluster, wants), err) < 0 ||
	     ca_copies_read(cluster->client, state, holders_deadline(cluster, wants), err) < 0))
		return -1;
	if (!(wants & OBSERVE_DEEP))
		return 0;
	if ((wants & OBSERVE_CLIENTS) && cluster->access.via != VIA_EXEC &&
	    client_access_ask_dns(cluster->client, state, cluster_deadline(cluster, BRIEF_MS), err) < 0)
		return -1;
	if ((wants & OBSERVE_HOLDERS) && token_holders_read(cluster->client, &cluster->access, state,
	                                                    cluster_deadline(cluster, DIAGNOSTICS_MS), err) < 0)
		return -1;
	if (read_usage(cluster, state, err) < 0)
		return -1;
	if (!(wants & OBSERVE_CLIENTS))
		return 0;
	return catalog_count_instances(cluster->client, &cluster->access, state,
	                               cluster_deadline(cluster, DIAGNOSTICS_MS), err);
}

int cluster_read_workload(const struct consul_cluster *cluster, const struct cluster_state *state, int64_t deadline_ms,
                          cJSON **ret_json, struct err *err)
{
	_cleanup_free_ char *path = observe_workload_path(state->set.workload, state->namespace_name, state->set.name);

	return kube_client_get(cluster->client, path, deadline_ms, ret_json, err);
}

int cluster_investigate(struct consul_cluster *cluster, struct cluster_state *state, struct err *err)
{
	if (investigate(cluster->client, &cluster->access, state, cluster_deadline(cluster, INVESTIGATION_MS), err) < 0)
		return -1;
	return read_usage(cluster, state, err);
}

int cluster_investigate_clients(struct consul_cluster *cluster, const struct client_questions *questions,
                                struct cluster_state *state, struct err *err)
{
	if (questions->workloads &&
	    inventory_investigate(cluster->client, state, cluster_deadline(cluster, INVESTIGATION_MS), err) < 0)
		return -1;
	if (inventory_search(cluster->client, &questions->addresses, state, cluster_deadline(cluster, BRIEF_MS), err) <
	    0)
		return -1;
	if (connection_tests_run_machines(cluster->client, &cluster->access, &questions->machines, state,
	                                  cluster_deadline(cluster, INVESTIGATION_MS), err) < 0)
		return -1;
	if (questions->checks && client_access_ask_checks(cluster->client, &cluster->access, state,
	                                                  cluster_deadline(cluster, BRIEF_MS), err) < 0)
		return -1;
	if (!questions->instances || state->diagnostics.instances.known ||
	    err_is_set(&state->diagnostics.instances.err))
		return 0;
	return catalog_count_instances(cluster->client, &cluster->access, state,
	                               cluster_deadline(cluster, DIAGNOSTICS_MS), err);
}

/*
 * Returns whether the Helm release must be read for the health findings. A finding can need the release's number of
 * replicas, or its chart version for a printed command. Most clusters need neither, so the request is usually skipped.
 */
static bool needs_release(const struct cluster_state *state)
{
	return !state->owner.has_replicas || state->set.replicas < 3 || state->set.partition > 0 ||
	       state->set.ready_replicas < state->set.replicas;
}

static int ask_owner(struct consul_cluster *cluster, unsigned wants, struct cluster_state *state, struct err *err)
{
	const struct server *leader = cluster_state_claimed_leader(state);
	bool for_findings = (wants & OBSERVE_OWNER) && state->owner.kind != OWNER_NONE;

	if (((wants & OBSERVE_RELEASE) || (for_findings && needs_release(state))) &&
	    helm_release_read(cluster->client, state, cluster_deadline(cluster, BRIEF_MS), err) < 0)
		return -1;
	/*
	 * min_quorum is read to check whether it matches the number of replicas. This is skipped if the StatefulSet's
	 * spec has never changed (generation 1), because the servers were then never scaled.
	 */
	if (for_findings && state->set.generation > 1 && leader)
		return autopilot_read(cluster->client, leader, &cluster->access, cluster_deadline(cluster, BRIEF_MS),
		                      &state->autopilot, err);
	return 0;
}

static int find_causes(struct consul_cluster *cluster, unsigned wants, struct cluster_state *state, struct err *err)
{
	if (ask_owner(cluster, wants, state, err) < 0)
		return -1;
	if ((wants & OBSERVE_LOGS) &&
	    data_dir_read_exits(cluster->client, state, cluster_deadline(cluster, BRIEF_MS), err) < 0)
		return -1;
	if (!(wants & OBSERVE_JOIN_FAILURE))
		return 0;
	return join_failure_find(cluster->client, &cluster->access, state, cluster_deadline(cluster, BRIEF_MS), err);
}

static void follow_lineage(struct consul_cluster *cluster, unsigned wants, struct cluster_state *state)
{
	if (cluster->journal.is_open) {
		cluster->journal.has_observed |= lineage_follow(&cluster->journal.lineage, state);
		lineage_copy(&state->lineage, &cluster->journal.lineage);
		if (cluster->lease && (wants & OBSERVE_JOURNAL))
			journal_read_runs(kube_lease_object(cluster->lease), &state->runs);
	} else if (wants & OBSERVE_JOURNAL) {
		lineage_follow(&state->lineage, state);
	}
}

/*
 * A run with an open journal already has the lineage. If that lineage is empty, the time of the last backup is evidence
 * that must be judged before the run records the current data.
 */
static unsigned wants_with_journal(const struct consul_cluster *cluster, unsigned wants)
{
	if (!cluster->journal.is_open)
		return wants;
	if (cluster->journal.lineage.at == 0)
		wants |= OBSERVE_SCHEDULE;
	return wants & ~(unsigned)OBSERVE_JOURNAL;
}

void cluster_observe_all(struct cluster_observation *observations, size_t count, unsigned wants, int64_t timeout_ms)
{
	_cleanup_free_ struct observed *clusters = xcalloc(count + 1, sizeof(*clusters));
	int64_t begun_ms = clock_monotonic_ms();

	for (size_t i = 0; i < count; i++) {
		struct consul_cluster *cluster = observations[i].cluster;

		clusters[i].state = observations[i].state;
		clusters[i].options = (struct observe_options){ .namespace_name = cluster->namespace_name,
			                                        .name = cluster->name,
			                                        .wants = wants_with_journal(cluster, wants),
			                                        .access = &cluster->access,
			                                        .deadline_ms = cluster_deadline(cluster, timeout_ms) };
	}
	if (count > 0)
		observe_all(observations[0].cluster->client, clusters, count);
	for (size_t i = 0; i < count; i++) {
		struct consul_cluster *cluster = observations[i].cluster;

		if (err_move(&observations[i].err, &clusters[i].err) < 0 ||
		    add_diagnostics(cluster, wants, begun_ms, timeout_ms, observations[i].state, &observations[i].err) <
		        0 ||
		    find_causes(cluster, wants, observations[i].state, &observations[i].err) < 0)
			continue;
		follow_lineage(cluster, wants, observations[i].state);
		unfinished_observe_tokens(observations[i].state);
		if (!cluster->name)
			cluster->name = xstrdup(observations[i].state->set.name);
	}
}

int cluster_observe(struct consul_cluster *cluster, unsigned wants, int64_t timeout_ms, struct cluster_state *ret_state,
                    struct err *err)
{
	struct cluster_observation observation = { .cluster = cluster, .state = ret_state };

	cluster_observe_all(&observation, 1, wants, timeout_ms);
	return err_move(err, &observation.err);
}
