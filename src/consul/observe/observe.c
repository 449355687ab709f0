/*
 * This file reads the state of a cluster. The queries to the servers start as soon as the StatefulSet and its pods are
 * known. The PVCs and PodDisruptionBudgets are read in the meantime.
 */
#include "consul/observe/observe.h"

#include "consul/model/stored_format.h"
#include "consul/model/tls/lifetime.h"
#include <inttypes.h>
#include <string.h>

#include "inventory/ca_copies.h"
#include "consul/model/owners/injector.h"
#include "consul/observe/tls/certificates.h"
#include "consul/observe/inventory/inventory.h"
#include "consul/observe/inventory/owner_state.h"
#include "consul/observe/tls/issuer.h"
#include "consul/agent/operation.h"
#include "consul/agent/query.h"
#include "consul/observe/discovery/namespace.h"
#include "consul/observe/discovery/sibling_workloads.h"
#include "consul/observe/discovery/statefulset.h"
#include "consul/model/settings/bootstrap_expect.h"
#include "consul/model/damage.h"
#include "consul/model/inventory/collect.h"
#include "consul/model/journal/journal.h"
#include "consul/model/labels.h"
#include "consul/model/ports.h"
#include "consul/model/settings/lost_flags.h"
#include "consul/model/traffic.h"
#include "consul/observe/inventory/client_access.h"
#include "consul/observe/diagnostics/diagnostics.h"
#include "consul/observe/template/pod_references.h"
#include "consul/observe/inventory/datacenters.h"
#include "inventory/inventory_run.h"
#include "kube/objects/scheduling.h"
#include "kube/stream/tunnel.h"
#include "kube/stream/websocket.h"
#include "diagnostics/logs.h"
#include "pdb.h"
#include "schedule.h"
#include "template/pending_config.h"
#include "diagnostics/pv_node.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

/*
 * Connections to the API server are opened in advance, before the number of servers is known. Normally,
 * WARM_CONNECTIONS are opened, because most clusters have three servers. If the latency is high, opening more
 * connections later is slow, so FAR_CONNECTIONS are opened instead. That is enough for nearly all clusters.
 */
#define WARM_CONNECTIONS 3
#define FAR_CONNECTIONS  7

/*
 * The plugin lists the namespace's pods and Services in parallel with the request for the StatefulSet. Each list is
 * limited to this many items, which is kubectl's page size.
 */
#define PODS_AT_ONCE "500"

/* If the namespace has more PVCs than this, the PVCs are treated as unknown. */
#define CLAIMS_AT_ONCE "5000"

/* When several clusters are observed, this time is reserved for the requests that follow the queries to the servers. */
#define REST_MS ((int64_t)1000)

struct observe_run {
	struct kube_client *client;
	const struct observe_options *options;
	const char *name;
	enum kube_workload workload; /* The kind of the workload that `name` refers to. */
	struct store *store;
	struct store_entry *set, *pods, *claims, *budgets;
	struct store_entry *config, *services, *policies, *lease; /* NULL if not requested. */
	struct store_entry *nodes;        /* NULL unless the number of nodes affects a finding. */
	const cJSON *set_json, *pod_list; /* The responses for `set` and `pods`, without which an observation fails. */
	bool old_policy;                  /* Whether the budgets use policy/v1beta1. */
	struct schedule_run schedule;
	struct inventory_run inventory;
	struct config_maps maps;
	struct workload other; /* The servers' workload, if no StatefulSet has the requested name. */
	struct cluster_state *state;
	struct err *err; /* Set if the cluster cannot be observed. */
};

static bool wants(const struct observe_run *run, unsigned any_of)
{
	return (run->options->wants & any_of) != 0;
}

static struct store_entry *start_list(struct observe_run *run, enum kube_resource resource, const char *query)
{
	return store_list(run->store, resource, run->options->namespace_name, query);
}

static void fall_back_to_old_budgets(void *context)
{
	struct observe_run *run = context;

	if (!store_is_absent(run->budgets))
		return;
	run->old_policy = true;
	run->budgets = start_list(run, KUBE_BUDGETS_BETA, NULL);
}

static int wait_for_set_and_pods(struct observe_run *run, struct err *err)
{
	if (store_wait_for(run->set, err) < 0)
		return -1;
	return store_wait_for(run->pods, err);
}

enum kube_resource observe_workload_resource(enum kube_workload workload)
{
	static const enum kube_resource resources[] = {
		[KUBE_STATEFULSET] = KUBE_STATEFULSETS,
		[KUBE_DEPLOYMENT] = KUBE_DEPLOYMENTS,
		[KUBE_DAEMONSET] = KUBE_DAEMONSETS,
	};

	return resources[workload];
}

char *observe_workload_path(enum kube_workload workload, const char *namespace_name, const char *name)
{
	return kube_object_path(observe_workload_resource(workload), namespace_name, name);
}

