#include "installation.h"

#include <stdlib.h>

#include "cluster_state.h"
#include "util/clock.h"
#include "util/json.h"

#define DAY_S           ((int64_t)24 * 3600)
#define MESH_NAMESPACES 50

#define FOR_EACH_WORKLOAD(workload_, script_)                                                                          \
	for (const struct scripted_workload *workload_ = (script_)->workloads; (workload_) && (workload_)->name;       \
	     (workload_)++)

static void respond(struct http_answer *answer, cJSON *json)
{
	_cleanup_free_ char *text = json_text_take(json);

	answer->scratch.max = strlen(text) + 1;
	buf_clear(&answer->scratch);
	buf_adds(&answer->scratch, text);
	answer->body = answer->scratch.data;
	answer->length = 0;
}

static cJSON *time_ago(int64_t seconds)
{
	_cleanup_free_ char *text = clock_format_rfc3339(clock_wall_s() - seconds);

	return json_string(text);
}

static const char *namespace_of(const struct installation_script *script, const struct scripted_workload *workload)
{
	return workload->namespace_name ? workload->namespace_name : script->cluster->state.namespace_name;
}

static bool is_requested(const struct apiserver_request *request, const char *namespace_name)
{
	_cleanup_free_ char *part = xasprintf("/namespaces/%s/", namespace_name);

	return !strstr(request->path, "/namespaces/") || strstr(request->path, part);
}

static bool is_agent(const struct scripted_workload *workload)
{
	return str_equal(workload->component, "client");
}

static cJSON *created(const struct scripted_workload *workload)
{
	return time_ago(workload->age_s > 0 ? workload->age_s : 2 * DAY_S);
}

static cJSON *pod_address(const struct installation_script *script, const struct scripted_workload *workload, int index)
{
	return json_stringf("10.9.%d.%d", (int)(workload - script->workloads), index + 1);
}

/* clang-format off */

static cJSON *variable(const char *name, const char *value)
{
	return json_object("name", json_string(name), "value", json_string(value), NULL);
}

static cJSON *labels_of(const struct scripted_workload *workload)
{
	return json_object("app", json_string("consul"), "chart", json_string("consul-helm"), "release", json_string("mesh"),
			   "component", json_string(workload->component), "pod-template-hash", json_string("5d"), NULL);
}

static cJSON *spec_of(const struct scripted_workload *workload)
{
	const char *address = workload->address ? workload->address : "consul.consul.svc";
	cJSON *node = json_object("name", json_string("NODE"),
				  "valueFrom", json_object("fieldRef", json_object("fieldPath", json_string("spec.nodeName"), NULL), NULL),
				  NULL);
	cJSON *args = is_agent(workload) ? json_array(json_string("agent"), json_string("-node=$(NODE)"),
						      json_stringf("-retry-join=%s", address)) : NULL;

	return json_object("containers", json_array(json_object(
		"name", json_string("main"),
		"image", json_string("hashicorp/consul"),
		"args", args,
		"env", json_array(node,
				  is_agent(workload) ? NULL : variable("CONSUL_ADDRESSES", address),
				  is_agent(workload) ? NULL : variable("CONSUL_LOGIN_AUTH_METHOD", "components")),
		NULL)), NULL);
}

static cJSON *controller_of(const struct installation_script *script, const struct scripted_workload *workload)
{
	const int existing = workload->desired - workload->missing, ready = existing - workload->unready;

	return json_object(
		"metadata", json_object("name", json_string(workload->name), "uid", json_string(workload->name),
					"namespace", json_string(namespace_of(script, workload)),
					"creationTimestamp", created(workload), NULL),
		"spec", json_object(
			"replicas", is_agent(workload) ? NULL : json_int(workload->desired),
			"selector", json_object("matchLabels", json_object("component", json_string(workload->component), NULL), NULL),
			"template", json_object("metadata", json_object("labels", labels_of(workload), NULL),
						"spec", spec_of(workload), NULL),
			NULL),
		"status", is_agent(workload) ? json_object("desiredNumberScheduled", json_int(workload->desired),
							   "numberReady", json_int(ready), NULL)
					     : json_object("replicas", json_int(existing), "readyReplicas", json_int(ready), NULL),
		NULL);
}

