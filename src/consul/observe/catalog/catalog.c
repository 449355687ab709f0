#include "consul/observe/catalog/catalog.h"

#include "consul/observe/catalog/applications.h"
#include "consul/observe/catalog/proof.h"
#include "kube/rest/resource.h"
#include "kube/rest/pages.h"
#include "util/cidr.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/json_stream.h"

#define NO_LIST "you are not allowed to list them"

/* ---------------------------------------------------------------------------------------------- Consul */

static int read_list(const struct catalog_request *request, struct agent_call *call, struct json_stream *stream,
                     const char *right, struct err *err)
{
	const struct server *leader = cluster_state_claimed_leader(request->state);

	call->sink = json_stream_feed;
	call->sink_context = stream;
	if (agent_call(request->client, leader, request->access, call, request->deadline_ms, err) < 0)
		return -1;
	return call->http_status == 200 ? json_stream_finish(stream, err)
	                                : agent_refused(call, leader, "send the list", right, err);
}

/*
 * Reads the nodes with their instances from an internal endpoint, because no public endpoint returns all instances at
 * once.
 */
static int read_nodes(const struct catalog_request *request, const struct server *leader, struct catalog *catalog,
                      struct err *err)
{
	_cleanup_(json_stream_release) struct json_stream stream =
	    JSON_STREAM(.take_item = catalog_take_node, .take_part = catalog_take_part, .context = catalog);
	_cleanup_agent_call_ struct agent_call call = AGENT_CALL(.path = "/v1/internal/ui/nodes");
	const char *version = leader->view.self.version;

	if (!leader->view.members_known)
		return err_set(err, ERR_UNAVAILABLE, "%s did not return its member list", leader->name);
	if (read_list(request, &call, &stream, "read access to all services and nodes", err) < 0)
		return err_wrap(err, "cannot read the catalog");
	if (call.is_filtered)
		err_set(&catalog->hidden, ERR_FORBIDDEN, "the ACL token is not allowed to read all services and nodes");
	else if (version && strstr(version, "+ent"))
		err_set(&catalog->hidden, ERR_REFUSED,
		        "with Consul Enterprise, only the token's namespace and partition are read");
	else if (applications_check_rights(request->client, request->access, leader, WORDS("service", "node"),
	                                   request->deadline_ms, &catalog->hidden, err) < 0)
		return -1;
	gaps_add(&catalog->gaps, GAP_CATALOG, "other instances", &catalog->hidden, NULL);
	catalog_take_members(catalog, &leader->view);
	return 0;
}

/*
 * Returns whether the auth method belongs to this Kubernetes cluster. Its host must be kubernetes.default.svc, which
 * leads to the API server of the cluster in which the servers run. Its CA must also be this cluster's CA (`authority`),
 * because a method restored from another cluster's snapshot can have the same host.
 */
static bool is_own_method(const cJSON *method, const char *authority)
{
	static const char *const hosts[] = { "https://kubernetes.default.svc", "https://kubernetes.default.svc:443",
		                             NULL };
	const char *host = json_string_at(method, "Config.Host"), *trusted = json_string_at(method, "Config.CACert");
	_cleanup_err_ struct err unreadable = ERR_INIT;
	bool is_same = false;

	return str_equal(json_string_at(method, "Type"), "kubernetes") && host && str_is_one_of(host, hosts) &&
	       trusted && authority && certificate_is_part(trusted, authority, &is_same, &unreadable) == 0 && is_same;
}

static int read_methods(const struct catalog_request *request, const struct server *leader, const struct strv *names,
                        struct catalog *catalog, struct err *err)
{
	_cleanup_free_ char *root_path =
	    kube_object_path(KUBE_CONFIGMAPS, request->state->namespace_name, "kube-root-ca.crt");
	_cleanup_json_ cJSON *root = NULL;

