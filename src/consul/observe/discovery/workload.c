#include "consul/observe/discovery/workload.h"

#include <stdlib.h>

#include "consul/observe/discovery/statefulset.h"
#include "consul/model/settings/agent_settings.h"
#include "consul/model/labels.h"
#include "util/json.h"
#include "util/mem.h"

void workload_release(struct workload *workload)
{
	free(workload->name);
	err_release(&workload->otherwise);
	*workload = (struct workload)WORKLOAD_INIT;
}

/* Returns true if the pod's configuration shows that the pod runs a Consul server. */
static bool runs_server(const struct kube_pod *pod, const cJSON *config_maps)
{
	_cleanup_agent_settings_ struct agent_settings agent = AGENT_SETTINGS_INIT;

	agent_settings_of_pod(pod, config_maps, &agent);
	return agent.kind == AGENT_SERVER;
}

/* This struct holds the workloads of a namespace that run servers. */
struct found {
	struct strv sets;       /* The names of the StatefulSets. */
	char *service;          /* Their common headless Service, or NULL if they use different Services. */
	struct workload *items; /* The Deployments and DaemonSets. */
	size_t count;
	/*
	 * The name of a server pod that deploy did not create and that belongs to no StatefulSet, Deployment or
	 * DaemonSet, or NULL.
	 */
	char *unsupported;
	/* The name of a cluster that deploy created and whose server pods have lost their StatefulSet, or NULL. */
	char *orphaned;
};

static void found_release(struct found *found)
{
	strv_release(&found->sets);
	free(found->service);
	ARRAY_FOR_EACH (item, found->items, found->count)
		free(item->name);
	free(found->items);
	free(found->unsupported);
	free(found->orphaned);
}

/* ------------------------------------------------------------------------------------ several StatefulSets */

static int list_sets(const struct workload_input *input, struct found *ret, struct err *err)
{
	const cJSON *items;

	if (kube_list_items(input->sets, &items, err) < 0)
		return -1;
	JSON_FOR_EACH (item, items) {
		_cleanup_(kube_statefulset_release) struct kube_statefulset set = KUBE_STATEFULSET_INIT;

		if (kube_statefulset_decode(item, &set, err) < 0)
			return -1;
		if (discover_runs_servers(&set, input->config_maps)) {
			if (ret->sets.count == 0)
				ret->service = xstrdup_null(set.service_name);
			else if (!str_equal(ret->service, set.service_name))
				replace_string(&ret->service, NULL);
			strv_add(&ret->sets, set.name);
		}
	}
	strv_sort(&ret->sets);
	return 0;
}

/* ------------------------------------------------------------------------------------ Deployments and others */

static void add_once(struct found *found, enum kube_workload kind, const char *name)
{
	ARRAY_FOR_EACH (item, found->items, found->count)
		if (item->kind == kind && str_equal(item->name, name))
			return;
	*ARRAY_PUSH(found->items, found->count) = (struct workload){ .kind = kind, .name = xstrdup(name) };
}

static int find_in_pods(const struct workload_input *input, struct found *ret, struct err *err)
{
	const cJSON *items;

	if (kube_list_items(input->pods, &items, err) < 0)
		return -1;
	JSON_FOR_EACH (item, items) {
		_cleanup_(kube_pod_release) struct kube_pod pod = KUBE_POD_INIT;
		enum kube_workload kind = KUBE_STATEFULSET;

		if (kube_pod_decode(item, &pod, err) < 0)
			return -1;
		if (runs_server(&pod, input->config_maps)) {
			_cleanup_free_ char *name = kube_pod_workload(item, &kind);

			if (!name && manifest_is_ours(item))
				replace_string(
				    &ret->orphaned,
				    xstrdup_null(json_string_at(item, "metadata.labels|app.kubernetes.io/instance")));
			else if (!name)
				replace_string(&ret->unsupported, xstrdup(pod.name));
			else if (kind != KUBE_STATEFULSET)
				add_once(ret, kind, name);
		}
	}
	return 0;
}

void workload_missing(const struct workload_input *input, struct strv *ret_names)
{
	JSON_FOR_EACH (item, json_get(input->pods, "items")) {
		_cleanup_agent_settings_ struct agent_settings agent = AGENT_SETTINGS_INIT;
		_cleanup_err_ struct err ignored = ERR_INIT;
		_cleanup_(kube_pod_release) struct kube_pod pod = KUBE_POD_INIT;

		if (kube_pod_decode(item, &pod, &ignored) == 0)
			agent_settings_of_pod(&pod, NULL, &agent);
		if (agent.is_agent && agent.kind == AGENT_UNKNOWN)
			strv_merge(ret_names, &agent.missing);
	}
}

