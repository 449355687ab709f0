#include "consul/model/inventory/collect.h"

#include "consul/model/inventory/ca_holders.h"
#include "consul/model/inventory/client_secrets.h"
#include "consul/model/labels.h"
#include "consul/model/owners/injector.h"
#include "consul/model/redact.h"
#include "consul/model/tls/client_copy.h"
#include "kube/objects/containers.h"
#include "kube/objects/exits.h"
#include "util/json.h"

#define LABEL(name) "metadata.labels|" name

static void add_own_source(struct collector *collector, const char *kind, const char *suffix, const char *key,
                           bool is_token)
{
	const struct cluster_state *state = collector->state;
	_cleanup_free_ char *name = xasprintf("%s%s", state->set.name, suffix);

	known_sources_add(&collector->known, state->namespace_name, kind, name, key, is_token);
}

void collector_init(struct collector *collector, struct cluster_state *state)
{
	const struct kube_source *ca = &state->inventory.ca.source;

	*collector = (struct collector){ .state = state };
	strv_add(&collector->services, state->set.name);
	strv_addf(&collector->services, "%s-client", state->set.name);
	if (state->set.service_name)
		strv_add(&collector->services, state->set.service_name);
	ARRAY_FOR_EACH (service, state->diagnostics.clients.services, state->diagnostics.clients.service_count)
		if (service->selects_servers)
			strv_add(&collector->services, service->name);

	add_own_source(collector, "secret", "-tls", MANIFEST_KEY_AUTHORITY, false);
	add_own_source(collector, "configmap", AUTHORITY_CONFIGMAP_SUFFIX, MANIFEST_KEY_AUTHORITY, false);
	add_own_source(collector, "secret", "-agent", MANIFEST_AGENT_FILE, true);
	add_own_source(collector, "secret", "-dataplane", MANIFEST_KEY_TOKEN, true);
	if (ca->name)
		known_sources_add(&collector->known, state->namespace_name, ca->kind, ca->name, ca->key, false);
	JSON_FOR_EACH (secret, state->inventory.secrets)
		client_secret_add_sources(secret, ca_is_needed_with(state, secret), &collector->known);
}

static int compare_workloads(const void *a, const void *b)
{
	const struct inventory_workload *left = a, *right = b;
	int order = strcmp(left->namespace_name, right->namespace_name);

	if (left->component != right->component)
		return left->component < right->component ? -1 : 1;
	return order ? order : strcmp(left->name, right->name);
}

void collector_finish(struct collector *collector)
{
	struct inventory *inventory = collector->state ? &collector->state->inventory : NULL;

	if (inventory && inventory->count > 1)
		qsort(inventory->workloads, inventory->count, sizeof(*inventory->workloads), compare_workloads);
	strv_release(&collector->services);
	known_sources_release(&collector->known);
}

/* ---------------------------------------------------------------------------------- what belongs here */

/*
 * Returns the component label of a pod of HashiCorp's chart, or NULL. The chart is recognized by the label "chart",
 * because the Helm value nameOverride changes the label "app".
 */
static const char *chart_component(const cJSON *pod)
{
	if (!str_equal(json_string_at(pod, LABEL("chart")), "consul-helm"))
		return NULL;
	return json_string_at(pod, LABEL("component"));
}

static const char *gateway_of(const cJSON *pod)
{
	if (!str_equal(json_string_at(pod, LABEL(INJECTOR_GATEWAY_LABEL)), "true"))
		return NULL;
	return json_string_at(pod, LABEL("gateway.consul.hashicorp.com/name"));
}

static bool is_own_agent(const cJSON *pod)
{
	return str_equal(json_string_at(pod, LABEL("app.kubernetes.io/name")), CLIENT_AGENT_NAME) &&
	       str_equal(json_string_at(pod, LABEL("app.kubernetes.io/component")), "client");
}

/*
 * A client agent is recognized by its command or by its pod's labels. The labels identify the agent even if its command
 * is broken.
 */
bool collect_classify(const cJSON *pod, enum component *ret_component)
{
	const char *label = gateway_of(pod) ? "api-gateway" : chart_component(pod);

	if (str_equal(label, "client") || is_own_agent(pod) ||
	    (!str_equal(label, "server") && pod_runs_client_agent(pod)))
		*ret_component = COMPONENT_AGENT;
	else if (!label || str_equal(label, "server") || pod_agent_container(pod))
		return false;
	else if (str_equal(label, "connect-injector"))
		*ret_component = COMPONENT_INJECTOR;
	else if (str_equal(label, "sync-catalog"))
		*ret_component = COMPONENT_SYNC;
	else
		*ret_component = str_ends_with(label, "-gateway") ? COMPONENT_GATEWAY : COMPONENT_CONTROLLER;
	return true;
}

