/* Findings 6xx report whether clients can use the cluster. */
#include "consul/health/diagnosis.h"

#include <inttypes.h>

#include "consul/health/evidence/log_quotes.h"
#include "consul/health/remedies/remedy.h"
#include "consul/model/parse.h"
#include "consul/model/ports.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"

/* ------------------------------------------------------------------------------------------- Services */

/*
 * Returns a server that uses the newest pod template and has reported its listen addresses, or NULL if there is none.
 */
static const struct server *find_example(const struct diagnosis *diagnosis)
{
	FOR_EACH_SERVER (info, diagnosis)
		if (info->server->view.self.network.listens.count > 0 && !info->server->other &&
		    !cluster_state_has_old_pod(diagnosis->state, info->server))
			return info->server;
	return NULL;
}

/*
 * Returns the pod's port number that a Service port targets, or 0 if no container declares a port with the target's
 * name.
 */
static int64_t target_of(const struct service_port *port, const struct kube_pod *pod)
{
	for (size_t i = 0; port->target_name && i < pod->container_count; i++)
		for (size_t k = 0; k < pod->containers[i].port_count; k++)
			if (str_equal(pod->containers[i].ports[k].name, port->target_name))
				return pod->containers[i].ports[k].number;
	return port->target;
}

/*
 * Returns the reason why a Service port does not reach the server, as a new string. Returns NULL if the port works, or
 * if that is unknown.
 *
 * Only clear faults are reported. Manifests often list ports that are disabled in Consul. Also, if the pod has other
 * containers, one of them may listen on the port or forward connections.
 */
static char *fault_of(const struct service_view *service, const struct service_port *port, const struct server *server)
{
	int64_t target = target_of(port, &server->pod);
	enum listening listening = parse_listening(&server->view.self.network.listens, target);
	bool is_for_clients =
	    !service->is_headless && (port->port == 80 || port->port == 443 || port->port == 53 ||
	                              port->port == PORT_HTTP || port->port == PORT_HTTPS || port->port == PORT_DNS);
	bool is_alone = server->pod.container_count == 1 && !kube_pod_has_sidecar(&server->pod);

	if (listening == LISTENS_ON_LOOPBACK && is_alone)
		return xasprintf("Consul listens on port %" PRId64 " only on its loopback address (client_addr)",
		                 target);
	if (is_for_clients && target == 0 && port->target_name && is_alone)
		return xasprintf("the pods have no port named %s", port->target_name);
	if (is_for_clients && listening == LISTENS_NOT && is_alone &&
	    (service->port_count == 1 || !port_is_consuls(target)))
		return xasprintf("the Service targets port %" PRId64 ", where Consul does not listen", target);
	return NULL;
}

static void advise_edit(const struct diagnosis *diagnosis, const struct service_view *service, struct finding *finding)
{
	_cleanup_free_ char *object = xasprintf("service/%s", service->name);

	remedy_edit_object(diagnosis, object, finding);
}

static void check_ports(struct diagnosis *diagnosis, const struct service_view *service, const struct server *server)
{
	for (size_t i = 0; i < service->port_count; i++) {
		_cleanup_free_ char *fault = fault_of(service, &service->ports[i], server);
		struct finding *finding;

		if (!fault)
			continue;
		finding =
		    diagnosis_add(diagnosis, FINDING_SERVICE_NO_SERVERS, NULL,
		                  "port %" PRId64 " of Service %s does not forward connections to the Consul servers",
		                  service->ports[i].port, service->name);
		finding_set_cause(finding, "%s", fault);
		if (parse_listening(&server->view.self.network.listens, target_of(&service->ports[i], &server->pod)) ==
		    LISTENS_ON_LOOPBACK)
			remedy_edit_set(diagnosis, "client_addr 0.0.0.0", finding);
		else
			advise_edit(diagnosis, service, finding);
		return;
	}
}

/*
 * Returns whether the Service selects a client workload, and so is not meant to select the servers. If such a Service
 * has no endpoints, the cause is that the workload has no pods, and another finding reports that.
 */
static bool selects_client_workload(const struct cluster_state *state, const struct service_view *service)
{
	_cleanup_strv_ struct strv pairs = STRV_INIT;

	strv_split(&pairs, service->selector, ',');
	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count) {
		size_t matches = 0;

		JSON_FOR_EACH (label, json_at(workload->template, "metadata.labels")) {
			_cleanup_free_ char *pair =
			    xasprintf("%s=%s", label->string, cJSON_IsString(label) ? label->valuestring : "");

			matches += strv_contains(&pairs, pair);
		}
		if (matches == pairs.count && str_equal(workload->namespace_name, state->namespace_name))
			return true;
	}
	return false;
}