/*
 * Requests the workload, and the objects that are named after it. The request for the ConfigMap that `deploy` creates
 * does not wait for the StatefulSet, so it is also sent for clusters that were not created by `deploy`.
 */
static void start_named(struct observe_run *run)
{
	const char *namespace_name = run->options->namespace_name;
	_cleanup_free_ char *config_name = xasprintf("%s-server", run->name);
	_cleanup_free_ char *lease_name = journal_lease_name(run->name);

	run->set = store_get(run->store, observe_workload_resource(run->workload), namespace_name, run->name);
	if (wants(run, OBSERVE_AUTOPILOT))
		run->config = store_get(run->store, KUBE_CONFIGMAPS, namespace_name, config_name);
	if (wants(run, OBSERVE_JOURNAL))
		run->lease = store_get(run->store, KUBE_LEASES, namespace_name, lease_name);
}

static void start_all(struct observe_run *run)
{
	start_named(run);
	run->pods = start_list(run, KUBE_PODS, "limit=" PODS_AT_ONCE);
	run->claims = start_list(run, KUBE_CLAIMS, "limit=" CLAIMS_AT_ONCE);
	run->budgets = start_list(run, KUBE_BUDGETS, NULL);
	store_then(run->budgets, fall_back_to_old_budgets, run);
	if (wants(run, OBSERVE_SCHEDULE))
		schedule_run_request(&run->schedule);
	if (wants(run, OBSERVE_CLIENTS))
		run->services = start_list(run, KUBE_SERVICES, "limit=" PODS_AT_ONCE);
	if (wants(run, OBSERVE_NEEDS))
		run->policies = start_list(run, KUBE_NETWORK_POLICIES, NULL);
}

/* ----------------------------------------------------------------------------------- from JSON to state */

static bool chooses_stabilization(const cJSON *set)
{
	const char *settings =
	    json_string_or(set, "spec.template.metadata.annotations|" MANIFEST_ANNOTATION_SETTINGS, "");

	return strcasestr(settings, "server_stabilization_time") != NULL;
}

static int take_set(struct observe_run *run, struct cluster_state *state, struct err *err)
{
	const cJSON *set;

	if (store_require(run->set, &set, err) < 0)
		return -1;
	run->set_json = set;
	owner_read(set, &state->owner);
	state->unfinished = unfinished_changes_of(set);
	state->format = stored_format_of(set);
	state->open_access = open_access_of(set);
	state->certificate_days = lifetime_stored_days(set);
	state->shares_injector_label = injector_shares_label(set);
	state->autopilot.is_stabilization_chosen = chooses_stabilization(set);
	return kube_workload_decode(set, run->workload, &state->set, err);
}

/*
 * Returns whether the pod belongs to the workload. A terminated pod of a Deployment or DaemonSet is ignored, because
 * another pod has replaced it.
 */
static bool belongs_to(const struct kube_pod *pod, const struct kube_statefulset *set)
{
	bool has_ended = str_equal(pod->phase, "Failed") || str_equal(pod->phase, "Succeeded");

	return kube_workload_owns(set, pod) && (set->workload == KUBE_STATEFULSET || !has_ended);
}

static struct server *add_server(struct cluster_state *state)
{
	struct server *server = ARRAY_PUSH(state->servers, state->server_count);

	*server = (struct server){
		.ordinal = -1, .pod = KUBE_POD_INIT, .agent = AGENT_SETTINGS_INIT, .view = AGENT_VIEW_INIT
	};
	return server;
}

/*
 * Adds a server to `state` for each pod of one StatefulSet. Pass NULL as `other` for the main StatefulSet (state->set),
 * or pass one of the cluster's other StatefulSets.
 */
static int take_pods(const cJSON *list, struct cluster_state *state, const struct kube_statefulset *other,
                     struct err *err)
{
	const struct kube_statefulset *set = other ? other : &state->set;
	const cJSON *items;
	cJSON *item;