static bool is_mesh_pod(const cJSON *pod)
{
	return str_equal(json_string_at(pod, LABEL(INJECTOR_STATUS_LABEL)), "injected");
}

void collect_neighbors(const cJSON *pods, const cJSON *set, struct cluster_state *state)
{
	const char *own_release = json_string_at(set, "spec.template." LABEL("release"));

	replace_string(&state->inventory.release, xstrdup_null(own_release));
	JSON_FOR_EACH (pod, json_get(pods, "items")) {
		const char *name = json_string_at(pod, "metadata.name"),
		           *release = json_string_at(pod, LABEL("release"));
		const char *service = json_string_at(pod, "spec.subdomain");

		if (!name || !pod_agent_container(pod) || pod_runs_client_agent(pod) ||
		    cluster_state_server_by_name(state, name))
			continue;
		if (release && !str_equal(release, own_release))
			strv_add_once(&state->inventory.neighbors, release);
		if (service)
			strv_add_once(&state->inventory.neighbors, service);
	}
}

static struct fact match_addresses(const struct collector *collector, const cJSON *pod, const char *namespace_name,
                                   const struct strv *services)
{
	_cleanup_strv_ struct strv addresses = STRV_INIT;

	client_server_addresses(pod, namespace_name, &addresses);
	return client_addresses_match(&addresses, namespace_name, services, collector->state->namespace_name);
}

static bool belongs(const struct collector *collector, const cJSON *pod, const char *namespace_name,
                    enum component component)
{
	const struct cluster_state *state = collector->state;
	const struct strv *neighbors = &state->inventory.neighbors;
	const struct fact match = match_addresses(collector, pod, namespace_name, &collector->services);
	const bool is_at_home = str_equal(namespace_name, state->namespace_name);
	const char *release = json_string_at(pod, LABEL("release"));
	const struct inventory_workload *injector = inventory_first(&state->inventory, COMPONENT_INJECTOR);

	if (fact_is_yes(match) || component == COMPONENT_APPLICATION)
		return true;
	/*
	 * Before consul-k8s 1.0, the spec of a mesh pod contains no server address, because the pod uses the agent on
	 * its node. Such a pod is assumed to belong to this installation if the installation has an injector.
	 */
	if (component == COMPONENT_MESH || gateway_of(pod))
		return fact_is_unknown(match) && injector;
	/* The chart can install its CNI plugin, which has no server address, in another namespace. */
	if (!is_at_home)
		return str_equal(chart_component(pod), "cni") && injector && str_equal(release, injector->release);
	if (is_own_agent(pod))
		return str_equal(json_string_at(pod, LABEL("app.kubernetes.io/instance")), state->set.name);
	if (chart_component(pod) && release && state->inventory.release &&
	    !str_equal(release, state->inventory.release))
		return false;
	return !(release && strv_contains(neighbors, release)) &&
	       !fact_is_yes(match_addresses(collector, pod, namespace_name, neighbors));
}

/* ------------------------------------------------------------------------------------------- workloads */

static cJSON *template_of(const cJSON *pod)
{
	cJSON *labels = cJSON_Duplicate(json_at(pod, "metadata.labels"), true);

	return json_object("metadata", json_object("labels", labels, NULL), "spec",
	                   cJSON_Duplicate(json_get(pod, "spec"), true), NULL);
}

/* Adds a workload to the inventory and returns it. pod is a pod or a pod template. */
static struct inventory_workload *add_workload(struct collector *collector, const char *namespace_name,
                                               const char *name, enum component component, const cJSON *pod)
{
	struct inventory *inventory = &collector->state->inventory;
	struct inventory_workload *workload = ARRAY_PUSH(inventory->workloads, inventory->count);

	*workload = (struct inventory_workload){
		.component = component,
		.namespace_name = xstrdup(namespace_name),
		.name = xstrdup(name),
		.release = chart_component(pod) ? xstrdup_null(json_string_at(pod, LABEL("release"))) : NULL,
		.is_ours = is_own_agent(pod),
		.gateway = xstrdup_null(gateway_of(pod)),
		.uses_servers = match_addresses(collector, pod, namespace_name, &collector->services),
		.joins_only_here =
		    client_joins_only(pod, namespace_name, &collector->services, collector->state->namespace_name),
		.template = component < COMPONENT_MESH ? template_of(pod) : NULL,
		.credentials = credentials_read(pod, namespace_name, &collector->known),
		.secret_use = client_secret_use_of(inventory->secrets, json_get(pod, "spec"), namespace_name),
	};
	return workload;
}