static void check_services(struct diagnosis *diagnosis)
{
	const struct cluster_state *state = diagnosis->state;
	const struct client_access *clients = &state->diagnostics.clients;
	const struct server *example = find_example(diagnosis);
	struct finding *finding;

	if (clients->lacks_governing) {
		finding = diagnosis_add(diagnosis, FINDING_SERVICE_NO_SERVERS, NULL,
		                        "Service %s, which provides the DNS names of the server pods, does not exist",
		                        state->set.service_name);
		remedy_own_object(diagnosis, finding);
	}
	ARRAY_FOR_EACH (service, clients->services, clients->service_count) {
		if (service->selects_servers && example)
			check_ports(diagnosis, service, example);
		if (service->selects_servers || selects_client_workload(state, service))
			continue;
		finding = diagnosis_add(diagnosis, FINDING_SERVICE_NO_SERVERS, NULL, "Service %s has no endpoints",
		                        service->name);
		finding->is_advisory = true; /* The Service may be a leftover that no client uses. */
		finding_set_cause(finding, "no pod has the labels %s; the servers have %s", service->selector,
		                  state->set.selector);
		advise_edit(diagnosis, service, finding);
	}
}

/* ------------------------------------------------------------------------------------------------ DNS */

static void check_dns(struct diagnosis *diagnosis)
{
	const struct client_access *clients = &diagnosis->state->diagnostics.clients;
	const struct server *leader = diagnosis->assessment->leader;
	struct finding *finding;

	if (!clients->dns_name || clients->dns_code == 0 || !leader || !diagnosis_works(diagnosis))
		return;
	finding = diagnosis_add(diagnosis, FINDING_DNS_FAILS, NULL,
	                        "Consul's DNS does not resolve %s, which should always exist", clients->dns_name);
	finding_add_evidence(finding, EVIDENCE_TEST, "%s responds with %s; no other name was tried",
	                     clients->dns_server,
	                     clients->dns_code == DNS_NXDOMAIN   ? "NXDOMAIN"
	                     : clients->dns_code == DNS_SERVFAIL ? "SERVFAIL"
	                                                         : "an error");
	finding_set_lookup(finding, "kubectl consul logs {set}");
	if (clients->dns_code != DNS_NXDOMAIN || leader->view.self.acls_enabled != 1 ||
	    leader->view.self.acls_allow != 0)
		return;
	finding_set_cause(finding,
	                  "ACLs deny by default, and DNS queries have no token that can read services and nodes; the "
	                  "command below gives all clients this read access, over HTTP as well as DNS");
	finding_set_command(finding, "kubectl consul client dns {set}");
}

/* ------------------------------------------------------------------------------------------ instances */

static void check_dead_instances(struct diagnosis *diagnosis)
{
	const struct instance_counts *counts = &diagnosis->state->diagnostics.instances;
	const size_t dead = counts->of[ENTRY_DEAD], passing = counts->dead_passing;
	_cleanup_free_ char *names = list_names(&counts->dead_services);
	struct finding *finding;

	if (dead == 0)
		return;
	if (passing > 0)
		finding = diagnosis_add(diagnosis, FINDING_DEAD_INSTANCES, NULL,
		                        "lookups still return %zu of %zu dead service instance%s: %s", passing, dead,
		                        PLURAL(dead), names);
	else
		finding = diagnosis_add(diagnosis, FINDING_DEAD_INSTANCES, NULL,
		                        "the catalog has %zu dead service instance%s, %s passing: %s", dead,
		                        PLURAL(dead), dead == 1 ? "which is not" : "none of them", names);
	finding_set_cause(
	    finding,
	    "their pods were deleted, have terminated or were replaced, but the instances were not deregistered");
	finding_set_command(finding, "kubectl consul reap --services {set}");
}

static void check_doubtful_instances(struct diagnosis *diagnosis)
{
	const struct instance_counts *counts = &diagnosis->state->diagnostics.instances;
	_cleanup_free_ char *names = list_names(&counts->doubtful_services);
	struct finding *finding;

	if (counts->doubtful == 0)
		return;
	finding = diagnosis_add(diagnosis, FINDING_DOUBTFUL_INSTANCES, NULL,
	                        "%zu service instance%s may be dead (a health check fails, or no pod was found in this "
	                        "Kubernetes cluster): %s",
	                        counts->doubtful, PLURAL(counts->doubtful), names);
	finding_set_command(finding, "kubectl consul reap --services --dry-run {set}");
	finding->is_about_checks = true;
}