	if (kube_list_items(list, &items, err) < 0)
		return -1;
	cJSON_ArrayForEach (item, cJSON_GetObjectItemCaseSensitive(list, "items")) {
		_cleanup_(kube_pod_release) struct kube_pod pod = KUBE_POD_INIT;
		struct server *server;

		if (kube_pod_decode(item, &pod, err) < 0)
			return -1;
		if (!belongs_to(&pod, set))
			continue;
		server = add_server(state);
		server->name = xstrdup(pod.name);
		server->other = other;
		server->ordinal = other || set->workload != KUBE_STATEFULSET ? -1 : kube_ordinal(set->name, pod.name);
		server->has_pod = true;
		server->pod = pod;
		server->pod.damage = damage_annotation_of(item);
		pod = (struct kube_pod)KUBE_POD_INIT;
		/*
		 * These fields are no longer needed. In a large cluster, they would use several MiB while the servers
		 * are queried.
		 */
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
		return 0; /* The pod names of other workloads are not known in advance. */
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
	if (state->server_count > first)
		qsort(state->servers + first, state->server_count - first, sizeof(*state->servers), compare_servers);
}

/*
 * Returns the name of a pod that mounts the PVC but is not a server, such as a backup pod. Returns NULL if there is
 * none.
 */
static const char *find_user(const cJSON *pods, const struct cluster_state *state, const char *claim_name)
{
	JSON_FOR_EACH (item, json_get(pods, "items")) {
		const cJSON *volume =
		    json_find(json_at(item, "spec.volumes"), "persistentVolumeClaim.claimName", claim_name);
		const char *name = volume ? json_string_at(item, "metadata.name") : NULL;
		const struct server *server = name ? cluster_state_server_by_name(state, name) : NULL;

		if (name && !(server && server->has_pod))
			return name;
	}
	return NULL;
}

static bool is_unused_server_claim(const struct kube_claim *claim, const cJSON *pods, const struct cluster_state *state)
{
	const char *dash = strrchr(claim->name, '-');
	_cleanup_free_ char *stem = NULL;
	uint64_t ordinal;

	if (!dash || str_to_uint64(dash + 1, &ordinal) < 0 || claim->deleting || !claim->volume ||
	    !str_is_empty(json_string_at(pods, "metadata.continue")))
		return false;
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (strv_contains(&server->pod.claims, claim->name))
			return false;
	stem = xstrndup(claim->name, (size_t)(dash - claim->name));
	return (str_ends_with(stem, state->set.name) || str_ends_with(stem, "consul") ||
	        str_ends_with(stem, "consul-server")) &&
	       !find_user(pods, state, claim->name);
}

/* Stores the servers' PVCs in `state`. `entry` lists the PVCs of the namespace, and `pods` is the list of its pods. */
static int decode_claims(const struct store_entry *entry, const cJSON *pods, struct cluster_state *state,
                         struct err *err)
{
	const cJSON *list, *items;

	if (store_require(entry, &list, err) < 0)
		return -1;
	if (kube_list_items(list, &items, err) < 0)
		return -1;
	if (!str_is_empty(json_string_at(list, "metadata.continue")))
		return err_set(err, ERR_TOO_LARGE, "the namespace has more than " CLAIMS_AT_ONCE " PVCs");
	JSON_FOR_EACH (item, items) {
		struct kube_claim claim = KUBE_CLAIM_INIT;

		if (kube_claim_decode(item, &claim, err) < 0) {
			kube_claim_release(&claim);
			return -1;
		}
		if (!cluster_state_claim_pod(state, claim.name)) {
			if (is_unused_server_claim(&claim, pods, state))
				*ARRAY_PUSH(state->unused_claims, state->unused_claim_count) = claim;
			else
				kube_claim_release(&claim);
			continue;
		}
		claim.has_old_key = json_at(item, "metadata.annotations|" MANIFEST_ANNOTATION_OLD_KEY) != NULL;
		claim.damage = damage_annotation_of(item);
		claim.mounted_by = xstrdup_null(find_user(pods, state, claim.name));
		*ARRAY_PUSH(state->claims, state->claim_count) = claim;
	}
	return 0;
}

static void take_claims(const struct observe_run *run, struct cluster_state *state)
{
	_cleanup_err_ struct err unread = ERR_INIT;

	state->claims_known = decode_claims(run->claims, run->pod_list, state, &unread) == 0;
	gaps_record(&state->gaps, GAP_KEY_CLAIMS, &unread);
}

static void take_budget(struct observe_run *run, struct cluster_state *state)
{
	const struct pdb_input input = {
		.budgets = store_read(run->budgets, &state->gaps, GAP_BUDGETS, PDB_SUBJECT, GAP_NO_LIST),
		.old_policy = run->old_policy,
		.pods = run->pod_list,
		.template_labels = json_at(run->set_json, "spec.template.metadata.labels"),
	};

	state->budget.old_policy = run->old_policy;
	if (!err_is_set(store_error(run->budgets)))
		pdb_find(&input, state);
}

static void take_services(struct observe_run *run, struct cluster_state *state)
{
	const cJSON *services = store_read_keyed(run->services, &state->gaps, GAP_KEY_SERVICES);

	if (!services)
		return;
	client_access_take_services(services, gaps_have(&state->gaps, GAP_KEY_ALL_PODS) ? NULL : run->pod_list,
	                            json_at(run->set_json, "spec.template.metadata.labels"), state);
}

static void take_policies(struct observe_run *run, struct cluster_state *state)
{
	struct network_policies *policies = &state->diagnostics.policies;
	const cJSON *list;

	if (store_is_absent(run->policies))
		return;
	list = store_read_keyed(run->policies, &state->gaps, GAP_KEY_POLICIES);
	if (!list)
		return;
	policies->items = cJSON_Duplicate(json_get(list, "items"), true);
	policies->servers = cJSON_Duplicate(json_at(run->set_json, "spec.template"), true);
	policies->has_own = traffic_has_own_policies(run->set_json);
}

/* ------------------------------------------------------------------------------ the agents' settings */

/*
 * Parses the agent settings of the StatefulSet and its pods. If the settings refer to ConfigMaps that have not been
 * read yet, adds the names of those ConfigMaps to `names`.
 */
static void read_settings(struct cluster_state *state, const cJSON *config_maps, struct strv *names)
{
	agent_settings_release(&state->agent);
	agent_settings_of_set(&state->set, config_maps, &state->agent);
	strv_merge(names, &state->agent.missing);
	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		if (!server->has_pod)
			continue;
		agent_settings_release(&server->agent);
		agent_settings_of_pod(&server->pod, config_maps, &server->agent);
		server->container = server->agent.container;
		strv_merge(names, &server->agent.missing);
	}
}