void workload_list_servers(const cJSON *pods, const cJSON *config_maps, struct strv *ret_names)
{
	JSON_FOR_EACH (item, json_get(pods, "items")) {
		_cleanup_err_ struct err ignored = ERR_INIT;
		_cleanup_(kube_pod_release) struct kube_pod pod = KUBE_POD_INIT;
		enum kube_workload kind;
		_cleanup_free_ char *name = kube_pod_workload(item, &kind);
		/* HashiCorp's chart sets `server` in a ConfigMap, which may not have been read. */
		const bool is_labelled = str_equal(json_string_at(item, "metadata.labels.app"), "consul") &&
		                         str_equal(json_string_at(item, "metadata.labels.component"), "server");

		if (name && !strv_contains(ret_names, name) &&
		    (is_labelled || (kube_pod_decode(item, &pod, &ignored) == 0 && runs_server(&pod, config_maps))))
			strv_add(ret_names, name);
	}
}

/* ---------------------------------------------------------------------------------------------- which one */

/* Returns a new string such as "DaemonSet a and Deployment b". */
static char *list_found(const struct found *found)
{
	_cleanup_strv_ struct strv names = STRV_INIT;

	for (size_t i = 0; i < found->count; i++)
		strv_addf(&names, "%s %s", kube_workload_kind(found->items[i].kind), found->items[i].name);
	strv_sort(&names);
	return strv_join(&names, ", ", " and ");
}

static int choose_found(const struct workload_input *input, const struct found *found, struct workload *ret,
                        struct err *err)
{
	_cleanup_free_ char *list = list_found(found);

	for (size_t i = 0; i < found->count; i++) {
		if (str_equal(found->items[i].name, input->wanted) || (found->count == 1 && !input->is_explicit)) {
			*ret = (struct workload){ .kind = found->items[i].kind, .name = xstrdup(found->items[i].name) };
			return 0;
		}
	}
	if (found->sets.count > 0)
		return 0;
	if (found->count > 0) {
		err_set(err, ERR_NOT_FOUND, "no workload named \"%s\" runs Consul servers in namespace \"%s\"",
		        input->wanted, input->namespace_name);
		return err_hint(err, "these workloads run Consul servers: %s; %s", list,
		                input->is_explicit ? "use one of these names" : "select one of them with --name");
	}
	if (found->orphaned) {
		err_set(err, ERR_NOT_FOUND,
		        "the pods of cluster \"%s\" in namespace \"%s\" have no StatefulSet, which can happen if a "
		        "change to their volumes was interrupted; their health was not checked",
		        found->orphaned, input->namespace_name);
		return printed_hint(
		    err, (struct command_target){ input->connection, input->namespace_name, found->orphaned, false },
		    "run the interrupted command again; or, to recreate only the StatefulSet without restarting its "
		    "pods: kubectl consul deploy {set}");
	}
	if (!found->unsupported)
		return 0;
	err_set(err, ERR_NOT_FOUND,
	        "pod \"%s\" in namespace \"%s\" runs a Consul server, but belongs to no StatefulSet, Deployment or "
	        "DaemonSet",
	        found->unsupported, input->namespace_name);
	return printed_hint(err, (struct command_target){ input->connection, input->namespace_name, NULL, false },
	                    "only StatefulSets, Deployments and DaemonSets are supported; to query the server "
	                    "directly: kubectl exec %s {namespace} -- consul operator raft list-peers",
	                    found->unsupported);
}

int workload_find(const struct workload_input *input, struct workload *ret, struct err *err)
{
	_cleanup_(found_release) struct found found = { 0 };

	if (list_sets(input, &found, err) < 0)
		return -1;
	if (found.sets.count > 1 && !input->is_explicit && !str_is_empty(found.service))
		*ret = (struct workload){ .name = xstrdup(found.sets.items[0]), .sets = found.sets.count };
	if (found.sets.count > 0 && !input->is_explicit)
		return 0;
	if (find_in_pods(input, &found, err) < 0)
		return -1;
	return choose_found(input, &found, ret, err);
}

int workload_refuse(const struct workload_input *input, const struct workload *workload, struct err *err)
{
	err_set(err, ERR_FAILED,
	        "%s \"%s\" runs the Consul servers in namespace \"%s\", and this command works with "
	        "StatefulSets only",
	        kube_workload_kind(workload->kind), workload->name, input->namespace_name);
	return err_hint(err, "to learn how to move these servers to a StatefulSet, run: kubectl consul explain move");
}
