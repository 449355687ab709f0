/*
 * The questions to the servers start as soon as the StatefulSet and its pods are known; claims and budgets arrive
 * meanwhile.
 */
#include "consul/observe/observe.h"

#include <inttypes.h>
#include <string.h>

#include "agents.h"
#include "claims.h"
#include "consul/agent/operation.h"
#include "consul/agent/query.h"
#include "consul/discovery/namespace.h"
#include "consul/discovery/sibling_workloads.h"
#include "consul/model/bootstrap_expect.h"
#include "consul/model/labels.h"
#include "consul/observe/pod_references.h"
#include "cronjob.h"
#include "kube/stream/tunnel.h"
#include "kube/stream/websocket.h"
#include "logs_and_certs.h"
#include "pdb.h"
#include "pv_node.h"
#include "query_targets.h"
#include "util/buf.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

/* Connections opened before it is known how many servers there are: most clusters have three, few more than seven. */
#define WARM_CONNECTIONS 3
#define FAR_CONNECTIONS  7

/* All pods of the namespace are listed together with the StatefulSet, unless there are more than this: kubectl's page.
 */
#define PODS_AT_ONCE 500

/* Of several clusters: what is read after the servers were asked. */
#define REST_MS ((int64_t)1000)

/* The CronJobs for snapshots, of all clusters in the namespace. */
#define SCHEDULES "cronjobs?labelSelector=app.kubernetes.io/component=snapshot"

enum { CALL_SET, CALL_PODS, CALL_CLAIMS, CALL_BUDGETS, CALL_BUDGETS_BETA, CALL_CONFIG, CALL_SCHEDULES, CALLS };

struct observe_run {
	struct kube_client *client;
	const struct observe_options *options;
	const char *name;
	enum kube_workload workload; /* of that name */
	char *paths[CALLS];
	struct kube_call calls[CALLS];
	bool done[CALLS];
	struct config_maps maps;
	struct pod_references needs;
	struct workload other;          /* of find_set */
	struct logs_and_certs *reading; /* with OBSERVE_DIAGNOSTICS */
	struct cluster_state *state;
	struct err *err; /* set: the cluster cannot be observed */
};

static void on_call_done(void *context, struct kube_call *call);

static void start_call(struct observe_run *run, int which, char *path)
{
	run->done[which] = false;
	run->paths[which] = path;
	run->calls[which] = (struct kube_call){ .method = KUBE_GET, .path = path };
	kube_client_start(run->client, &run->calls[which], run->options->deadline_ms, on_call_done, run);
}

static void start_budgets(struct observe_run *run, int which, const char *api)
{
	start_call(run, which, kube_path(api, run->options->namespace_name, "poddisruptionbudgets", NULL));
}

static void on_call_done(void *context, struct kube_call *call)
{
	struct observe_run *run = context;

	run->done[call - run->calls] = true;
	if (call == &run->calls[CALL_BUDGETS] && call->err.kind == ERR_NOT_FOUND) /* before Kubernetes 1.21 */
		start_budgets(run, CALL_BUDGETS_BETA, "/apis/policy/v1beta1");
}

static void release_call(struct observe_run *run, int which)
{
	kube_client_cancel(run->client, &run->calls[which]);
	kube_call_release(&run->calls[which]);
	replace_string(&run->paths[which], NULL);
}

static bool set_and_pods_done(void *context)
{
	const struct observe_run *run = context;

	return run->done[CALL_SET] && run->done[CALL_PODS];
}

static bool all_done(void *context)
{
	const struct observe_run *run = context;

	for (int i = 0; i < CALLS; i++)
		if (!run->done[i])
			return false;
	return true;
}

static int wait_for(struct observe_run *run, bool (*is_done)(void *context), struct err *err)
{
	/* Each call ends at the deadline by itself, with an error that names it. */
	return loop_run(kube_client_loop(run->client), is_done, run, CLOCK_NEVER, err);
}

static void start_set(struct observe_run *run)
{
	_cleanup_free_ char *resource = xasprintf("%ss", kube_workload_word(run->workload));

	start_call(run, CALL_SET, kube_path("/apis/apps/v1", run->options->namespace_name, resource, run->name));
}

/* The ConfigMap of a cluster that deploy made. Whether this is one is known only with the StatefulSet. */
static void start_config(struct observe_run *run)
{
	_cleanup_free_ char *name = xasprintf("%s-server", run->name);

	start_call(run, CALL_CONFIG, kube_path("/api/v1", run->options->namespace_name, "configmaps", name));
}