/*
 * Parses the agent settings, and reads any ConfigMaps that may contain more configuration. The ConfigMaps are not
 * needed for a StatefulSet created by `deploy`, whose pod spec contains the relevant settings.
 */
static int read_agents(struct observe_run *run, struct cluster_state *state, struct err *err)
{
	_cleanup_strv_ struct strv names = STRV_INIT, rest = STRV_INIT;

	read_settings(state, run->maps.list, &names);
	if (names.count == 0 || str_equal(state->set.managed_by, MANIFEST_MANAGED_BY))
		return 0;
	if (config_maps_read(run->store, state->namespace_name, &names, &run->maps, err) < 0)
		return -1;
	gaps_add_all(&state->gaps, &run->maps.gaps);
	read_settings(state, run->maps.list, &rest);
	return 0;
}

enum answer { ANSWER_NONE, ANSWER_CLIENT, ANSWER_SERVER };

static enum answer answer_of(const struct server *server)
{
	if (server->view.is_other_agent)
		return server->agent.kind == AGENT_SERVER ? ANSWER_NONE : ANSWER_CLIENT;
	if (!server->view.self_known)
		return ANSWER_NONE;
	return server->view.self.is_server ? ANSWER_SERVER : ANSWER_CLIENT;
}

/*
 * Returns whether the workload runs client agents instead of servers. This is decided by the agents' responses, or by
 * their configuration if no agent responded.
 */
static bool are_clients(const struct cluster_state *state)
{
	size_t clients = 0;

	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		enum answer answer = answer_of(server);

		if (answer == ANSWER_SERVER)
			return false;
		clients += answer == ANSWER_CLIENT;
	}
	return clients > 0 || (state->agent.kind == AGENT_CLIENT && !discover_is_labelled(&state->set));
}

/*
 * Returns an explanation if the pod template contains -server, but the flag does not reach Consul. Otherwise returns
 * NULL. The caller frees the string.
 */
static char *find_lost_server_flag(const struct cluster_state *state)
{
	_cleanup_agent_command_ struct agent_command command = AGENT_COMMAND_INIT;
	_cleanup_strv_ struct strv sentences = STRV_INIT;

	if (!state->agent.container)
		return NULL;
	agent_command_read(state->agent.container, NULL, &command);
	if (!strv_contains(&command.after_script, "-server") && !strv_contains(&command.after_command, "-server"))
		return NULL;
	lost_flags_describe(&command, &sentences);
	return strv_join(&sentences, "; ", "; ");
}

static int refuse_clients(const struct cluster_state *state, struct err *err)
{
	_cleanup_free_ char *lost = NULL, *name = NULL;

	if (!are_clients(state))
		return 0;
	lost = find_lost_server_flag(state);
	name = shell_quote(state->set.name);
	err_set(err, ERR_NOT_FOUND, "StatefulSet \"%s\" runs Consul client agents, not servers", state->set.name);
	if (lost)
		return printed_hint(err, cluster_state_target(state),
		                    "%s\nto correct the pod template: kubectl edit %s %s {namespace}", lost,
		                    kube_workload_word(state->set.workload), name);
	return printed_hint(err, cluster_state_target(state),
	                    "select the servers' StatefulSet with -n NAMESPACE and --name NAME; to find the "
	                    "servers, run:\nkubectl consul health -A {context}");
}

/* ------------------------------------------------------------------------------------------ asking the servers */

/* Returns -1 and sets err to the reason if the server cannot be queried now. */
static int cannot_ask(const struct server *server, struct err *err)
{
	if (!server->has_pod)
		return err_set(err, ERR_NOT_FOUND, "there is no pod %s", server->name);
	if (!server->container) {
		err_set(err, ERR_FAILED, "pod %s has several containers, and it is not known which one runs Consul",
		        server->name);
		return err_set_cause(err, ERR_CAUSE_UNKNOWN_CONTAINER, NULL);
	}
	if (!str_equal(server->pod.phase, "Running"))
		return err_set(err, ERR_UNAVAILABLE, "pod %s is %s", server->name,
		               server->pod.phase ? server->pod.phase : "in an unknown phase");
	if (!server->container->running)
		return err_set(err, ERR_UNAVAILABLE, "container %s of pod %s is not running%s%s",
		               server->container->name, server->name, server->container->waiting_reason ? ": " : "",
		               server->container->waiting_reason ? server->container->waiting_reason : "");
	return 0;
}