static const cJSON *condition_of(const cJSON *object, const char *type)
{
	return json_find(json_at(object, "status.conditions"), "type", type);
}

/* Records agents in another namespace that join an address from a Secret or ConfigMap, which is not read. */
static void note_undecided(const struct collector *collector, const cJSON *pod, const char *namespace_name,
                           const char *name)
{
	_cleanup_free_ char *subject =
	    xasprintf("whether %s in namespace %s joins these servers", name, namespace_name);
	_cleanup_strv_ struct strv addresses = STRV_INIT;
	_cleanup_err_ struct err reason = ERR_INIT;

	client_server_addresses(pod, namespace_name, &addresses);
	if (addresses.count > 0 && addresses.items[0][0] == '$' && !strchr(addresses.items[0], '.'))
		err_set(&reason, ERR_FAILED, "its spec does not contain the address");
	inventory_add_gap(&collector->state->inventory, subject, &reason);
}

static void add_controller(struct collector *collector, const struct kube_statefulset *controller, const cJSON *json)
{
	const cJSON *template = json_at(json, "spec.template");
	const char *failure = json_string_at(condition_of(json, "ReplicaFailure"), "message");
	_cleanup_free_ char *name = xasprintf("%s/%s", kube_workload_word(controller->workload), controller->name);
	struct inventory_workload *workload;
	enum component component;

	if (!controller->namespace_name || !controller->uid || str_equal(controller->uid, collector->state->set.uid) ||
	    json_at(json, "metadata.deletionTimestamp") || !collect_classify(template, &component) ||
	    inventory_find(&collector->state->inventory, controller->namespace_name, name))
		return;
	if (!belongs(collector, template, controller->namespace_name, component)) {
		if (component == COMPONENT_AGENT)
			note_undecided(collector, template, controller->namespace_name, name);
		return;
	}
	workload = add_workload(collector, controller->namespace_name, name, component, template);
	workload->desired = controller->replicas;
	workload->ready = json_int_at(json, "status.numberReady", controller->ready_replicas);
	workload->uid = xstrdup(controller->uid);
	workload->selector = xstrdup_null(controller->selector);
	workload->failure = failure ? redact_quote(failure) : NULL;
	workload->created_at = controller->created_at;
	owner_read(json, &workload->owner);
	workload->is_on_delete = str_equal(json_string_at(json, "spec.updateStrategy.type"), "OnDelete");
	workload->is_updating = json_int_at(json, "status.updatedNumberScheduled", 0) <
	                        json_int_at(json, "status.currentNumberScheduled", 0);
}

void collect_controllers(struct collector *collector, enum kube_workload kind, const cJSON *list)
{
	JSON_FOR_EACH (json, json_get(list, "items")) {
		_cleanup_(kube_statefulset_release) struct kube_statefulset controller = KUBE_STATEFULSET_INIT;
		_cleanup_err_ struct err unreadable = ERR_INIT;

		if (kube_workload_decode(json, kind, &controller, &unreadable) == 0)
			add_controller(collector, &controller, json);
		inventory_add_gap(&collector->state->inventory, "some workloads", &unreadable);
	}
}

/* ------------------------------------------------------------------------------------------------ pods */

static const char *intern_ca(struct inventory *inventory, const struct kube_pod *pod)
{
	const char *pem = NULL;

	ARRAY_FOR_EACH (container, pod->init_containers, pod->init_count)
		pem = pem ? pem : kube_container_env(container, COPIED_CA_VARIABLE);
	ARRAY_FOR_EACH (container, pod->containers, pod->container_count)
		pem = pem ? pem : kube_container_env(container, COPIED_CA_VARIABLE);
	if (str_is_empty(pem))
		return NULL;
	ARRAY_FOR_EACH (known, inventory->copied_cas.items, inventory->copied_cas.count)
		if (str_equal(*known, pem))
			return *known;
	strv_add(&inventory->copied_cas, pem);
	return inventory->copied_cas.items[inventory->copied_cas.count - 1];
}

static int64_t oldest_start(const struct kube_pod *pod)
{
	int64_t oldest = 0;

	ARRAY_FOR_EACH (container, pod->containers, pod->container_count)
		if (container->running && (oldest == 0 || container->started_at < oldest))
			oldest = container->started_at;
	return oldest;
}

