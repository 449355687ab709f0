/*
 * See include/consul/observe/observe.h.
 *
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

struct observing {
	struct kube_client *client;
	const struct observe_options *options;
	const char *name;
	enum kube_workload workload; /* of that name */
	char *paths[CALLS];
	struct kube_call calls[CALLS];
	bool done[CALLS];
	struct config_maps maps;
	struct needs_reading needs;
	struct workload other; /* of find_set */
	struct beside *beside; /* with OBSERVE_SIGNALS */
	struct snapshot *snapshot;
	struct err *err; /* set: the cluster cannot be observed */
};

static void on_call_done(void *context, struct kube_call *call);

static void start_call(struct observing *observing, int which, char *path)
{
	observing->done[which] = false;
	observing->paths[which] = path;
	observing->calls[which] = (struct kube_call){ .method = KUBE_GET, .path = path };
	kube_client_start(observing->client, &observing->calls[which], observing->options->deadline_ms, on_call_done,
	                  observing);
}

static void start_budgets(struct observing *observing, int which, const char *api)
{
	start_call(observing, which, kube_path(api, observing->options->namespace_name, "poddisruptionbudgets", NULL));
}

static void on_call_done(void *context, struct kube_call *call)
{
	struct observing *observing = context;

	observing->done[call - observing->calls] = true;
	if (call == &observing->calls[CALL_BUDGETS] && call->err.kind == ERR_NOT_FOUND) /* before Kubernetes 1.21 */
		start_budgets(observing, CALL_BUDGETS_BETA, "/apis/policy/v1beta1");
}

static void release_call(struct observing *observing, int which)
{
	kube_client_cancel(observing->client, &observing->calls[which]);
	kube_call_release(&observing->calls[which]);
	replace_string(&observing->paths[which], NULL);
}

static bool set_and_pods_done(void *context)
{
	const struct observing *observing = context;

	return observing->done[CALL_SET] && observing->done[CALL_PODS];
}

static bool all_done(void *context)
{
	const struct observing *observing = context;

	for (int i = 0; i < CALLS; i++)
		if (!observing->done[i])
			return false;
	return true;
}

static int wait_for(struct observing *observing, bool (*is_done)(void *context), struct err *err)
{
	/* Each call ends at the deadline by itself, with an error that names it. */
	return loop_run(kube_client_loop(observing->client), is_done, observing, CLOCK_NEVER, err);
}

static void start_set(struct observing *observing)
{
	_cleanup_free_ char *resource = xasprintf("%ss", kube_workload_word(observing->workload));

	start_call(observing, CALL_SET,
	           kube_path("/apis/apps/v1", observing->options->namespace_name, resource, observing->name));
}

/* The ConfigMap of a cluster that deploy made. Whether this is one is known only with the StatefulSet. */
static void start_config(struct observing *observing)
{
	_cleanup_free_ char *name = xasprintf("%s-server", observing->name);

	start_call(observing, CALL_CONFIG,
	           kube_path("/api/v1", observing->options->namespace_name, "configmaps", name));
}

static void start_all(struct observing *observing)
{
	const char *namespace_name = observing->options->namespace_name;
	_cleanup_free_ char *pods = xasprintf("pods?limit=%d", PODS_AT_ONCE);

	start_set(observing);
	start_call(observing, CALL_PODS, kube_path("/api/v1", namespace_name, pods, NULL));
	start_call(observing, CALL_CLAIMS,
	           kube_path("/api/v1", namespace_name, "persistentvolumeclaims?limit=" CLAIMS_AT_ONCE, NULL));
	start_budgets(observing, CALL_BUDGETS, "/apis/policy/v1");
	observing->done[CALL_BUDGETS_BETA] = true;
	if (observing->options->wants & OBSERVE_AUTOPILOT)
		start_config(observing);
	else
		observing->done[CALL_CONFIG] = true;
	if (observing->options->wants & OBSERVE_SCHEDULE)
		start_call(observing, CALL_SCHEDULES, kube_path("/apis/batch/v1", namespace_name, SCHEDULES, NULL));
	else
		observing->done[CALL_SCHEDULES] = true;
}