static void start_all(struct observe_run *run)
{
	const char *namespace_name = run->options->namespace_name;
	_cleanup_free_ char *pods = xasprintf("pods?limit=%d", PODS_AT_ONCE);

	start_set(run);
	start_call(run, CALL_PODS, kube_path("/api/v1", namespace_name, pods, NULL));
	start_call(run, CALL_CLAIMS,
	           kube_path("/api/v1", namespace_name, "persistentvolumeclaims?limit=" CLAIMS_AT_ONCE, NULL));
	start_budgets(run, CALL_BUDGETS, "/apis/policy/v1");
	run->done[CALL_BUDGETS_BETA] = true;
	if (run->options->wants & OBSERVE_AUTOPILOT)
		start_config(run);
	else
		run->done[CALL_CONFIG] = true;
	if (run->options->wants & OBSERVE_SCHEDULE)
		start_call(run, CALL_SCHEDULES, kube_path("/apis/batch/v1", namespace_name, SCHEDULES, NULL));
	else
		run->done[CALL_SCHEDULES] = true;
}

/* ----------------------------------------------------------------------------------- from JSON to state */

static int take_set(struct observe_run *run, struct cluster_state *state, struct err *err)
{
	struct kube_call *call = &run->calls[CALL_SET];

	if (err_is_set(&call->err))
		return err_move(err, &call->err);
	owner_read(call->json, &state->owner);
	state->rotates_certs =
	    json_string_at(call->json, "metadata.annotations|" MANIFEST_ANNOTATION_ROTATES_CERTS) != NULL;
	state->rotates_gossip_key =
	    json_string_at(call->json, "metadata.annotations|" MANIFEST_ANNOTATION_ROTATES_GOSSIP_KEY) != NULL;
	run->needs.client = run->client;
	if (run->options->wants & OBSERVE_NEEDS)
		pod_references_start(&run->needs, state->namespace_name, json_at(call->json, "spec.template"),
		                     run->options->deadline_ms);
	return kube_workload_decode(call->json, run->workload, &state->set, err);
}

/* A pod of a Deployment or DaemonSet that has ended does not count: another pod has replaced it. */
static bool belongs_to(const struct kube_pod *pod, const struct kube_statefulset *set)
{
	bool has_ended = str_equal(pod->phase, "Failed") || str_equal(pod->phase, "Succeeded");

	return kube_workload_owns(set, pod) && (set->workload == KUBE_STATEFULSET || !has_ended);
}

static struct server *add_server(struct cluster_state *state)
{
	struct server *server;

	state->servers = xreallocarray(state->servers, state->server_count + 1, sizeof(*state->servers));
	server = &state->servers[state->server_count++];
	*server = (struct server){
		.ordinal = -1, .pod = KUBE_POD_INIT, .agent = AGENT_SETTINGS_INIT, .view = AGENT_VIEW_INIT
	};
	return server;
}

/* The pods of state->set (other NULL), or of another StatefulSet of the cluster. */
static int take_pods(const cJSON *list, struct cluster_state *state, const struct kube_statefulset *other,
                     struct err *err)
{
	const struct kube_statefulset *set = other ? other : &state->set;
	const cJSON *items;
	cJSON *item;

	if (kube_list_items(list, &items, err) < 0)
		return -1;
	cJSON_ArrayForEach (item, cJSON_GetObjectItemCaseSensitive(list, "items")) {
		struct kube_pod pod = KUBE_POD_INIT;
		struct server *server;

		if (kube_pod_decode(item, &pod, err) < 0) {
			kube_pod_release(&pod);
			return -1;
		}
		if (!belongs_to(&pod, set)) {
			kube_pod_release(&pod);
			continue;
		}
		server = add_server(state);
		server->name = xstrdup(pod.name);
		server->other = other;
		server->ordinal = other || set->workload != KUBE_STATEFULSET ? -1 : kube_ordinal(set->name, pod.name);
		server->has_pod = true;
		server->pod = pod;
		/* Not needed any more; it takes some MiB of a large cluster while the servers are asked. */
		json_set(item, "spec", NULL);
		json_set(item, "status", NULL);
	}
	return 0;
}

