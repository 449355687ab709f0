#include "consul/observe/cluster.h"

#include "consul/model/labels.h"
#include "consul/model/stored_format.h"
#include "inventory/ca_copies.h"
#include "consul/agent/operation.h"
#include "consul/model/damage.h"
#include "consul/observe/catalog/applications.h"
#include "consul/observe/catalog/catalog.h"
#include "consul/observe/inventory/client_access.h"
#include "consul/observe/diagnostics/damage.h"
#include "consul/observe/diagnostics/data_dir.h"
#include "consul/observe/diagnostics/diagnostics.h"
#include "consul/observe/inventory/helm_release.h"
#include "consul/observe/inventory/inventory.h"
#include "consul/observe/diagnostics/investigation.h"
#include "consul/observe/diagnostics/join_failure.h"
#include "consul/observe/inventory/token_holders.h"
#include "kube/rest/batch.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"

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

struct consul_cluster cluster_make_like(const struct consul_cluster *like, const char *namespace_name, const char *name)
{
	struct consul_cluster cluster = cluster_make(like->client, namespace_name, name, &like->access);

	cluster.deadline_ms = like->deadline_ms;
	cluster.is_polling = like->is_polling;
	cluster.judges_clients = like->judges_clients;
	return cluster;
}

void cluster_release(struct consul_cluster *cluster)
{
	cluster_unlock(cluster);
	store_free(cluster->store);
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
	struct command_target target = kube_client_target(cluster->client, cluster->namespace_name, cluster->name);

	target.needs_name = cluster->workload != KUBE_STATEFULSET;
	return target;
}

static int64_t end_of(const struct consul_cluster *cluster)
{
	return cluster->deadline_ms > 0 ? cluster->deadline_ms : CLOCK_NEVER;
}

static bool needs_current_data(const struct consul_cluster *cluster)
{
	return cluster->lease || cluster->is_polling;
}

int64_t cluster_deadline(const struct consul_cluster *cluster, enum request_class request)
{
	if (request == REQUEST_VERDICT && needs_current_data(cluster))
		request = REQUEST_LEASED;
	return kube_deadline(cluster->client, request, end_of(cluster));
}

int64_t cluster_wait_end(const struct consul_cluster *cluster, int64_t milliseconds)
{
	return clock_sooner(end_of(cluster), milliseconds);
}

int64_t cluster_timeout_ms(const struct consul_cluster *cluster, int64_t default_ms)
{
	const int64_t given_ms = kube_client_timeout_ms(cluster->client);

	return given_ms > 0 ? given_ms : default_ms;
}

int64_t cluster_timeout_end(const struct consul_cluster *cluster, int64_t default_ms)
{
	return clock_monotonic_ms() + cluster_timeout_ms(cluster, default_ms);
}

int cluster_sleep(const struct consul_cluster *cluster, int64_t milliseconds, struct err *err)
{
	return kube_client_sleep(cluster->client, milliseconds, cluster_wait_end(cluster, KUBE_LOGIN_MS), err);
}

/* ------------------------------------------------------------------------------------------- observing */

struct store *cluster_store(struct consul_cluster *cluster, int64_t deadline_ms)
{
	if (!cluster->store)
		cluster->store = store_new(cluster->client, deadline_ms);
	store_set_deadline(cluster->store, deadline_ms);
	store_allow_retries(cluster->store);
	return cluster->store;
}

static int read_diagnostics(struct consul_cluster *cluster, unsigned wants, struct cluster_state *state,
                            struct err *err)
{
	static const struct {
		unsigned wants; /* The OBSERVE_ flags that enable this reader, or 0 if it always runs. */
		enum request_class request;
		int (*read)(struct kube_client *client, const struct access *access, struct cluster_state *state,
		            int64_t deadline_ms, struct err *err);
	} readers[] = {
		/* This reader runs the consul command three times in an overloaded container. */
		{ 0, REQUEST_REQUIRED, diagnostics_ask_connection_limit },
		{ OBSERVE_STATUS, REQUEST_VERDICT, diagnostics_ask_status },
		{ OBSERVE_COMMITS, REQUEST_VERDICT, diagnostics_watch_commits },
		{ OBSERVE_STORES, REQUEST_VERDICT, diagnostics_watch_stores },
		{ OBSERVE_DIAGNOSTICS, REQUEST_VERDICT, diagnostics_ask_replication },
		{ OBSERVE_PROXIES, REQUEST_VERDICT, applications_read_proxies },
	};

	for (size_t i = 0; i < ARRAY_SIZE(readers); i++)
		if ((wants & readers[i].wants) == readers[i].wants &&
		    readers[i].read(cluster->client, &cluster->access, state,
		                    cluster_deadline(cluster, readers[i].request), err) < 0)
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
	                              cluster_deadline(cluster, REQUEST_VERDICT), err);
}