/* ----------------------------------------------------------------------------------- from JSON to snapshot */

static int take_set(struct observing *observing, struct snapshot *snapshot, struct err *err)
{
	struct kube_call *call = &observing->calls[CALL_SET];

	if (err_is_set(&call->err))
		return err_move(err, &call->err);
	owner_read(call->json, &snapshot->owner);
	snapshot->rotates_certs =
	    json_string_at(call->json, "metadata.annotations|" MANIFEST_ANNOTATION_ROTATES_CERTS) != NULL;
	snapshot->rotates_gossip_key =
	    json_string_at(call->json, "metadata.annotations|" MANIFEST_ANNOTATION_ROTATES_GOSSIP_KEY) != NULL;
	observing->needs.client = observing->client;
	if (observing->options->wants & OBSERVE_NEEDS)
		needs_read_start(&observing->needs, snapshot->namespace_name, json_at(call->json, "spec.template"),
		                 observing->options->deadline_ms);
	return kube_workload_decode(call->json, observing->workload, &snapshot->set, err);
}

/* A pod of a Deployment or DaemonSet that has ended does not count: another pod has replaced it. */
static bool belongs_to(const struct kube_pod *pod, const struct kube_statefulset *set)
{
	bool has_ended = str_equal(pod->phase, "Failed") || str_equal(pod->phase, "Succeeded");

	return kube_workload_owns(set, pod) && (set->workload == KUBE_STATEFULSET || !has_ended);
}

static struct server *add_server(struct snapshot *snapshot)
{
	struct server *server;

	snapshot->servers = xreallocarray(snapshot->servers, snapshot->server_count + 1, sizeof(*snapshot->servers));
	server = &snapshot->servers[snapshot->server_count++];
	*server =
	    (struct server){ .ordinal = -1, .pod = KUBE_POD_INIT, .agent = AGENT_SETTINGS_INIT, .view = VIEW_INIT };
	return server;
}