static int add_missing(struct cluster_state *state, const struct kube_statefulset *other, struct err *err)
{
	const struct kube_statefulset *set = other ? other : &state->set;

	if (set->replicas > OBSERVE_SERVERS_MAX)
		return err_set(err, ERR_TOO_LARGE,
		               "StatefulSet \"%s\" is scaled to %" PRId64 " servers; the maximum is %d", set->name,
		               set->replicas, OBSERVE_SERVERS_MAX);
	if (set->workload != KUBE_STATEFULSET)
		return 0; /* their pods have no names until they exist */
	for (int64_t ordinal = set->ordinal_start; ordinal < set->ordinal_start + set->replicas; ordinal++) {
		_cleanup_free_ char *name = xasprintf("%s-%" PRId64, set->name, ordinal);

		if (!cluster_state_server_by_name(state, name)) {
			struct server *server = add_server(state);

			server->name = TAKE(name);
			server->other = other;
			server->ordinal = other ? -1 : ordinal;
		}
	}
	return 0;
}

static int compare_servers(const void *a, const void *b)
{
	const struct server *left = a, *right = b;

	if ((left->ordinal < 0) != (right->ordinal < 0))
		return left->ordinal < 0 ? 1 : -1;
	if (left->ordinal != right->ordinal)
		return left->ordinal < right->ordinal ? -1 : 1;
	return str_compare_natural(left->name, right->name);
}

static void sort_servers(struct cluster_state *state, size_t first)
{
	struct server *servers = state->servers + first;
	size_t count = state->server_count - first;

	if (count > 0)
		qsort(servers, count, sizeof(*servers), compare_servers);
}

static void take_budget(struct observe_run *run, struct cluster_state *state)
{
	bool old_policy = run->calls[CALL_BUDGETS].err.kind == ERR_NOT_FOUND;
	struct kube_call *call = &run->calls[old_policy ? CALL_BUDGETS_BETA : CALL_BUDGETS];
	const struct pdb_input input = {
		.budgets = call->json,
		.old_policy = old_policy,
		.pods = run->calls[CALL_PODS].json,
		.template_labels = json_at(run->calls[CALL_SET].json, "spec.template.metadata.labels"),
	};

	state->budget.old_policy = old_policy;
	if (err_is_set(&call->err))
		err_move(&state->budget.err, &call->err);
	else
		pdb_find(&input, state);
}

/* ------------------------------------------------------------------------------------------ asking the servers */

/* The server that reports itself as leader, whether the others agree or not. */
static const struct server *find_leader(const struct cluster_state *state)
{
	for (size_t i = 0; i < state->server_count; i++) {
		const struct agent_view *view = &state->servers[i].view;

		if (view->self_known && view->self.role == RAFT_LEADER)
			return &state->servers[i];
	}
	return NULL;
}

static int query_autopilot(struct observe_run *run, struct cluster_state *state, struct err *err)
{
	const struct server *leader = find_leader(state);

	if (leader)
		return autopilot_read(run->client, leader, run->options->access, run->options->deadline_ms,
		                      &state->autopilot, err);
	err_set(&state->autopilot.err, ERR_UNAVAILABLE,
	        "no server reports itself as leader, and only the leader has autopilot's settings");
	return 0;
}

/* The pods that the set's selector selects. */
static char *pods_path(const struct observe_run *run, const struct kube_statefulset *set)
{
	_cleanup_buf_ struct buf query = BUF_TEXT;

	buf_adds(&query, "pods?labelSelector=");
	buf_add_url(&query, set->selector ? set->selector : "");
	return kube_path("/api/v1", run->options->namespace_name, buf_text(&query), NULL);
}

/* The namespace has more pods than one list: lists only those of the set. */
static int list_pods_again(struct observe_run *run, const struct kube_statefulset *set, struct err *err)
{
	release_call(run, CALL_PODS);
	start_call(run, CALL_PODS, pods_path(run, set));
	return wait_for(run, set_and_pods_done, err);
}

/* ret_other: the workload that runs the servers, if no StatefulSet has the wanted name; else empty. */
static int find_set(struct observe_run *run, struct workload *ret_other, struct err *err)
{
	const struct observe_options *options = run->options;
	struct discover_input input = { .namespace_name = options->namespace_name,
		                        .wanted = run->name,
		                        .is_explicit = options->name != NULL,
		                        .any_workload = (options->wants & OBSERVE_ANY_WORKLOAD) != 0,
		                        .deadline_ms = options->deadline_ms,
		                        .maps = &run->maps };

	if (wait_for(run, set_and_pods_done, err) < 0)
		return -1;
	if (run->calls[CALL_SET].err.kind != ERR_NOT_FOUND)
		return 0;
	input.pods = run->calls[CALL_PODS].json;
	if (discover_in_namespace(run->client, &input, ret_other, err) < 0)
		return -1;
	run->name = ret_other->name;
	run->workload = ret_other->kind;
	release_call(run, CALL_SET);
	start_set(run);
	if (run->options->wants & OBSERVE_AUTOPILOT) {
		release_call(run, CALL_CONFIG);
		start_config(run);
	}
	return wait_for(run, set_and_pods_done, err);
}