static char *problem_of(const struct kube_pod *pod)
{
	const struct kube_container *container = pod->ready ? NULL : kube_pod_unready_container(pod, NULL);
	_cleanup_free_ char *text = NULL;

	if (pod->unscheduled_message)
		text = xasprintf("is Pending: %s", pod->unscheduled_message);
	else if (container && !container->running && kube_container_ran_out_of_memory(container))
		text = xasprintf("exceeded the memory limit of container %s (OOMKilled)", container->name);
	else if (container && container->waiting_message && !str_equal(container->waiting_reason, "CrashLoopBackOff"))
		text = xasprintf("cannot start container %s: %s", container->name, container->waiting_message);
	return text ? redact_quote(text) : NULL;
}

/* Returns the init container that has run without completing, or NULL. An application's own ones do not count. */
static const struct kube_container *unfinished_init_container(const struct kube_pod *pod, enum component component)
{
	const struct kube_container *blocker = kube_pod_blocker(pod);

	if (!blocker || !kube_container_has_run(blocker))
		return NULL;
	return component < COMPONENT_MESH || str_starts_with(blocker->name, "consul-") ? blocker : NULL;
}

static char *crashes_of(const struct kube_container *crashing, const struct kube_container *initializing)
{
	if (initializing && initializing->restarts == 0)
		return xasprintf("init container %s has not completed", initializing->name);
	return crashing || initializing ? kube_container_restarts_text(initializing ? initializing : crashing) : NULL;
}

/* Takes ownership of the contents of `pod` if they are worth keeping. */
static void keep_details(const struct cluster_state *state, const struct inventory_workload *workload,
                         struct kube_pod *pod, const char *agent)
{
	struct inventory_pod *added = &workload->pods[workload->pod_count - 1];

	if ((added->ready && added->restarts == 0) || workload->component == COMPONENT_APPLICATION ||
	    (workload->component == COMPONENT_MESH && !str_equal(workload->namespace_name, state->namespace_name)))
		return;
	added->details = xcalloc(1, sizeof(*pod));
	*added->details = *pod;
	*pod = (struct kube_pod)KUBE_POD_INIT;
	added->agent = agent ? kube_pod_container(added->details, agent) : NULL;
}

static char *pinned_node(const cJSON *pod)
{
	const cJSON *rule = json_at(pod, "spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution");
	const cJSON *field = json_first(json_get(json_first(json_get(rule, "nodeSelectorTerms")), "matchFields"));

	return xstrdup_null(cJSON_GetStringValue(json_first(json_get(field, "values"))));
}

static void add_to_workload(struct cluster_state *state, struct inventory_workload *workload, struct kube_pod *pod,
                            const cJSON *json)
{
	const struct kube_container *initializing = unfinished_init_container(pod, workload->component);
	const struct kube_container *crashing = kube_pod_crashing(pod, NULL, state->taken_at);
	const cJSON *agent = pod_agent_container(json);

	ARRAY_FOR_EACH (known, workload->pods, workload->pod_count)
		if (str_equal(known->name, pod->name))
			return;
	*ARRAY_PUSH(workload->pods, workload->pod_count) = (struct inventory_pod){
		.name = xstrdup(pod->name),
		.uid = xstrdup_null(pod->uid),
		.node = xstrdup_null(pod->node),
		.wanted_node = str_equal(pod->owner_kind, "DaemonSet") ? pinned_node(json) : NULL,
		.ip = xstrdup_null(pod->ip),
		.host_ip = xstrdup_null(pod->host_ip),
		.member_name = agent ? client_member_name(json, agent) : NULL,
		.problem = problem_of(pod),
		.ca_pem = intern_ca(&state->inventory, pod),
		.created_at = pod->created_at,
		.started_at = oldest_start(pod),
		.ready_since_at = json_time_at(condition_of(json, "Ready"), "lastTransitionTime"),
		.restarts = kube_pod_restarts(pod),
		.crashes = crashes_of(crashing, initializing),
		.keeps_restarting = crashing && crashing->running,
		.ready = pod->ready,
		.is_initializing = initializing,
		.deleting = pod->deleting,
		.node_lost = pod->node_lost,
		.has_node_address = pod_agent_has_host_port(json),
	};
	workload->pods_known = true;
	if (!workload->uid && !pod->deleting) {
		workload->desired++;
		workload->ready += pod->ready;
	}
	keep_details(state, workload, pod, json_string_at(agent, "name"));
}

