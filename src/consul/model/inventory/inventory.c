#include "consul/model/inventory/inventory.h"

#include "util/format.h"
#include "util/json.h"

const char *component_name(enum component component)
{
	static const char *const names[COMPONENTS] = {
		[COMPONENT_AGENT] = "agent",
		[COMPONENT_INJECTOR] = "injector",
		[COMPONENT_SYNC] = "sync",
		[COMPONENT_CONTROLLER] = "controller",
		[COMPONENT_GATEWAY] = "gateway",
		[COMPONENT_MESH] = "mesh",
		[COMPONENT_APPLICATION] = "application",
	};

	return names[component];
}

struct inventory_workload *inventory_find(const struct inventory *inventory, const char *namespace_name,
                                          const char *name)
{
	ARRAY_FOR_EACH (workload, inventory->workloads, inventory->count)
		if (str_equal(workload->name, name) && str_equal(workload->namespace_name, namespace_name))
			return workload;
	return NULL;
}

const struct inventory_workload *inventory_first(const struct inventory *inventory, enum component component)
{
	ARRAY_FOR_EACH (workload, inventory->workloads, inventory->count)
		if (workload->component == component)
			return workload;
	return NULL;
}

const struct inventory_workload *inventory_at(const struct inventory *inventory, const char *address)
{
	ARRAY_FOR_EACH (workload, inventory->workloads, inventory->count)
		ARRAY_FOR_EACH (pod, workload->pods, workload->pod_count)
			if (pod->ip && str_equal(pod->ip, address) && !str_equal(pod->ip, pod->host_ip))
				return workload;
	return NULL;
}

struct inventory_webhook *inventory_own_webhook(const struct inventory *inventory, const char *home)
{
	const struct inventory_workload *injector = inventory_first(inventory, COMPONENT_INJECTOR);

	ARRAY_FOR_EACH (webhook, inventory->webhooks, inventory->webhook_count)
		if (injector ? str_equal(webhook->injector_namespace, injector->namespace_name)
		             : webhook->lacks_injector && str_equal(webhook->injector_namespace, home))
			return webhook;
	return NULL;
}

/* ------------------------------------------------------------------------------------------- readiness */

int64_t inventory_missing_pods(const struct inventory_workload *workload)
{
	const int64_t missing = workload->desired - (int64_t)workload->pod_count;

	return workload->pods_known && missing > 0 ? missing : 0;
}

const struct inventory_pod *inventory_unready_pod(const struct inventory_workload *workload)
{
	const struct inventory_pod *oldest = NULL;

	ARRAY_FOR_EACH (pod, workload->pods, workload->pod_count) {
		if (pod->ready || pod->deleting || pod->node_lost ||
		    (workload->component >= COMPONENT_MESH && !pod->is_initializing))
			continue;
		if (!oldest || pod->created_at < oldest->created_at)
			oldest = pod;
	}
	return oldest;
}

bool inventory_is_unready(const struct inventory_workload *workload)
{
	return inventory_unready_pod(workload) || (workload->uid && workload->ready < workload->desired);
}

/* --------------------------------------------------------------------------------------------- members */

bool inventory_pod_is_member(const struct inventory_pod *pod, const struct member *member)
{
	return !member->is_server && pod->ip &&
	       (str_equal(member->address, pod->ip) ||
	        (pod->has_node_address && str_equal(member->address, pod->host_ip)));
}

/*
 * A client member matches if it has the Consul node name from the pod spec, the pod's name, or the Kubernetes node's
 * name. The last two are accepted because a configuration file can override the name from the pod spec, and usually
 * sets it to one of them.
 */
bool inventory_pod_has_name(const struct inventory_pod *pod, const struct member *member)
{
	return !member->is_server && (str_equal(member->name, pod->member_name) || str_equal(member->name, pod->name) ||
	                              str_equal(member->name, pod->node));
}

const struct inventory_pod *inventory_find_agent(const struct inventory *inventory, const struct member *member,
                                                 inventory_member_test *matches,
                                                 const struct inventory_workload **ret_workload)
{
	ARRAY_FOR_EACH (workload, inventory->workloads, inventory->count) {
		if (workload->component != COMPONENT_AGENT)
			continue;
		ARRAY_FOR_EACH (pod, workload->pods, workload->pod_count) {
			if (pod->deleting || pod->node_lost || !matches(pod, member))
				continue;
			if (ret_workload)
				*ret_workload = workload;
			return pod;
		}
	}
	return NULL;
}

bool inventory_knows_agent_pods(const struct inventory *inventory)
{
	ARRAY_FOR_EACH (workload, inventory->workloads, inventory->count)
		if (workload->component == COMPONENT_AGENT && !workload->pods_known)
			return false;
	return true;
}