/*
 * Returns the server's plain HTTP port, or 0 if it is unknown. With TLS, servers created by `deploy` still listen for
 * plain HTTP on the loopback address.
 */
static uint16_t plain_port_of(const struct cluster_state *state, const struct server *server)
{
	return str_equal(cluster_state_set_of(state, server)->managed_by, MANIFEST_MANAGED_BY) ? PORT_HTTP : 0;
}

/*
 * Returns a target for each server that can be queried, starting at index `first`. For the other servers, the reason is
 * stored in their views. The caller frees the array.
 */
static struct query_target *targets_of(const struct observe_run *run, size_t first, size_t *ret_count)
{
	struct cluster_state *state = run->state;
	struct query_target *targets = xcalloc(state->server_count, sizeof(*targets));

	*ret_count = 0;
	for (size_t i = first; i < state->server_count; i++) {
		struct server *server = &state->servers[i];

		if (cannot_ask(server, &server->view.members_err) < 0) {
			err_copy(&server->view.peers_err, &server->view.members_err);
			err_copy(&server->view.self_err, &server->view.members_err);
			continue;
		}
		targets[(*ret_count)++] =
		    (struct query_target){ .pod = &server->pod,
			                   .container = server->container,
			                   .agent = &server->agent,
			                   .plain_port = plain_port_of(state, server),
			                   .is_diagnosis = wants(run, OBSERVE_DIAGNOSTICS),
			                   .expects_mesh = diagnostics_expects_mesh(state, server),
			                   .expects_peering = datacenters_expect_peering(server),
			                   .view = &server->view };
	}
	return targets;
}

static int find_token(void *context, struct err *err)
{
	const struct observe_run *run = context;
	struct access *access = run->options->access;
	struct cluster_state *state = run->state;

	if (!access)
		return 0;
	if (access_find_token(access, run->client, state->namespace_name, &state->set, &state->owner,
	                      run->options->deadline_ms, err) < 0)
		return -1;
	/* Without the token, the servers would hide their state, and a plan would blame them or the ACLs. */
	if (kube_client_is_patient(run->client) && !access_token(access) && err_is_transient(&access->err)) {
		err_copy(err, &access->err);
		return err_wrap(err, "cannot read the ACL token");
	}
	state->token.written_at = access->written_at;
	if (access->given)
		state->token.source = TOKEN_GIVEN;
	else if (access->found)
		state->token.source = TOKEN_FOUND;
	else
		gaps_record(&state->gaps, GAP_KEY_TOKEN, &access->err);
	return 0;
}

static int64_t answer_deadline(const struct observe_options *options)
{
	return options->answer_ms > 0 ? clock_sooner(options->deadline_ms, options->answer_ms) : options->deadline_ms;
}

static int query_autopilot(struct observe_run *run, struct cluster_state *state, struct err *err)
{
	const struct server *leader = cluster_state_claimed_leader(state);

	if (leader)
		return autopilot_read(run->client, leader, run->options->access, answer_deadline(run->options),
		                      &state->autopilot, err);
	err_set(&state->autopilot.err, ERR_UNAVAILABLE,
	        "no server reports being the leader, and only the leader has autopilot's settings");
	return 0;
}

/* ---------------------------------------------------------------------------------- finding the pods */

/* Lists only the pods of the StatefulSet `set`. This is needed if the pods of the namespace do not fit in one page. */
static int list_pods_of(struct observe_run *run, const struct kube_statefulset *set, const cJSON **ret_list,
                        struct err *err)
{
	struct store_entry *pods = store_select(run->store, KUBE_PODS, run->options->namespace_name, set->selector);

	if (store_wait_for(pods, err) < 0)
		return -1;
	return store_require(pods, ret_list, err);
}

/*
 * Finds the servers' workload. If no StatefulSet has the requested name, ret_other receives the workload that runs the
 * servers. Otherwise ret_other remains empty.
 */
static int find_set(struct observe_run *run, struct workload *ret_other, struct err *err)
{
	const struct observe_options *options = run->options;
	struct discover_input input = { .namespace_name = options->namespace_name,
		                        .wanted = run->name,
		                        .is_explicit = options->name != NULL,
		                        .any_workload = (options->wants & OBSERVE_ANY_WORKLOAD) != 0,
		                        .maps = &run->maps };

	if (wait_for_set_and_pods(run, err) < 0)
		return -1;
	if (!store_is_absent(run->set))
		return 0;
	input.pods = store_peek(run->pods);
	if (discover_in_namespace(run->store, &input, ret_other, err) < 0)
		return -1;
	run->name = ret_other->name;
	run->workload = ret_other->kind;
	/* The StatefulSet may have been created since the first request. */
	store_forget(run->set);
	if (run->config)
		store_forget(run->config);
	start_named(run);
	return wait_for_set_and_pods(run, err);
}