static int64_t extended_timeout(const struct consul_cluster *cluster, int64_t timeout_ms)
{
	const int64_t allowed_ms = needs_current_data(cluster) ? 0 : kube_client_timeout_ms(cluster->client);

	return allowed_ms > timeout_ms ? allowed_ms : timeout_ms;
}

static int64_t clients_deadline(const struct consul_cluster *cluster)
{
	return cluster_deadline(cluster, cluster->judges_clients ? REQUEST_VERDICT : REQUEST_OPTIONAL);
}

/*
 * Returns the deadline for finding the Secrets and pods that contain a CA or a token. The deadline is earlier for
 * `health --deep`, which needs time for its other queries.
 */
static int64_t holders_deadline(const struct consul_cluster *cluster, unsigned wants)
{
	if (wants & OBSERVE_DEEP)
		return cluster_deadline(cluster, REQUEST_VERDICT);
	return cluster_wait_end(cluster, extended_timeout(cluster, HOLDERS_MS));
}

/* `health --deep` skips the whole logs if they cannot report damage. */
static bool wants_damage(unsigned wants, const struct cluster_state *state)
{
	if (wants & OBSERVE_DAMAGE)
		return true;
	return (wants & OBSERVE_DEEP) && (wants & OBSERVE_CLIENTS) && damage_can_be_reported(state);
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
	if (wants_damage(wants, state) && damage_read(cluster, state, err) < 0)
		return -1;
	if ((wants & OBSERVE_HOLDERS) &&
	    (inventory_read_holders(cluster->client, state, wants & OBSERVE_PLAIN_CLIENTS,
	                            holders_deadline(cluster, wants), err) < 0 ||
	     ca_copies_read(cluster_store(cluster, holders_deadline(cluster, wants)), state, err) < 0))
		return -1;
	if (!(wants & OBSERVE_DEEP))
		return 0;
	if ((wants & OBSERVE_CLIENTS) && cluster->access.via != VIA_EXEC &&
	    client_access_ask_dns(cluster->client, state, clients_deadline(cluster), err) < 0)
		return -1;
	if ((wants & OBSERVE_HOLDERS) && token_holders_read(cluster->client, &cluster->access, state,
	                                                    cluster_deadline(cluster, REQUEST_VERDICT), err) < 0)
		return -1;
	if (read_usage(cluster, state, err) < 0)
		return -1;
	if (!(wants & OBSERVE_CLIENTS))
		return 0;
	if ((wants & OBSERVE_HOLDERS) &&
	    token_holders_read_anonymous(cluster->client, &cluster->access, state,
	                                 cluster_deadline(cluster, REQUEST_VERDICT), err) < 0)
		return -1;
	return catalog_count_instances(cluster->client, &cluster->access, state,
	                               cluster_deadline(cluster, REQUEST_VERDICT), err);
}

int cluster_read_workload(const struct consul_cluster *cluster, const struct cluster_state *state, int64_t deadline_ms,
                          cJSON **ret_json, struct err *err)
{
	_cleanup_free_ char *path = observe_workload_path(state->set.workload, state->namespace_name, state->set.name);

	return kube_client_get(cluster->client, path, deadline_ms, ret_json, err);
}

int cluster_check_format(const struct consul_cluster *cluster, struct err *err)
{
	_cleanup_batch_ struct kube_batch batch =
	    KUBE_BATCH(cluster->client, cluster_deadline(cluster, REQUEST_VERDICT));
	const char *name = cluster_name(cluster);
	_cleanup_free_ char *record_name = xasprintf("%s" RECORD_SUFFIX, name);
	struct kube_call *set, *record;

	if (!cluster->will_change)
		return 0;
	set = kube_batch_get(&batch, kube_object_path(KUBE_STATEFULSETS, cluster->namespace_name, name));
	record = kube_batch_get(&batch, kube_object_path(KUBE_CONFIGMAPS, cluster->namespace_name, record_name));
	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	if (set->err.kind != ERR_NOT_FOUND && err_move(err, &set->err) < 0)
		return err_wrap(err, "cannot read statefulset.apps/%s", name);
	if (record->err.kind != ERR_NOT_FOUND && record->err.kind != ERR_FORBIDDEN && err_move(err, &record->err) < 0)
		return err_wrap(err, "cannot read configmap/%s", record_name);
	return stored_format_check_objects(set->json, record->json, cluster_target(cluster), err);
}

int cluster_investigate(struct consul_cluster *cluster, struct cluster_state *state, struct err *err)
{
	struct store *store = cluster_store(cluster, cluster_deadline(cluster, REQUEST_VERDICT));

	if (investigate(store, &cluster->access, state, err) < 0)
		return -1;
	return read_usage(cluster, state, err);
}

int cluster_investigate_clients(struct consul_cluster *cluster, const struct client_questions *questions,
                                struct cluster_state *state, struct err *err)
{
	struct store *store = cluster_store(cluster, cluster_deadline(cluster, REQUEST_VERDICT));