static void check_pod_names(struct diagnosis *diagnosis)
{
	const struct strv *services = &diagnosis->state->diagnostics.instances.pod_named_services;
	_cleanup_free_ char *list = list_names(services);
	struct finding *finding;

	if (services->count == 0)
		return;
	finding = diagnosis_add(diagnosis, FINDING_POD_NAME_ADDRESS, NULL,
	                        "the registered address of %s is the name of a pod", list);
	finding_set_cause(finding, "Kubernetes DNS does not resolve a pod's name; register the pod's IP address for "
	                           "the service and for its check (in Spring Cloud, with prefer-ip-address)");
	remedy_explain(finding);
}

/* Advises `reap` only if a pod may be gone, and links the finding to the pod names that explain it. */
static void explain_unhealthy(const struct diagnosis *diagnosis, struct finding *finding)
{
	const struct diagnostics *seen = &diagnosis->state->diagnostics;
	bool all_have_pod_names = true;

	remedy_explain(finding);
	ARRAY_FOR_EACH (service, seen->clients.unhealthy, seen->clients.unhealthy_count) {
		all_have_pod_names &= strv_contains(&seen->instances.pod_named_services, service->name);
		if (!strv_contains(&seen->instances.running_services, service->name))
			finding_set_lookup(finding, "kubectl consul reap --services --dry-run -o wide {set}");
	}
	FOR_EACH_FINDING (cause, diagnosis)
		if (all_have_pod_names && finding_is(cause, FINDING_POD_NAME_ADDRESS))
			finding->cause_id = cause->id;
}

static void check_unhealthy_services(struct diagnosis *diagnosis)
{
	const struct client_access *clients = &diagnosis->state->diagnostics.clients;
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *list = NULL;
	struct finding *finding;

	ARRAY_FOR_EACH (service, clients->unhealthy, clients->unhealthy_count)
		strv_addf(&names, "%s (%zu critical)", service->name, service->instances);
	if (names.count == 0)
		return;
	list = list_names(&names);
	finding = diagnosis_add(diagnosis, FINDING_SERVICE_UNHEALTHY, NULL,
	                        "lookups find no healthy instance of service%s %s", PLURAL(names.count), list);
	ARRAY_FOR_EACH (service, clients->unhealthy, clients->unhealthy_count)
		if (service->output)
			finding_add_evidence(finding, EVIDENCE_STATE, "a health check of %s reports: %s", service->name,
			                     service->output);
	explain_unhealthy(diagnosis, finding);
}

/* ---------------------------------------------------------------------------------------- connections */

/*
 * Reports a client that has reached the per-client connection limit. The loopback address is excluded, because the
 * finding too-many-connections reports it.
 */
static bool check_client_connections(struct diagnosis *diagnosis, struct server_info *info)
{
	const struct server_diagnostics *seen = &info->server->diagnostics;
	const int64_t limit = info->server->view.self.connections_max;
	_cleanup_strv_ struct strv addresses = STRV_INIT;
	_cleanup_free_ char *client = NULL;
	struct finding *finding;

	if (!seen->busiest_client || limit <= 0 || seen->its_connections < limit ||
	    parse_address_is_loopback(seen->busiest_client))
		return false;
	finding = diagnosis_add(diagnosis, FINDING_CLIENT_AT_LIMIT, info,
	                        "%s accepts no more connections from one of its clients", server_name(info));
	strv_add(&addresses, seen->busiest_client);
	client = finding_name_senders(finding, diagnosis, &addresses, diagnosis->state->taken_at);
	finding_set_cause(finding, "%s holds %" PRId64 " connections, and http_max_conns_per_client is %" PRId64,
	                  client, seen->its_connections, limit);
	remedy_connections(diagnosis, limit, finding);
	return false;
}

const struct diagnosis_check client_checks[] = {
	{ .cluster = check_services },          { .cluster = check_dns },
	{ .cluster = check_dead_instances },    { .cluster = check_doubtful_instances },
	{ .cluster = check_pod_names },         { .cluster = check_unhealthy_services },
	{ .server = check_client_connections }, { 0 },
};