static cJSON *condition(const char *type, bool holds, cJSON *since, const char *message)
{
	return json_object("type", json_string(type), "status", json_string(holds ? "True" : "False"),
			   "lastTransitionTime", since, "message", json_string(message), NULL);
}

static cJSON *container_status(const char *name, bool ready, bool crashes, cJSON *since)
{
	cJSON *running = json_object("running", json_object("startedAt", since, NULL), NULL);

	if (!crashes)
		return json_object("name", json_string(name), "ready", json_bool(ready), "state", running, NULL);
	cJSON_Delete(running);
	return json_object("name", json_string(name), "ready", json_bool(false), "restartCount", json_int(4),
			   "state", json_object("waiting", json_object("reason", json_string("CrashLoopBackOff"), NULL), NULL),
			   "lastState", json_object("terminated", json_object("exitCode", json_int(1), NULL), NULL), NULL);
}

static cJSON *owner(const char *kind, cJSON *name)
{
	return json_array(json_object("kind", json_string(kind), "name", name, "controller", json_bool(true), NULL));
}

static cJSON *pod_of(const struct installation_script *script, const struct scripted_workload *workload, int index)
{
	const bool ready = index >= workload->unready, pending = !ready && workload->pending;
	cJSON *spec = spec_of(workload);

	json_set(spec, "nodeName", pending ? NULL : json_stringf("worker-%d", index));
	return json_object(
		"metadata", json_object(
			"name", json_stringf("%s-%d", workload->name, index), "uid", json_stringf("%s-%d", workload->name, index),
			"namespace", json_string(namespace_of(script, workload)), "labels", labels_of(workload),
			"creationTimestamp", created(workload),
			"ownerReferences", is_agent(workload) ? owner("DaemonSet", json_string(workload->name))
							      : owner("ReplicaSet", json_stringf("%s-5d", workload->name)),
			NULL),
		"spec", spec,
		"status", pending ? json_object("phase", json_string("Pending"),
						"conditions", json_array(condition("PodScheduled", false, NULL, workload->pending)), NULL)
				  : json_object("phase", json_string("Running"), "podIP", pod_address(script, workload, index),
						"conditions", json_array(condition("Ready", ready, created(workload), NULL)),
						"containerStatuses", json_array(container_status("main", ready, !ready && workload->crashes,
												 created(workload))),
						NULL),
		NULL);
}

/* A real mesh pod has about 15 KB, much of it in managedFields. Raw JSON keeps the server fast. */
static cJSON *managed_fields(void)
{
	static struct buf text = BUF_TEXT;

	if (text.len == 0) {
		for (int i = 0; i < 300; i++)
			buf_addf(&text, "%c\"k:VARIABLE_NUMBER_%d\":{\"f:value\":{}}", i == 0 ? '{' : ',', i);
		buf_addc(&text, '}');
	}
	return cJSON_CreateRaw(buf_text(&text));
}