static int observe_pods(struct observe_run *run, struct cluster_state *state, struct err *err)
{
	/*
	 * Use the API server's time, because Kubernetes' timestamps come from that clock, and the local clock may be
	 * wrong by hours.
	 */
	state->taken_at = store_answered_at(run->set);
	if (state->taken_at <= 0)
		state->taken_at = clock_wall_s();
	if (take_set(run, state, err) < 0)
		return -1;
	if (store_require(run->pods, &run->pod_list, err) < 0)
		return -1;
	if (!str_is_empty(json_string_at(run->pod_list, "metadata.continue"))) {
		_cleanup_err_ struct err too_many = ERR_INIT;

		err_set(&too_many, ERR_TOO_LARGE, "the namespace has too many pods");
		gaps_record(&state->gaps, GAP_KEY_ALL_PODS, &too_many);
		store_forget(run->pods);
		if (list_pods_of(run, &state->set, &run->pod_list, err) < 0)
			return -1;
	}
	if (take_pods(run->pod_list, state, NULL, err) < 0 || add_missing(state, NULL, err) < 0)
		return -1;
	sort_servers(state, 0);
	return read_agents(run, state, err);
}

/* ---------------------------------------------------------------------------- a cluster in several sets */

static int add_servers_of(struct observe_run *run, const struct kube_statefulset *other, struct cluster_state *state,
                          struct err *err)
{
	const cJSON *pods = run->pod_list;
	size_t first = state->server_count;

	if ((gaps_have(&state->gaps, GAP_KEY_ALL_PODS) && list_pods_of(run, other, &pods, err) < 0) ||
	    take_pods(pods, state, other, err) < 0 || add_missing(state, other, err) < 0)
		return -1;
	sort_servers(state, first);
	return 0;
}

static int add_other_servers(struct observe_run *run, struct cluster_state *state, struct err *err)
{
	_cleanup_free_ struct query_target *targets = NULL;
	size_t first = state->server_count, count;

	for (size_t i = 0; i < state->other_count; i++)
		if (add_servers_of(run, &state->others[i], state, err) < 0)
			return -1;
	if (read_agents(run, state, err) < 0)
		return -1;
	targets = targets_of(run, first, &count);
	return query_servers(run->client, targets, count, run->options->access, answer_deadline(run->options), err);
}

/*
 * Adds the servers in the cluster's other StatefulSets. Without permission to list StatefulSets, they can be found only
 * through their pods.
 */
static int observe_others(struct observe_run *run, struct cluster_state *state, struct err *err)
{
	const cJSON *pods = run->pod_list;
	struct store_entry *entry;
	const cJSON *sets;

	if (!siblings_may_exist(state))
		return 0;
	entry = start_list(run, KUBE_STATEFULSETS, NULL);
	if (store_wait_for(entry, err) < 0)
		return -1;
	sets = store_read_visible(entry, &state->gaps, GAP_CONFIGURATION, "the cluster's other StatefulSets");
	if ((sets && siblings_find(sets, pods, state, err) < 0) || siblings_find_by_pods(pods, state, err) < 0 ||
	    (state->other_count > 0 && add_other_servers(run, state, err) < 0))
		return -1;
	siblings_drop_strangers(state);
	return 0;
}

/* Adds the cluster's other workloads, and records the names of the workloads that run servers of other clusters. */
static int observe_namespace(struct observe_run *run, struct cluster_state *state, struct err *err)
{
	_cleanup_strv_ struct strv names = STRV_INIT, own = STRV_INIT;

	workload_list_servers(run->pod_list, run->maps.list, &names);
	if (observe_others(run, state, err) < 0)
		return -1;
	strv_add(&own, state->set.name);
	ARRAY_FOR_EACH (other, state->others, state->other_count)
		strv_add(&own, other->name);
	strv_add_except(&state->other_installations, &names, &own);
	return 0;
}

/* ------------------------------------------------------------------------------------------- all together */

static void begin(struct observe_run *run, struct kube_client *client, struct observed *cluster)
{
	const struct observe_options *options = &cluster->options;

	cluster->store = store_new(client, options->deadline_ms);
	*run = (struct observe_run){ .client = client,
		                     .options = options,
		                     .name = options->name ? options->name : OBSERVE_DEFAULT_NAME,
		                     .store = cluster->store,
		                     .other = WORKLOAD_INIT,
		                     .state = cluster->state,
		                     .err = &cluster->err };
	run->schedule =
	    (struct schedule_run){ .store = run->store, .state = run->state, .wants_needs = wants(run, OBSERVE_NEEDS) };
	cluster->state->namespace_name = xstrdup(options->namespace_name);
	cluster->state->connection = kube_client_target(client, NULL, NULL).connection;
	cluster->state->inventory.is_judged = options->judges_clients;
	start_all(run);
}