static bool uses_known_source(const struct collector *collector, const cJSON *pod, const char *namespace_name)
{
	_cleanup_(credentials_release) struct held_credentials credentials =
	    credentials_read(pod, namespace_name, &collector->known);
	struct client_secret_use use =
	    client_secret_use_of(collector->state->inventory.secrets, json_get(pod, "spec"), namespace_name);

	strv_release(&use.containers);
	return use.secret || credentials_are_known(&credentials, namespace_name, &collector->known);
}

static bool classify_pod(const struct collector *collector, const cJSON *pod, const char *namespace_name,
                         enum component *ret_component)
{
	if (collect_classify(pod, ret_component))
		return true;
	*ret_component = is_mesh_pod(pod) ? COMPONENT_MESH : COMPONENT_APPLICATION;
	return *ret_component == COMPONENT_MESH ||
	       (collector->state->inventory.has_holders && uses_known_source(collector, pod, namespace_name));
}

/*
 * Returns false for terminated pods and for the pods of Jobs. A Job's pod never needs a restart to get new credentials,
 * because it exits by itself, and the next pod starts with the current credentials.
 */
static bool is_long_lived(const struct kube_pod *pod)
{
	return !str_equal(pod->owner_kind, "Job") && !str_equal(pod->phase, "Succeeded") &&
	       !str_equal(pod->phase, "Failed");
}

static void add_pod(struct collector *collector, const cJSON *json)
{
	struct inventory *inventory = &collector->state->inventory;
	const char *namespace_name = json_string_at(json, "metadata.namespace");
	_cleanup_(kube_pod_release) struct kube_pod pod = KUBE_POD_INIT;
	_cleanup_err_ struct err unreadable = ERR_INIT;
	_cleanup_free_ char *name = NULL;
	struct inventory_workload *workload;
	enum component component;

	if (!namespace_name || !classify_pod(collector, json, namespace_name, &component))
		return;
	if (kube_pod_decode(json, &pod, &unreadable) < 0) {
		inventory_add_gap(inventory, "some pods", &unreadable);
		return;
	}
	if (!is_long_lived(&pod) || (str_equal(namespace_name, collector->state->namespace_name) &&
	                             cluster_state_server_by_name(collector->state, pod.name)))
		return;
	name = pod_workload_name(json, &pod);
	workload = inventory_find(inventory, namespace_name, name);
	if (!workload && belongs(collector, json, namespace_name, component))
		workload = add_workload(collector, namespace_name, name, component, json);
	if (workload)
		add_to_workload(collector->state, workload, &pod, json);
}

void collect_pods(struct collector *collector, const cJSON *list)
{
	JSON_FOR_EACH (pod, json_get(list, "items"))
		add_pod(collector, pod);
}

/* ------------------------------------------------------------------------------------------------ jobs */

/* The chart's jobs retry by themselves, and normally finish within this time. */
#define JOB_RUNS_S ((int64_t)120)

static const char *job_of(const cJSON *pod)
{
	return chart_component(pod) ? json_string_at(pod, LABEL("job-name")) : NULL;
}

static bool has_succeeded(const cJSON *pods, const char *job)
{
	JSON_FOR_EACH (pod, json_get(pods, "items"))
		if (str_equal(job_of(pod), job) && str_equal(json_string_at(pod, "status.phase"), "Succeeded"))
			return true;
	return false;
}

void collect_jobs(const struct collector *collector, const cJSON *pods)
{
	struct cluster_state *state = collector->state;
	struct chart_job *newest = &state->inventory.unfinished_job;
	int64_t newest_at = -1;

	JSON_FOR_EACH (pod, json_get(pods, "items")) {
		const char *job = job_of(pod), *name = json_string_at(pod, "metadata.name");
		const char *container = json_string_at(json_first(kube_containers(pod)), "name");
		const int64_t created_at = json_time_at(pod, "metadata.creationTimestamp");
		const bool has_failed = str_equal(json_string_at(pod, "status.phase"), "Failed");
		_cleanup_(kube_pod_release) struct kube_pod decoded = KUBE_POD_INIT;
		_cleanup_err_ struct err invalid = ERR_INIT;

		if (!job || !name || !container || created_at <= newest_at ||
		    (!has_failed && state->taken_at - created_at < JOB_RUNS_S) || has_succeeded(pods, job) ||
		    !belongs(collector, pod, state->namespace_name, COMPONENT_CONTROLLER))
			continue;
		newest_at = created_at;
		replace_string(&newest->name, xasprintf("job/%s", job));
		replace_string(&newest->pod, xstrdup(name));
		replace_string(&newest->problem,
		               kube_pod_decode(pod, &decoded, &invalid) == 0 ? problem_of(&decoded) : NULL);
		replace_string(&newest->quote.container, xstrdup(container));
	}
}