	if (questions->workloads && inventory_investigate(store, state, err) < 0)
		return -1;
	store_set_deadline(store, clients_deadline(cluster));
	if (inventory_search(store, &questions->addresses, state, err) < 0)
		return -1;
	if (connection_tests_run_machines(cluster->client, &cluster->access, &questions->machines, state,
	                                  cluster_deadline(cluster, REQUEST_VERDICT), err) < 0)
		return -1;
	if (questions->checks &&
	    client_access_ask_checks(cluster->client, &cluster->access, state, clients_deadline(cluster), err) < 0)
		return -1;
	if ((!questions->instances && state->diagnostics.clients.unhealthy_count == 0) ||
	    state->diagnostics.instances.known || err_is_set(&state->diagnostics.instances.err))
		return 0;
	return catalog_count_instances(cluster->client, &cluster->access, state,
	                               cluster_deadline(cluster, REQUEST_VERDICT), err);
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
	    helm_release_read(cluster->client, state, cluster_deadline(cluster, REQUEST_OPTIONAL), err) < 0)
		return -1;
	/*
	 * min_quorum is read to check whether it matches the number of replicas. This is skipped if the StatefulSet's
	 * spec has never changed (generation 1), because the servers were then never scaled.
	 */
	if (for_findings && state->set.generation > 1 && leader)
		return autopilot_read(cluster->client, leader, &cluster->access,
		                      cluster_deadline(cluster, REQUEST_OPTIONAL), &state->autopilot, err);
	return 0;
}

static int find_causes(struct consul_cluster *cluster, unsigned wants, struct cluster_state *state, struct err *err)
{
	if (ask_owner(cluster, wants, state, err) < 0)
		return -1;
	if ((wants & OBSERVE_LOGS) &&
	    data_dir_read_exits(cluster->client, state, cluster_deadline(cluster, REQUEST_OPTIONAL), err) < 0)
		return -1;
	if (!(wants & OBSERVE_JOIN_FAILURE))
		return 0;
	return join_failure_find(cluster->client, &cluster->access, state, cluster_deadline(cluster, REQUEST_OPTIONAL),
	                         err);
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

/* Adds what needs the responses of the servers, or the handle. */
static int complete(struct consul_cluster *cluster, unsigned wants, int64_t begun_ms, int64_t timeout_ms,
                    struct cluster_state *state, struct err *err)
{
	if (cluster->will_change && cluster_state_check_format(state, err) < 0)
		return -1;
	if (add_diagnostics(cluster, wants, begun_ms, timeout_ms, state, err) < 0)
		return -1;
	if (find_causes(cluster, wants, state, err) < 0)
		return -1;
	follow_lineage(cluster, wants, state);
	unfinished_observe_tokens(state);
	unfinished_observe_restore(state);
	cluster->workload = state->set.workload;
	if (!cluster->name)
		cluster->name = xstrdup(state->set.name);
	return 0;
}

void cluster_observe_all(struct cluster_observation *observations, size_t count, unsigned wants, int64_t timeout_ms)
{
	_cleanup_free_ struct observed *clusters = xcalloc(count + 1, sizeof(*clusters));
	int64_t begun_ms = clock_monotonic_ms();

	for (size_t i = 0; i < count; i++) {
		struct consul_cluster *cluster = observations[i].cluster;
		const int64_t allowed_ms = extended_timeout(cluster, timeout_ms);

		store_free(TAKE(cluster->store));
		clusters[i].state = observations[i].state;
		clusters[i].options = (struct observe_options){ .namespace_name = cluster->namespace_name,
			                                        .name = cluster->name,
			                                        .wants = wants_with_journal(cluster, wants),
			                                        .access = &cluster->access,
			                                        .answer_ms = timeout_ms,
			                                        .judges_clients = cluster->judges_clients,
			                                        .deadline_ms = cluster_wait_end(cluster, allowed_ms) };
	}
	if (count > 0)
		observe_all(observations[0].cluster->client, clusters, count);
	for (size_t i = 0; i < count; i++) {
		struct consul_cluster *cluster = observations[i].cluster;

		cluster->store = clusters[i].store;
		if (err_move(&observations[i].err, &clusters[i].err) == 0)
			(void)complete(cluster, wants, begun_ms, timeout_ms, observations[i].state,
			               &observations[i].err);
		/* Other commands do not investigate the state, and need not keep its objects and Secrets in memory. */
		if ((wants & OBSERVE_FOR_HEALTH) != OBSERVE_FOR_HEALTH)
			store_free(TAKE(cluster->store));
	}
}

int cluster_observe(struct consul_cluster *cluster, unsigned wants, int64_t timeout_ms, struct cluster_state *ret_state,
                    struct err *err)
{
	struct cluster_observation observation = { .cluster = cluster, .state = ret_state };

	cluster_observe_all(&observation, 1, wants, timeout_ms);
	return err_move(err, &observation.err);
}