static void start_diagnostics(struct observe_run *run, struct cluster_state *state)
{
	if (wants(run, OBSERVE_CLIENTS))
		collect_inspected(run->pod_list, wants(run, OBSERVE_DEEP), state);
	recent_logs_request(run->store, state);
	client_logs_request(run->store, state);
	certificates_request(run->store, state, run->set_json);
	if (wants(run, OBSERVE_INVENTORY | OBSERVE_HOLDERS))
		ca_copies_request(run->store, state, run->pod_list);
}

static int64_t clients_deadline(const struct observe_run *run)
{
	if (run->options->judges_clients || run->inventory.is_thorough)
		return run->options->deadline_ms;
	return kube_deadline(run->client, REQUEST_OPTIONAL, run->options->deadline_ms);
}

static int take_diagnostics(struct observe_run *run, struct cluster_state *state, struct err *err)
{
	recent_logs_take(run->store, run->pod_list, state);
	client_logs_take(run->store, state);
	certificates_take(run->store, state, run->set_json);
	diagnostics_take_leaders_mesh(state);
	state->diagnostics.is_read = true;
	return issuer_read_schedule(run->client, state->namespace_name,
	                            kube_deadline(run->client, REQUEST_OPTIONAL, CLOCK_NEVER),
	                            &state->diagnostics.certs.early_expiry, err);
}

/*
 * Starts reading the inventory. With OBSERVE_CLIENTS, as in `health`, the search for clients can be skipped if there is
 * no sign of a client, such as a Service for agents. A client can exist without any such sign, so the search always
 * runs (is_thorough) with OBSERVE_HOLDERS or without OBSERVE_CLIENTS.
 */
static void begin_inventory(struct observe_run *run, struct cluster_state *state)
{
	if (!wants(run, OBSERVE_INVENTORY | OBSERVE_HOLDERS))
		return;
	run->inventory = (struct inventory_run){
		.store = run->store,
		.state = state,
		.set = run->set_json,
		.wants_policies = run->policies != NULL,
		.is_thorough = !run->services || wants(run, OBSERVE_HOLDERS),
	};
	inventory_run_request(&run->inventory, run->pod_list, store_peek(run->services));
}

/* Starts the inventory requests if the member list or the Services have revealed a client since begin_inventory. */
static void continue_inventory(struct observe_run *run)
{
	if (run->inventory.state)
		inventory_run_request(&run->inventory, run->pod_list, store_peek(run->services));
}

/* Requests the nodes if a finding would give advice that needs more nodes than the servers are known to have. */
static void start_nodes(struct observe_run *run, const struct cluster_state *state)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (!server->pod.node || !str_equal(server->pod.node, state->servers[0].pod.node))
			return;
	if (state->server_count >= 3 || kube_capacity_for(NULL, json_at(run->set_json, "spec.template"), NULL).apart)
		run->nodes = store_list(run->store, KUBE_NODES, NULL, "limit=2");
}

static void take_nodes(const struct observe_run *run, struct cluster_state *state)
{
	const cJSON *nodes = json_get(store_peek(run->nodes), "items");

	state->diagnostics.has_one_node = cJSON_GetArraySize(nodes) == 1;
}

/* Reads everything that is needed to open the tunnels to the servers. */
static int prepare(struct observe_run *run, struct cluster_state *state, struct err *err)
{
	if (find_set(run, &run->other, err) < 0 || observe_pods(run, state, err) < 0)
		return -1;
	if (wants(run, OBSERVE_DIAGNOSTICS)) {
		start_diagnostics(run, state);
		start_nodes(run, state);
	}
	if (wants(run, OBSERVE_OWNER))
		owner_state_request_revisions(run->store, state);
	begin_inventory(run, state);
	if (wants(run, OBSERVE_SCHEDULE))
		schedule_run_follow(&run->schedule);
	if (wants(run, OBSERVE_NEEDS))
		pod_references_request(run->store, state->namespace_name, json_at(run->set_json, "spec.template"));
	return 0;
}

/*
 * Queries the servers of all clusters. With several clusters, the queries end REST_MS before the deadline, so that an
 * unresponsive server in one cluster does not use up the time that the other clusters need for their remaining
 * requests.
 */