static int read_agents(struct observe_run *run, struct cluster_state *state, struct err *err)
{
	return agents_read(run->client, state, &run->maps, run->options->deadline_ms, err);
}

static int observe_pods(struct observe_run *run, struct cluster_state *state, struct err *err)
{
	struct kube_call *call = &run->calls[CALL_PODS];

	/* Kubernetes' timestamps are by the API server's clock; this machine's may be hours wrong. */
	state->taken_at = run->calls[CALL_SET].answered_at;
	if (state->taken_at <= 0)
		state->taken_at = clock_wall_s();
	if (take_set(run, state, err) < 0)
		return -1;
	state->mounts_unknown =
	    !err_is_set(&call->err) && !str_is_empty(json_string_at(call->json, "metadata.continue"));
	if (state->mounts_unknown && list_pods_again(run, &state->set, err) < 0)
		return -1;
	if (err_is_set(&call->err))
		return err_move(err, &call->err);
	if (take_pods(call->json, state, NULL, err) < 0 || add_missing(state, NULL, err) < 0)
		return -1;
	sort_servers(state, 0);
	return read_agents(run, state, err);
}

/* ---------------------------------------------------------------------------- a cluster in several sets */

static int list_pods_of(struct observe_run *run, const struct kube_statefulset *set, struct kube_call *ret_call,
                        struct err *err)
{
	_cleanup_free_ char *path = pods_path(run, set);
	int status;

	*ret_call = (struct kube_call){ .method = KUBE_GET, .path = path };
	status = kube_client_perform(run->client, ret_call, 1, run->options->deadline_ms, err);
	ret_call->path = NULL;
	return status == 0 ? err_move(err, &ret_call->err) : -1;
}

static int add_servers_of(struct observe_run *run, const struct kube_statefulset *other, struct cluster_state *state,
                          struct err *err)
{
	struct kube_call call = { 0 };
	size_t first = state->server_count;
	int status = 0;

	if (state->mounts_unknown)
		status = list_pods_of(run, other, &call, err);
	if (status == 0)
		status = take_pods(call.json ? call.json : run->calls[CALL_PODS].json, state, other, err);
	kube_call_release(&call);
	if (status == 0)
		status = add_missing(state, other, err);
	sort_servers(state, first);
	return status;
}

static int add_other_servers(struct observe_run *run, struct cluster_state *state, struct err *err)
{
	size_t first = state->server_count;

	for (size_t i = 0; i < state->other_count; i++)
		if (add_servers_of(run, &state->others[i], state, err) < 0)
			return -1;
	if (read_agents(run, state, err) < 0)
		return -1;
	return targets_ask(run->client, state, first, run->options->access, run->options->deadline_ms, err);
}

/* Without the right to list StatefulSets, the state has only the servers of one. */
static int observe_others(struct observe_run *run, struct cluster_state *state, struct err *err)
{
	_cleanup_free_ char *path = kube_path("/apis/apps/v1", run->options->namespace_name, "statefulsets", NULL);
	const cJSON *pods = run->calls[CALL_PODS].json;
	_cleanup_json_ cJSON *sets = NULL;

	if (!siblings_may_exist(state))
		return 0;
	if (kube_get_optional(run->client, path, run->options->deadline_ms, &sets, err) < 0 ||
	    (sets && siblings_find(sets, pods, state, err) < 0) || siblings_find_by_pods(pods, state, err) < 0 ||
	    (state->other_count > 0 && add_other_servers(run, state, err) < 0))
		return -1;
	siblings_drop_strangers(state);
	return 0;
}

/* ------------------------------------------------------------------------------------------- all together */

static void begin(struct observe_run *run, struct kube_client *client, struct observed *cluster)
{
	const struct observe_options *options = &cluster->options;

	*run = (struct observe_run){ .client = client,
		                     .options = options,
		                     .name = options->name ? options->name : OBSERVE_DEFAULT_NAME,
		                     .other = WORKLOAD_INIT,
		                     .state = cluster->state,
		                     .err = &cluster->err };
	cluster->state->namespace_name = xstrdup(options->namespace_name);
	cluster->state->connection = kube_client_target(client, NULL, NULL).connection;
	start_all(run);
}