	if (kube_get_visible(request->client, root_path, request->deadline_ms, &root, err) < 0)
		return -1;
	if (!root)
		gaps_skip(&catalog->gaps, GAP_CATALOG, "cannot read configmap/kube-root-ca.crt",
		          "which auth methods belong to this cluster");
	for (size_t i = 0; i < names->count; i++) {
		_cleanup_free_ char *path = format_url("/v1/acl/auth-method/", names->items[i], "");
		_cleanup_agent_call_ struct agent_call call = AGENT_CALL(.path = path);
		_cleanup_json_secret_ cJSON *method = NULL;

		if (agent_call(request->client, leader, request->access, &call, request->deadline_ms, err) < 0)
			return -1;
		method = json_parse_or_null(buf_text(&call.answer), call.answer.len);
		if (is_own_method(method, json_string_at(root, "data|ca.crt")))
			strv_add(&catalog->own_methods, names->items[i]);
		if (!str_is_one_of(json_string_or(method, "MaxTokenTTL", ""), WORDS("", "0s")))
			strv_add(&catalog->limited_methods, names->items[i]);
	}
	return 0;
}

static int read_tokens(const struct catalog_request *request, const struct server *leader, struct catalog *catalog,
                       struct err *err)
{
	_cleanup_(json_stream_release) struct json_stream stream =
	    JSON_STREAM(.take_item = catalog_take_token, .context = catalog);
	_cleanup_agent_call_ struct agent_call call = AGENT_CALL(.path = "/v1/acl/tokens");
	_cleanup_strv_ struct strv methods = STRV_INIT;

	if (leader->view.self.acls_enabled == 0) {
		gaps_skip(&catalog->gaps, GAP_CATALOG, "ACLs are disabled", "tokens");
		return 0;
	}
	if (read_list(request, &call, &stream, "acl = \"write\"", err) < 0)
		return err_wrap(err, "cannot read the ACL tokens");
	catalog->tokens_read_at = call.answered_at;
	ARRAY_FOR_EACH (entry, catalog->entries, catalog->count) {
		entry->is_shared &= leader->view.self.datacenters != 1;
		if (entry->kind == ENTRY_TOKEN)
			strv_add_once(&methods, entry->group);
	}
	for (size_t i = 0; i < request->word->methods.count; i++)
		if (!strv_contains(&methods, request->word->methods.items[i]))
			gaps_skip(&catalog->gaps, GAP_CATALOG, NULL,
			          "the auth method %s, because it has no login tokens to check",
			          request->word->methods.items[i]);
	return methods.count > 0 ? read_methods(request, leader, &methods, catalog, err) : 0;
}

/* ------------------------------------------------------------------------------------------ Kubernetes */

static void add_item(struct pod_index *index, enum kube_resource resource, const cJSON *item)
{
	if (resource == KUBE_PODS)
		pod_index_add_pod(index, item);
	else if (resource == KUBE_NODES)
		pod_index_add_node(index, item);
	else
		pod_index_add_ingress(index, item);
}

struct page_reader {
	enum kube_resource resource;
	struct pod_index *index;
	int64_t count;
};

static int index_page(void *context, const cJSON *page, struct err *err)
{
	struct page_reader *reader = context;

	reader->count += cJSON_GetArraySize(json_get(page, "items"));
	if (json_int_at(page, "metadata.remainingItemCount", 0) > CATALOG_MAX - reader->count)
		return err_set(err, ERR_TOO_LARGE, "the number of objects exceeds the plugin's limit of %d %s",
		               CATALOG_MAX, kube_resource_type(reader->resource)->plural);
	JSON_FOR_EACH (item, json_get(page, "items"))
		add_item(reader->index, reader->resource, item);
	return 0;
}

static int read_pages(const struct catalog_request *request, enum kube_resource resource, const char *namespace_name,
                      struct pod_index *index, struct err *err)
{
	_cleanup_free_ char *path = kube_list_path(resource, namespace_name, NULL);
	struct page_reader reader = { resource, index, resource == KUBE_PODS ? (int64_t)index->count : 0 };

	return kube_read_pages(request->client, path, request->deadline_ms, index_page, &reader, err);
}

/*
 * Handles the error err from listing `what`. Returns 0 if the command can continue without the list, and records the
 * list as not checked.
 */
static int go_without(struct catalog *catalog, const char *what, struct err *err)
{
	if (err->kind == ERR_INTERRUPTED || err->kind == ERR_TOO_LARGE)
		return -1;
	gaps_add(&catalog->gaps, GAP_CATALOG, what, err, NO_LIST);
	err_release(err);
	return 0;
}

static int read_pods(const struct catalog_request *request, struct catalog *catalog, struct pod_index *index,
                     struct err *err)
{
	_cleanup_strv_ struct strv namespaces = STRV_INIT;