/* The pods of snapshot->set (other NULL), or of another StatefulSet of the cluster. */
static int take_pods(const cJSON *list, struct snapshot *snapshot, const struct kube_statefulset *other,
                     struct err *err)
{
	const struct kube_statefulset *set = other ? other : &snapshot->set;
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
		server = add_server(snapshot);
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

static int add_missing(struct snapshot *snapshot, const struct kube_statefulset *other, struct err *err)
{
	const struct kube_statefulset *set = other ? other : &snapshot->set;

	if (set->replicas > OBSERVE_SERVERS_MAX)
		return err_set(err, ERR_TOO_LARGE,
		               "StatefulSet \"%s\" is scaled to %" PRId64 " servers; the maximum is %d", set->name,
		               set->replicas, OBSERVE_SERVERS_MAX);
	if (set->workload != KUBE_STATEFULSET)
		return 0; /* their pods have no names until they exist */
	for (int64_t ordinal = set->ordinal_start; ordinal < set->ordinal_start + set->replicas; ordinal++) {
		_cleanup_free_ char *name = xasprintf("%s-%" PRId64, set->name, ordinal);

		if (!snapshot_server_by_name(snapshot, name)) {
			struct server *server = add_server(snapshot);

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

static void sort_servers(struct snapshot *snapshot, size_t first)
{
	struct server *servers = snapshot->servers + first;
	size_t count = snapshot->server_count - first;

	if (count > 0)
		qsort(servers, count, sizeof(*servers), compare_servers);
}

static void take_budget(struct observing *observing, struct snapshot *snapshot)
{
	bool old_policy = observing->calls[CALL_BUDGETS].err.kind == ERR_NOT_FOUND;
	struct kube_call *call = &observing->calls[old_policy ? CALL_BUDGETS_BETA : CALL_BUDGETS];
	const struct budget_input input = {
		.budgets = call->json,
		.old_policy = old_policy,
		.pods = observing->calls[CALL_PODS].json,
		.template_labels = json_at(observing->calls[CALL_SET].json, "spec.template.metadata.labels"),
	};

	snapshot->budget.old_policy = old_policy;
	if (err_is_set(&call->err))
		err_move(&snapshot->budget.err, &call->err);
	else
		budget_find(&input, snapshot);
}

/* ------------------------------------------------------------------------------------------ asking the servers */

/* The server that reports itself as leader, whether the others agree or not. */
static const struct server *find_leader(const struct snapshot *snapshot)
{
	for (size_t i = 0; i < snapshot->server_count; i++) {
		const struct view *view = &snapshot->servers[i].view;

		if (view->self_known && view->self.role == RAFT_LEADER)
			return &snapshot->servers[i];
	}
	return NULL;
}

static int ask_autopilot(struct observing *observing, struct snapshot *snapshot, struct err *err)
{
	const struct server *leader = find_leader(snapshot);

	if (leader)
		return tell_autopilot(observing->client, leader, observing->options->access,
		                      observing->options->deadline_ms, &snapshot->autopilot, err);
	err_set(&snapshot->autopilot.err, ERR_UNAVAILABLE,
	        "no server reports itself as leader, and only the leader has autopilot's settings");
	return 0;
}

/* The pods that the set's selector selects. */
static char *pods_path(const struct observing *observing, const struct kube_statefulset *set)
{
	_cleanup_buf_ struct buf query = BUF_TEXT;

	buf_adds(&query, "pods?labelSelector=");
	buf_add_url(&query, set->selector ? set->selector : "");
	return kube_path("/api/v1", observing->options->namespace_name, buf_text(&query), NULL);
}

/* The namespace has more pods than one list: lists only those of the set. */
static int list_pods_again(struct observing *observing, const struct kube_statefulset *set, struct err *err)
{
	release_call(observing, CALL_PODS);
	start_call(observing, CALL_PODS, pods_path(observing, set));
	return wait_for(observing, set_and_pods_done, err);
}

/* ret_other: the workload that runs the servers, if no StatefulSet has the wanted name; else empty. */
static int find_set(struct observing *observing, struct workload *ret_other, struct err *err)
{
	const struct observe_options *options = observing->options;
	struct locate_input input = { .namespace_name = options->namespace_name,
		                      .wanted = observing->name,
		                      .is_explicit = options->name != NULL,
		                      .any_workload = (options->wants & OBSERVE_ANY_WORKLOAD) != 0,
		                      .deadline_ms = options->deadline_ms,
		                      .maps = &observing->maps };

	if (wait_for(observing, set_and_pods_done, err) < 0)
		return -1;
	if (observing->calls[CALL_SET].err.kind != ERR_NOT_FOUND)
		return 0;
	input.pods = observing->calls[CALL_PODS].json;
	if (locate_servers(observing->client, &input, ret_other, err) < 0)
		return -1;
	observing->name = ret_other->name;
	observing->workload = ret_other->kind;
	release_call(observing, CALL_SET);
	start_set(observing);
	if (observing->options->wants & OBSERVE_AUTOPILOT) {
		release_call(observing, CALL_CONFIG);
		start_config(observing);
	}
	return wait_for(observing, set_and_pods_done, err);
}

static int read_agents(struct observing *observing, struct snapshot *snapshot, struct err *err)
{
	return agents_read(observing->client, snapshot, &observing->maps, observing->options->deadline_ms, err);
}

static int observe_pods(struct observing *observing, struct snapshot *snapshot, struct err *err)
{
	struct kube_call *call = &observing->calls[CALL_PODS];

	/* Kubernetes' timestamps are by the API server's clock; this machine's may be hours wrong. */
	snapshot->taken_at = observing->calls[CALL_SET].answered_at;
	if (snapshot->taken_at <= 0)
		snapshot->taken_at = clock_wall_s();
	if (take_set(observing, snapshot, err) < 0)
		return -1;
	snapshot->mounts_unknown =
	    !err_is_set(&call->err) && !str_is_empty(json_string_at(call->json, "metadata.continue"));
	if (snapshot->mounts_unknown && list_pods_again(observing, &snapshot->set, err) < 0)
		return -1;
	if (err_is_set(&call->err))
		return err_move(err, &call->err);
	if (take_pods(call->json, snapshot, NULL, err) < 0 || add_missing(snapshot, NULL, err) < 0)
		return -1;
	sort_servers(snapshot, 0);
	return read_agents(observing, snapshot, err);
}

/* ---------------------------------------------------------------------------- a cluster in several sets */

static int list_pods_of(struct observing *observing, const struct kube_statefulset *set, struct kube_call *ret_call,
                        struct err *err)
{
	_cleanup_free_ char *path = pods_path(observing, set);
	int status;

	*ret_call = (struct kube_call){ .method = KUBE_GET, .path = path };
	status = kube_client_perform(observing->client, ret_call, 1, observing->options->deadline_ms, err);
	ret_call->path = NULL;
	return status == 0 ? err_move(err, &ret_call->err) : -1;
}

static int add_servers_of(struct observing *observing, const struct kube_statefulset *other, struct snapshot *snapshot,
                          struct err *err)
{
	struct kube_call call = { 0 };
	size_t first = snapshot->server_count;
	int status = 0;

	if (snapshot->mounts_unknown)
		status = list_pods_of(observing, other, &call, err);
	if (status == 0)
		status = take_pods(call.json ? call.json : observing->calls[CALL_PODS].json, snapshot, other, err);
	kube_call_release(&call);
	if (status == 0)
		status = add_missing(snapshot, other, err);
	sort_servers(snapshot, first);
	return status;
}

static int add_other_servers(struct observing *observing, struct snapshot *snapshot, struct err *err)
{
	size_t first = snapshot->server_count;

	for (size_t i = 0; i < snapshot->other_count; i++)
		if (add_servers_of(observing, &snapshot->others[i], snapshot, err) < 0)
			return -1;
	if (read_agents(observing, snapshot, err) < 0)
		return -1;
	return targets_ask(observing->client, snapshot, first, observing->options->access,
	                   observing->options->deadline_ms, err);
}

/* Without the right to list StatefulSets, the snapshot has only the servers of one. */
static int observe_others(struct observing *observing, struct snapshot *snapshot, struct err *err)
{
	_cleanup_free_ char *path =
	    kube_path("/apis/apps/v1", observing->options->namespace_name, "statefulsets", NULL);
	const cJSON *pods = observing->calls[CALL_PODS].json;
	_cleanup_json_ cJSON *sets = NULL;

	if (!others_may_exist(snapshot))
		return 0;
	if (kube_get_optional(observing->client, path, observing->options->deadline_ms, &sets, err) < 0 ||
	    (sets && others_find(sets, pods, snapshot, err) < 0) || others_find_by_pods(pods, snapshot, err) < 0 ||
	    (snapshot->other_count > 0 && add_other_servers(observing, snapshot, err) < 0))
		return -1;
	others_drop_strangers(snapshot);
	return 0;
}

/* ------------------------------------------------------------------------------------------- all together */

static void begin(struct observing *observing, struct kube_client *client, struct observed *cluster)
{
	const struct observe_options *options = &cluster->options;

	*observing = (struct observing){ .client = client,
		                         .options = options,
		                         .name = options->name ? options->name : OBSERVE_DEFAULT_NAME,
		                         .other = WORKLOAD_INIT,
		                         .snapshot = cluster->snapshot,
		                         .err = &cluster->err };
	cluster->snapshot->namespace_name = xstrdup(options->namespace_name);
	cluster->snapshot->reach = kube_client_where(client, NULL, NULL).reach;
	start_all(observing);
}

/* Everything that the tunnels to the servers need. */
static int prepare(struct observing *observing, struct snapshot *snapshot, struct err *err)
{
	const struct observe_options *options = observing->options;

	if (find_set(observing, &observing->other, err) < 0 || observe_pods(observing, snapshot, err) < 0)
		return -1;
	if (options->wants & OBSERVE_SIGNALS)
		observing->beside =
		    beside_start(observing->client, snapshot, observing->calls[CALL_SET].json, options->deadline_ms);
	return 0;
}

static int find_token(void *context, struct err *err)
{
	const struct observing *observing = context;
	const struct observe_options *options = observing->options;

	return targets_find_token(observing->client, observing->snapshot, options->access, options->deadline_ms, err);
}

/* Of all clusters. A silent server of one must not use up the time that the others need after this. */
static int ask_all(struct kube_client *client, struct observing *all, size_t count, struct err *err)
{
	struct ask_group *groups = xcalloc(count, sizeof(*groups));
	int status;

	for (size_t i = 0; i < count; i++) {
		if (err_is_set(all[i].err))
			continue;
		groups[i].targets = targets_of(all[i].snapshot, 0, &groups[i].count);
		groups[i].access = all[i].options->access;
		groups[i].deadline_ms = all[i].options->deadline_ms - (count > 1 ? REST_MS : 0);
		groups[i].again_ms = all[i].options->deadline_ms;
		groups[i].find_token = find_token;
		groups[i].context = &all[i];
	}
	status = ask_groups(client, groups, count, err);
	for (size_t i = 0; i < count; i++)
		free(groups[i].targets);
	free(groups);
	return status;
}

static int complete(struct observing *observing, struct snapshot *snapshot, struct err *err)
{
	const struct observe_options *options = observing->options;

	if (agents_check(snapshot, err) < 0 || observe_others(observing, snapshot, err) < 0)
		return -1;
	if (snapshot->other_count + 1 < observing->other.sets)
		return err_move(err, &observing->other.otherwise);
	if (((options->wants & OBSERVE_AUTOPILOT) && ask_autopilot(observing, snapshot, err) < 0) ||
	    wait_for(observing, all_done, err) < 0 || beside_finish(observing->beside, snapshot, err) < 0 ||
	    needs_read_finish(&observing->needs, snapshot, err) < 0)
		return -1;
	claims_read(&observing->calls[CALL_CLAIMS], observing->calls[CALL_PODS].json, snapshot);
	take_budget(observing, snapshot);
	schedule_read(observing->calls[CALL_SCHEDULES].json, snapshot->set.name, &snapshot->schedule);
	if (options->wants & OBSERVE_AUTOPILOT)
		expect_read(snapshot, &observing->calls[CALL_CONFIG], find_leader(snapshot), &snapshot->expect);
	return volume_node_find(observing->client, snapshot, options->deadline_ms, err);
}

static void end(struct observing *observing)
{
	beside_free(observing->beside);
	config_maps_release(&observing->maps);
	needs_read_release(&observing->needs);
	workload_release(&observing->other);
	for (int i = 0; i < CALLS; i++)
		release_call(observing, i);
}

void observe_all(struct kube_client *client, struct observed *clusters, size_t count)
{
	struct observing *all = xcalloc(count, sizeof(*all));
	_cleanup_err_ struct err interrupted = ERR_INIT;

	for (size_t i = 0; i < count; i++)
		begin(&all[i], client, &clusters[i]);
	kube_tunnel_warm(client, WARM_CONNECTIONS, FAR_CONNECTIONS);
	for (size_t i = 0; i < count; i++)
		(void)prepare(&all[i], all[i].snapshot, all[i].err);
	(void)ask_all(client, all, count, &interrupted);
	for (size_t i = 0; i < count; i++) {
		if (!err_is_set(all[i].err) && err_is_set(&interrupted))
			err_copy(all[i].err, &interrupted);
		if (!err_is_set(all[i].err))
			(void)complete(&all[i], all[i].snapshot, all[i].err);
	}
	kube_websocket_cool(client);
	for (size_t i = 0; i < count; i++)
		end(&all[i]);
	free(all);
}

int observe(struct kube_client *client, const struct observe_options *options, struct snapshot *ret_snapshot,
            struct err *err)
{
	struct observed one = { .options = *options, .snapshot = ret_snapshot };

	observe_all(client, &one, 1);
	return err_move(err, &one.err);
}