static int ask_all(struct kube_client *client, struct observe_run *all, size_t count, struct err *err)
{
	struct query_group *groups = xcalloc(count, sizeof(*groups));
	int status;

	for (size_t i = 0; i < count; i++) {
		if (err_is_set(all[i].err))
			continue;
		groups[i].targets = targets_of(&all[i], 0, &groups[i].count);
		groups[i].access = all[i].options->access;
		groups[i].again_ms = answer_deadline(all[i].options);
		groups[i].deadline_ms = groups[i].again_ms - (count > 1 ? REST_MS : 0);
		groups[i].find_token = find_token;
		groups[i].context = &all[i];
	}
	status = query_groups(client, groups, count, err);
	for (size_t i = 0; i < count; i++)
		free(groups[i].targets);
	free(groups);
	return status;
}

static void take_journal(const struct store_entry *entry, struct cluster_state *state)
{
	const cJSON *lease = store_read_keyed(entry, &state->gaps, GAP_KEY_LEASE);

	journal_read_lineage(lease, &state->lineage);
	journal_read_runs(lease, &state->runs);
	state->lease_renewed_at = json_time_at(lease, "spec.renewTime");
	state->recorded_outage_at = journal_last_outage(lease);
	state->recorded_term = state->lineage.term;
	state->recorded_term_at = state->lineage.at;
}

/* Completes the list of servers, whose responses can reveal the cluster's other StatefulSets. */
static int complete_servers(struct observe_run *run, struct cluster_state *state, struct err *err)
{
	if (refuse_clients(state, err) < 0 || observe_namespace(run, state, err) < 0)
		return -1;
	if (state->other_count + 1 < run->other.sets)
		return err_move(err, &run->other.otherwise);
	if (wants(run, OBSERVE_AUTOPILOT))
		return query_autopilot(run, state, err);
	return 0;
}

/*
 * Sends the requests that depend on the servers' responses, which can reveal clients or other certificate files. Then
 * waits for the required responses.
 */
static int complete_requests(struct observe_run *run, struct cluster_state *state, struct err *err)
{
	if (run->services && store_wait_for(run->services, err) < 0)
		return -1;
	continue_inventory(run);
	if (wants(run, OBSERVE_DIAGNOSTICS))
		start_diagnostics(run, state);
	return store_wait_required(run->store, err);
}

/* The comparison of the configuration needs the times at which the template's objects were changed. */
static int take_needs(struct observe_run *run, struct cluster_state *state, struct err *err)
{
	pod_references_take(run->store, json_at(run->set_json, "spec.template"), state);
	return pending_config_read(run->store, run->set_json, run->maps.list, state, err);
}

static void take_objects(struct observe_run *run, struct cluster_state *state)
{
	take_claims(run, state);
	take_nodes(run, state);
	if (wants(run, OBSERVE_OWNER))
		owner_state_take_revisions(run->store, state);
	if (wants(run, OBSERVE_JOURNAL))
		take_journal(run->lease, state);
	if (wants(run, OBSERVE_CLIENTS))
		take_services(run, state);
	if (wants(run, OBSERVE_NEEDS))
		take_policies(run, state);
	if (wants(run, OBSERVE_SCHEDULE))
		schedule_run_take(&run->schedule);
	take_budget(run, state);
}

/* The clients' copies of the CA are compared with the servers' certificates, which must already be in the state. */
static void take_inventory(struct observe_run *run, struct cluster_state *state)
{
	const struct store_entry *cron_jobs = run->schedule.cron_jobs;

	inventory_run_take(&run->inventory, run->pod_list);
	inventory_note_unread_machines(state);
	ca_copies_take(run->store, state);
	if (cron_jobs && wants(run, OBSERVE_PLAIN_CLIENTS) && !store_is_absent(cron_jobs))
		inventory_add_gap(&state->inventory, "the snapshot schedule", store_error(cron_jobs));
}

static int complete(struct observe_run *run, struct cluster_state *state, struct err *err)
{
	if (complete_servers(run, state, err) < 0 || complete_requests(run, state, err) < 0)
		return -1;
	/* This may send more requests, so it precedes the wait for the clients, which can last until the deadline. */
	if (wants(run, OBSERVE_NEEDS) && take_needs(run, state, err) < 0)
		return -1;
	if (store_wait_until(run->store, clients_deadline(run), err) < 0)
		return -1;
	/* The logs name peerings and machines, so both come before the diagnostics. */
	datacenters_take(state);
	if (wants(run, OBSERVE_SCHEDULE))
		inventory_take_machines(state, run->schedule.records);
	if (wants(run, OBSERVE_DIAGNOSTICS) && take_diagnostics(run, state, err) < 0)
		return -1;
	take_objects(run, state);
	take_inventory(run, state);
	if (wants(run, OBSERVE_AUTOPILOT))
		expect_read(state, store_peek(run->config), store_error(run->config),
		            cluster_state_claimed_leader(state), &state->expect);
	return pv_node_find(run->store, state, err);
}

/* After a failure, an unfinished request could still call a follower that refers to the run. */
static void end(struct observe_run *run)
{
	store_cancel_all(run->store);
	config_maps_release(&run->maps);
	workload_release(&run->other);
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
	store_free(one.store);
	return err_move(err, &one.err);
}