void inventory_members_without_pod(const struct inventory *inventory, const struct agent_view *view, struct strv *names)
{
	ARRAY_FOR_EACH (member, view->members, view->member_count)
		if (!member->is_server && member->status == MEMBER_ALIVE &&
		    !machines_find(&inventory->machines, member->name) &&
		    !inventory_find_agent(inventory, member, inventory_pod_is_member, NULL) &&
		    !inventory_find_agent(inventory, member, inventory_pod_has_name, NULL))
			strv_add(names, member->name);
}

/* ----------------------------------------------------------------------------------------------- texts */

char *inventory_workload_text(const struct inventory_workload *workload, const char *home)
{
	if (str_equal(workload->namespace_name, home))
		return xstrdup(workload->name);
	return xasprintf("%s in namespace %s", workload->name, workload->namespace_name);
}

bool inventory_can_restart(const struct inventory_workload *workload)
{
	return str_starts_with(workload->name, "deployment/") || str_starts_with(workload->name, "daemonset/") ||
	       str_starts_with(workload->name, "statefulset/");
}

char *inventory_restart_command(const struct inventory_workload *workload, struct command_target target)
{
	_cleanup_free_ char *word = shell_quote(workload->name);

	if (!inventory_can_restart(workload))
		return inventory_workload_text(workload, NULL);
	target.namespace_name = workload->namespace_name;
	return printed_text(target, "kubectl rollout restart %s {namespace}", word);
}

static bool has_mesh_gateway(const struct inventory *inventory)
{
	ARRAY_FOR_EACH (workload, inventory->workloads, inventory->count)
		if (str_equal(json_string_at(workload->template, "metadata.labels.component"), "mesh-gateway"))
			return true;
	return false;
}

bool inventory_peering_may_use_pods(const struct inventory *inventory, const struct peering *peering)
{
	if (!peering_is_established(peering) || peering->address)
		return false;
	if (!peering->acceptor_id)
		return !has_mesh_gateway(inventory);
	/* Mesh gateways do not listen on the servers' gRPC ports. */
	ARRAY_FOR_EACH (address, peering->server_addresses.items, peering->server_addresses.count)
		if (str_ends_with(*address, ":8502") || str_ends_with(*address, ":8503"))
			return true;
	return false;
}

struct gap *inventory_add_gap(struct inventory *inventory, const char *subject, const struct err *reason)
{
	return gaps_add(&inventory->gaps, GAP_CLIENTS, subject, reason, INVENTORY_DENIAL);
}

/* --------------------------------------------------------------------------------------------- release */

void inventory_event_release(struct inventory_event *event)
{
	free(event->object);
	free(event->reason);
	free(event->message);
	*event = (struct inventory_event){ 0 };
}

static void workload_release(struct inventory_workload *workload)
{
	ARRAY_FOR_EACH (pod, workload->pods, workload->pod_count) {
		free(pod->name);
		free(pod->uid);
		free(pod->node);
		free(pod->wanted_node);
		free(pod->ip);
		free(pod->host_ip);
		free(pod->member_name);
		free(pod->problem);
		free(pod->crashes);
		if (pod->details)
			kube_pod_release(pod->details);
		free(pod->details);
		strv_release(&pod->warnings);
	}
	free(workload->pods);
	free(workload->namespace_name);
	free(workload->name);
	free(workload->release);
	free(workload->gateway);
	free(workload->uid);
	free(workload->selector);
	free(workload->failure);
	owner_release(&workload->owner);
	json_free_secret(workload->template);
	credentials_release(&workload->credentials);
	strv_release(&workload->secret_use.containers);
	inventory_event_release(&workload->event);
}

void inventory_release(struct inventory *inventory)
{
	ARRAY_FOR_EACH (workload, inventory->workloads, inventory->count)
		workload_release(workload);
	free(inventory->workloads);
	ARRAY_FOR_EACH (webhook, inventory->webhooks, inventory->webhook_count) {
		free(webhook->configuration);
		free(webhook->name);
		free(webhook->injector_namespace);
		free(webhook->event_namespace);
		strv_release(&webhook->rejected);
		inventory_event_release(&webhook->event);
	}
	free(inventory->webhooks);
	gaps_release(&inventory->gaps);
	client_pods_release(&inventory->inspected);
	machines_release(&inventory->machines);
	datacenters_release(&inventory->datacenters);
	json_free_secret(inventory->secrets);
	strv_release(&inventory->copied_cas);
	ca_copies_release(&inventory->ca);
	strv_release(&inventory->neighbors);
	free(inventory->release);
	free(inventory->unfinished_job.name);
	free(inventory->unfinished_job.pod);
	free(inventory->unfinished_job.problem);
	container_quote_release(&inventory->unfinished_job.quote);
	*inventory = (struct inventory){ 0 };
}