static cJSON *mesh_pod(const struct installation_script *script, size_t index)
{
	const bool waits = script->mesh_pods_wait;
	cJSON *fields = managed_fields(), *env = json_array(variable("CONSUL_ADDRESSES", "consul.consul.svc"),
								 variable("CONSUL_LOGIN_AUTH_METHOD", "applications"));
	cJSON *completed = json_object("name", json_string("consul-connect-inject-init"), "state",
				       json_object("terminated", json_object("exitCode", json_int(0), "reason", json_string("Completed"), NULL), NULL), NULL);

	if (waits) {
		cJSON_Delete(completed);
		completed = container_status("consul-connect-inject-init", false, true, NULL);
	}
	return json_object(
		"metadata", json_object(
			"name", json_stringf("app%zu-%zu", index / 2, index), "uid", json_stringf("mesh-%zu", index),
			"namespace", json_stringf("team-%zu", index / 2 % MESH_NAMESPACES), "creationTimestamp", time_ago(DAY_S),
			"labels", json_object("consul.hashicorp.com/connect-inject-status", json_string("injected"),
					      "pod-template-hash", json_string("5d"), NULL),
			"ownerReferences", owner("ReplicaSet", json_stringf("app%zu-5d", index / 2)),
			"managedFields", json_array(json_object("fieldsV1", fields, NULL)),
			NULL),
		"spec", json_object(
			"nodeName", json_string("worker-0"),
			"initContainers", json_array(json_object("name", json_string("consul-connect-inject-init"), "env", env, NULL)),
			"containers", json_array(json_object("name", json_string("app"), NULL)),
			NULL),
		"status", json_object("phase", json_string(waits ? "Pending" : "Running"),
				      "conditions", json_array(condition("Ready", !waits, time_ago(DAY_S), NULL)),
				      "initContainerStatuses", json_array(completed), NULL),
		NULL);
}

static cJSON *list_of(cJSON *items, cJSON *next)
{
	return json_object("kind", json_string("List"), "metadata", json_object("continue", next, NULL), "items", items, NULL);
}

static void list_webhooks(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	const struct installation_script *script = context;

	(void)request;
	respond(answer, list_of(!script->failure_policy ? cJSON_CreateArray() : json_array(json_object(
		"metadata", json_object("name", json_string("mesh-consul-connect-injector"), NULL),
		"webhooks", json_array(json_object(
			"name", json_string(INSTALLATION_WEBHOOK),
			"failurePolicy", json_string(script->failure_policy),
			"clientConfig", json_object("caBundle", json_string(script->ca_bundle), "service", json_object("name", json_string("injector"), "namespace", json_string(script->cluster->state.namespace_name), NULL), NULL),
			NULL)),
		NULL)), NULL));
}

/* clang-format on */

static void list_controllers(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	const struct installation_script *script = context;
	cJSON *items = cJSON_CreateArray();

	FOR_EACH_WORKLOAD (workload, script)
		if (is_agent(workload) == str_ends_with(request->path, "daemonsets") &&
		    is_requested(request, namespace_of(script, workload)))
			cJSON_AddItemToArray(items, controller_of(script, workload));
	respond(answer, list_of(items, NULL));
}

static void list_sets(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	const struct installation_script *script = context;

	cluster_list_sets(script->cluster, request, answer);
}

static void list_mesh_pods(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	const struct installation_script *script = context;
	_cleanup_free_ char *from = apiserver_request_query(request, "continue", 0);
	_cleanup_free_ char *limit = apiserver_request_query(request, "limit", 0);
	const size_t first = from ? strtoul(from, NULL, 10) : 0;
	const size_t end = limit ? first + strtoul(limit, NULL, 10) : script->mesh_pods;
	cJSON *items = cJSON_CreateArray();

	for (size_t i = first; i < end && i < script->mesh_pods; i++)
		cJSON_AddItemToArray(items, mesh_pod(script, i));
	respond(answer, list_of(items, end < script->mesh_pods ? json_stringf("%zu", end) : NULL));
}

static void list_pods(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	const struct installation_script *script = context;
	cJSON *list;

	if (strstr(request->query, "fieldSelector")) {
		respond(answer, list_of(cJSON_CreateArray(), NULL));
		return;
	}
	if (is_requested(request, script->cluster->state.namespace_name))
		cluster_list_pods(script->cluster, request, answer);
	list = answer->body ? cJSON_Parse(answer->body) : list_of(cJSON_CreateArray(), NULL);
	FOR_EACH_WORKLOAD (workload, script)
		for (int i = 0; i < workload->desired - workload->missing; i++)
			if (is_requested(request, namespace_of(script, workload)))
				cJSON_AddItemToArray(json_member(list, "items"), pod_of(script, workload, i));
	if (script->pod && is_requested(request, script->cluster->state.namespace_name))
		cJSON_AddItemToArray(json_member(list, "items"), cJSON_Parse(script->pod));
	respond(answer, list);
}