/* Everything that the tunnels to the servers need. */
static int prepare(struct observe_run *run, struct cluster_state *state, struct err *err)
{
	const struct observe_options *options = run->options;

	if (find_set(run, &run->other, err) < 0 || observe_pods(run, state, err) < 0)
		return -1;
	if (options->wants & OBSERVE_DIAGNOSTICS)
		run->reading =
		    logs_and_certs_start(run->client, state, run->calls[CALL_SET].json, options->deadline_ms);
	return 0;
}

static int find_token(void *context, struct err *err)
{
	const struct observe_run *run = context;
	const struct observe_options *options = run->options;

	return targets_find_token(run->client, run->state, options->access, options->deadline_ms, err);
}

/* Of all clusters. A silent server of one must not use up the time that the others need after this. */
static int ask_all(struct kube_client *client, struct observe_run *all, size_t count, struct err *err)
{
	struct query_group *groups = xcalloc(count, sizeof(*groups));
	int status;

	for (size_t i = 0; i < count; i++) {
		if (err_is_set(all[i].err))
			continue;
		groups[i].targets = targets_of(all[i].state, 0, &groups[i].count);
		groups[i].access = all[i].options->access;
		groups[i].deadline_ms = all[i].options->deadline_ms - (count > 1 ? REST_MS : 0);
		groups[i].again_ms = all[i].options->deadline_ms;
		groups[i].find_token = find_token;
		groups[i].context = &all[i];
	}
	status = query_groups(client, groups, count, err);
	for (size_t i = 0; i < count; i++)
		free(groups[i].targets);
	free(groups);
	return status;
}

static int complete(struct observe_run *run, struct cluster_state *state, struct err *err)
{
	const struct observe_options *options = run->options;

	if (agents_check(state, err) < 0 || observe_others(run, state, err) < 0)
		return -1;
	if (state->other_count + 1 < run->other.sets)
		return err_move(err, &run->other.otherwise);
	if (((options->wants & OBSERVE_AUTOPILOT) && query_autopilot(run, state, err) < 0) ||
	    wait_for(run, all_done, err) < 0 || logs_and_certs_finish(run->reading, state, err) < 0 ||
	    pod_references_finish(&run->needs, state, err) < 0)
		return -1;
	claims_read(&run->calls[CALL_CLAIMS], run->calls[CALL_PODS].json, state);
	take_budget(run, state);
	cronjob_read(run->calls[CALL_SCHEDULES].json, state->set.name, &state->schedule);
	if (options->wants & OBSERVE_AUTOPILOT)
		expect_read(state, &run->calls[CALL_CONFIG], find_leader(state), &state->expect);
	return pv_node_find(run->client, state, options->deadline_ms, err);
}

static void end(struct observe_run *run)
{
	logs_and_certs_free(run->reading);
	config_maps_release(&run->maps);
	pod_references_release(&run->needs);
	workload_release(&run->other);
	for (int i = 0; i < CALLS; i++)
		release_call(run, i);
}

void observe_all(struct kube_client *client, struct observed *clusters, size_t count)
{
	struct observe_run *all = xcalloc(count, sizeof(*all));
	_cleanup_err_ struct err interrupted = ERR_INIT;

	for (size_t i = 0; i < count; i++)
		begin(&all[i], client, &clusters[i]);
	kube_tunnel_warm(client, WARM_CONNECTIONS, FAR_CONNECTIONS);
	for (size_t i = 0; i < count; i++)
		(void)prepare(&all[i], all[i].state, all[i].err);
	(void)ask_all(client, all, count, &interrupted);
	for (size_t i = 0; i < count; i++) {
		if (!err_is_set(all[i].err) && err_is_set(&interrupted))
			err_copy(all[i].err, &interrupted);
		if (!err_is_set(all[i].err))
			(void)complete(&all[i], all[i].state, all[i].err);
	}
	kube_websocket_cool(client);
	for (size_t i = 0; i < count; i++)
		end(&all[i]);
	free(all);
}

int observe(struct kube_client *client, const struct observe_options *options, struct cluster_state *ret_state,
            struct err *err)
{
	struct observed one = { .options = *options, .state = ret_state };

	observe_all(client, &one, 1);
	return err_move(err, &one.err);
}