	index->listed_ms = clock_monotonic_ms();
	index->has_all_pods = read_pages(request, KUBE_PODS, NULL, index, err) == 0;
	if (index->has_all_pods)
		return 0;
	if (err->kind != ERR_FORBIDDEN)
		return go_without(catalog, "pods", err);
	gaps_add(&catalog->gaps, GAP_CATALOG, "pods in all namespaces", err, NO_LIST);
	err_release(err);
	pod_index_release(index);
	strv_add(&namespaces, request->state->namespace_name);
	ARRAY_FOR_EACH (entry, catalog->entries, catalog->count)
		if (entry->namespace_name)
			strv_add_once(&namespaces, entry->namespace_name);
	for (size_t i = 0; i < namespaces.count; i++) {
		if (read_pages(request, KUBE_PODS, namespaces.items[i], index, err) == 0)
			strv_add(&index->namespaces, namespaces.items[i]);
		else if (go_without(catalog, "pods in some of the namespaces that Consul's entries refer to", err) < 0)
			return -1;
	}
	return 0;
}

/*
 * Returns true if the Ingresses must be listed to identify the address of a service instance. This is the case if
 * catalog sync registered the instance for a pod, but the instance's IP address belongs to no pod or node. The address
 * might then belong to an Ingress.
 */
static bool needs_ingresses(const struct catalog *catalog, const struct pod_index *index)
{
	ARRAY_FOR_EACH (entry, catalog->entries, catalog->count)
		if (entry->is_synced && entry->pod && cidr_is_address(entry->address) &&
		    !strv_search(&index->addresses, entry->address) && !strv_search(&index->nodes, entry->address))
			return true;
	return false;
}

static int read_kubernetes(const struct catalog_request *request, struct catalog *catalog, struct pod_index *index,
                           struct err *err)
{
	if (read_pods(request, catalog, index, err) < 0)
		return -1;
	if (catalog->count > catalog->counts[ENTRY_TOKEN]) {
		index->has_all_nodes = read_pages(request, KUBE_NODES, NULL, index, err) == 0;
		if (!index->has_all_nodes && go_without(catalog, "Kubernetes' nodes", err) < 0)
			return -1;
	}
	pod_index_sort(index);
	if (needs_ingresses(catalog, index)) {
		index->has_all_ingresses = read_pages(request, KUBE_INGRESSES, NULL, index, err) == 0;
		if (!index->has_all_ingresses && go_without(catalog, "Ingresses", err) < 0)
			return -1;
	}
	if (catalog_confirm_missing(request, catalog, index, err) < 0)
		return -1;
	return catalog_count_pods(request, catalog, index, err);
}

/*
 * Returns the name of the pod that runs the node's agent, or NULL if none is found. The plugin sends its ACL token to
 * that agent, so only pods in the servers' namespace are considered. The caller frees the string.
 */
static char *find_agent_pod(const struct cluster_state *state, const struct pod_index *index,
                            const struct catalog_node *node)
{
	_cleanup_free_ char *prefix = xasprintf("%s/", state->namespace_name);

	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (str_equal(server->view.self.name, node->name))
			return xstrdup(server->name);
	ARRAY_FOR_EACH (pod, index->pods, index->count) {
		const char *name =
		    !pod->has_ended && str_starts_with(pod->key, prefix) ? pod->key + strlen(prefix) : NULL;

		if (name &&
		    (node->pod && node->host_ip ? str_equal(name, node->pod) && str_equal(pod->host_ip, node->host_ip)
		                                : str_equal(pod->ip, node->address)))
			return xstrdup(name);
	}
	return NULL;
}

/* ------------------------------------------------------------------------------------------------ both */

static bool waits_for_pod(const struct catalog *catalog)
{
	ARRAY_FOR_EACH (entry, catalog->entries, catalog->count)
		if (entry->reason == REASON_POD_STARTS)
			return true;
	return false;
}

static void complete(const struct cluster_state *state, const struct pod_index *index, struct catalog *catalog)
{
	const struct catalog_node *last = NULL;

	ARRAY_FOR_EACH (entry, catalog->entries, catalog->count) {
		if (entry->kind != ENTRY_INSTANCE || entry_verdict(entry) != ENTRY_DEAD ||
		    !entry->node->has_live_agent || entry->node == last)
			continue;
		entry->node->agent_pod = find_agent_pod(state, index, entry->node);
		last = entry->node;
	}
	if (waits_for_pod(catalog))
		gaps_skip(&catalog->gaps, GAP_CATALOG,
		          "its status has no IP address yet, but one of its containers may already be running",
		          "the address of pod %s", index->starting);
}