static void respond_with_log(const struct scripted_workload *workload, const struct apiserver_request *request,
                             struct http_answer *answer)
{
	answer->scratch.max = BUF_TEXT_MAX;
	for (int64_t ago_s = 50; workload->log && ago_s >= 0; ago_s -= 10) {
		_cleanup_free_ char *time = clock_format_rfc3339(clock_wall_s() - ago_s);

		if (strstr(request->query, "timestamps"))
			buf_addf(&answer->scratch, "%s ", time);
		buf_addf(&answer->scratch, "%s %s\n", time, workload->log);
	}
	answer->content_type = "text/plain";
	answer->body = buf_text(&answer->scratch);
}

static void get_pod(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	const struct installation_script *script = context;

	FOR_EACH_WORKLOAD (workload, script) {
		_cleanup_free_ char *prefix = xasprintf("/pods/%s-", workload->name);
		const char *found = strstr(request->path, prefix);

		if (!found || str_ends_with(request->path, "/portforward"))
			continue;
		if (str_ends_with(request->path, "/log"))
			respond_with_log(workload, request, answer);
		else
			respond(answer, pod_of(script, workload, (int)strtol(found + strlen(prefix), NULL, 10)));
		return;
	}
	answer->status = HTTP_PASS;
}

static void list_events(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	const struct installation_script *script = context;
	_cleanup_json_ cJSON *events = cJSON_Parse(script->events ? script->events : "[]");
	cJSON *items = cJSON_CreateArray();

	JSON_FOR_EACH (event, events) {
		cJSON *item;

		if (!is_requested(request, json_string_at(event, "involvedObject.namespace")))
			continue;
		item = cJSON_Duplicate(event, true);
		json_set(item, "lastTimestamp", time_ago(json_int_at(event, "ago", 5)));
		cJSON_AddItemToArray(items, item);
	}
	respond(answer, list_of(items, NULL));
}

static void list_members(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	const struct installation_script *script = context;
	_cleanup_json_ cJSON *further = cJSON_Parse(script->members ? script->members : "[]");
	cJSON *members;

	cluster_ask_agent(script->cluster, request, answer);
	members = cJSON_Parse(answer->body);
	JSON_FOR_EACH (member, further)
		cJSON_AddItemToArray(members, cJSON_Duplicate(member, true));
	FOR_EACH_WORKLOAD (workload, script)
		for (int i = workload->unready;
		     is_agent(workload) && !workload->is_outside && i < workload->desired - workload->missing; i++)
			cJSON_AddItemToArray(members,
			                     json_object("Name", json_stringf("worker-%d", i), "Addr",
			                                 pod_address(script, workload, i), "Port", json_int(8301),
			                                 "Status", json_int(1), "Tags",
			                                 json_object("role", json_string("node"), NULL), NULL));
	respond(answer, members);
}

void installation_add(struct cluster *cluster, struct installation_script *script)
{
	const struct apiserver_route routes[] = {
		{ .pod = "*", .path = "/v1/agent/members", .make = list_members },
		{ .path = "/apis/apps/v1/*daemonsets", .make = list_controllers },
		{ .path = "/apis/apps/v1/*deployments", .make = list_controllers },
		{ .path = "*/mutatingwebhookconfigurations", .make = list_webhooks },
		{ .path = "/api/v1/pods", .query = "connect-inject-status", .make = list_mesh_pods },
		{ .path = "/api/v1/*pods", .make = list_pods },
		{ .path = "/api/v1/namespaces/*/pods/*", .make = get_pod },
		{ .path = "/apis/apps/v1/statefulsets", .make = list_sets },
		{ .path = "/api/v1/*events", .make = list_events },
	};

	script->cluster = cluster;
	for (size_t i = 0; i < ARRAY_SIZE(routes); i++) {
		script->routes[i] = routes[i];
		script->routes[i].context = script;
	}
	apiserver_add(cluster_api(cluster), script->routes, NULL, NULL);
}