/*
 * Decides which catalog entries are dead. The pod list from Kubernetes may omit pods that the user is not allowed to
 * see, which could make a live entry look dead. Detecting such omissions takes additional requests, so
 * catalog_detect_filter is called only if a decision depends on the list being complete.
 */
static int judge_entries(const struct catalog_request *request, struct catalog *catalog, struct pod_index *index,
                         struct err *err)
{
	bool relies_on_list = false;

	catalog_judge(catalog, index, request->word, request->unused);
	ARRAY_FOR_EACH (entry, catalog->entries, catalog->count)
		relies_on_list |= catalog_relies_on_list(entry);
	if (!relies_on_list || !index->has_all_pods)
		return 0;
	if (catalog_detect_filter(request, catalog, index, err) < 0)
		return -1;
	if (!index->is_filtered)
		return 0;
	if (request->unused)
		strv_release(request->unused);
	catalog_judge(catalog, index, request->word, request->unused);
	return 0;
}

/*
 * On a busy cluster, some pod is always starting. This function gives those pods time to report their addresses, and
 * replaces the index. Consul is not read again, so the entries are older than every pod that has appeared since.
 */
static int outwait_starting_pods(const struct catalog_request *request, struct catalog *catalog,
                                 struct pod_index *index, struct err *err)
{
	_cleanup_(pod_index_release) struct pod_index earlier = *index;

	*index = (struct pod_index){ 0 };
	if (loop_sleep(kube_client_loop(request->client), POD_REPORT_MS, err) < 0 ||
	    read_kubernetes(request, catalog, index, err) < 0)
		return -1;
	pod_index_rule_out_starting(index, &earlier);
	if (request->unused)
		strv_release(request->unused);
	return judge_entries(request, catalog, index, err);
}

int catalog_read(const struct catalog_request *request, struct catalog *ret_catalog, struct err *err)
{
	const struct server *leader = cluster_state_claimed_leader(request->state);
	_cleanup_(pod_index_release) struct pod_index index = { 0 };

	if (!leader)
		return err_set(err, ERR_UNAVAILABLE, "none of the servers that respond is the leader");
	if (leader->view.via != VIA_TUNNEL)
		return err_set(err, ERR_FORBIDDEN,
		               "reading the catalog requires port forwarding, but %s responded only through exec",
		               leader->name);
	if ((request->with_nodes && read_nodes(request, leader, ret_catalog, err) < 0) ||
	    (request->with_tokens && read_tokens(request, leader, ret_catalog, err) < 0) ||
	    (ret_catalog->count > 0 && read_kubernetes(request, ret_catalog, &index, err) < 0) ||
	    judge_entries(request, ret_catalog, &index, err) < 0)
		return -1;
	if (waits_for_pod(ret_catalog) && clock_monotonic_ms() + POD_REPORT_MS < request->deadline_ms &&
	    outwait_starting_pods(request, ret_catalog, &index, err) < 0)
		return -1;
	complete(request->state, &index, ret_catalog);
	return 0;
}

int catalog_count_instances(struct kube_client *client, const struct access *access, struct cluster_state *state,
                            int64_t deadline_ms, struct err *err)
{
	static const struct user_word none = { 0 };
	const struct catalog_request request = { .client = client,
		                                 .access = access,
		                                 .state = state,
		                                 .with_nodes = true,
		                                 .word = &none,
		                                 .deadline_ms = deadline_ms };
	struct instance_counts *counts = &state->diagnostics.instances;
	_cleanup_(catalog_release) struct catalog catalog = { 0 };
	_cleanup_strv_ struct strv unchecked = STRV_INIT;

	/* A missing leader is reported by another finding. */
	if (!cluster_state_claimed_leader(state))
		return 0;
	if (catalog_read(&request, &catalog, &counts->err) < 0)
		return counts->err.kind == ERR_INTERRUPTED ? err_move(err, &counts->err) : 0;
	catalog_count(&catalog, counts);
	gaps_list(&catalog.gaps, &unchecked);
	if (unchecked.count > 0 && (err_is_set(&catalog.hidden) || counts->of[ENTRY_UNKNOWN] > 0))
		err_set(&counts->err, ERR_FAILED, "%s", unchecked.items[0]);
	return 0;
}
