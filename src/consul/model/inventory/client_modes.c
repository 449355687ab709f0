#include "consul/model/inventory/client_modes.h"

#include "consul/model/inventory/ca_holders.h"
#include "consul/model/inventory/client_secrets.h"
#include "consul/model/inventory/federation.h"
#include "consul/model/labels.h"
#include "consul/model/tls/client_copy.h"
#include "util/json.h"

void client_modes_release(struct client_modes *clients)
{
	ARRAY_FOR_EACH (client, clients->items, clients->count) {
		free(client->name);
		free(client->command);
	}
	free(clients->items);
	*clients = (struct client_modes){ 0 };
}

/* Takes ownership of name. */
static struct client_mode *add_client(struct client_modes *clients, enum client_kind kind, char *name)
{
	struct client_mode *client = ARRAY_PUSH(clients->items, clients->count);

	client->kind = kind;
	client->name = name;
	return client;
}

static void read_secret(const cJSON *secret, struct client_mode *client)
{
	if (str_equal(json_string_at(secret, "metadata.labels|" CLIENT_LABEL_KIND), "prometheus"))
		client->kind = CLIENT_PROMETHEUS;
	client->has_token =
	    fact_of(json_at(secret, "data|CONSUL_HTTP_TOKEN") || json_at(secret, "data|" MANIFEST_KEY_TOKEN));
	if (client_secret_is_edited(secret, "CONSUL_HTTP_ADDR"))
		return;
	client->uses_agent = json_at(secret, "metadata.annotations|" CLIENT_ANNOTATION_THROUGH);
	client->uses_tls = fact_of(json_at(secret, "data|" MANIFEST_KEY_AUTHORITY));
}

/* Returns whether a pod may still use earlier contents of the Secret. */
static bool started_before(const struct inventory_workload *workload, const cJSON *secret)
{
	const int64_t written_at = json_time_at(owner_last_writer(secret, "fieldsV1.f:data"), "time");

	ARRAY_FOR_EACH (pod, workload->pods, workload->pod_count)
		if (!pod->deleting && pod->started_at > 0 && pod->started_at < written_at)
			return true;
	return false;
}

static void read_application(const struct inventory_workload *workload, struct client_mode *client)
{
	client->kind = CLIENT_APPLICATION;
	read_secret(workload->secret_use.secret, client);
	if (started_before(workload, workload->secret_use.secret))
		client->uses_tls = client->has_token = fact_unknown("a pod is older than its Secret");
	else if (fact_is_yes(client->uses_tls) && !workload->secret_use.mounts_ca)
		client->uses_tls = fact_unknown("the pods do not mount the CA");
}

static bool mounts_token(const cJSON *volumes)
{
	JSON_FOR_EACH (source, json_at(json_named(volumes, "config"), "projected.sources"))
		if (str_equal(json_string_at(json_first(json_at(source, "secret.items")), "key"), MANIFEST_AGENT_FILE))
			return true;
	return false;
}

static void read_agents(const struct cluster_state *state, struct client_mode *client)
{
	const cJSON *volumes = json_at(client->workload->template, "spec.volumes");

	client->kind = CLIENT_AGENTS;
	client->command = printed_text(cluster_state_target(state),
	                               "kubectl consul client agent {set} | kubectl apply -f - {context}");
	if (client->workload->is_updating)
		return;
	client->uses_tls = fact_of(json_named(volumes, "tls"));
	client->has_token = fact_of(mounts_token(volumes));
}

char *client_agents_reset_command(struct command_target target)
{
	return printed_text(target, "kubectl consul client agent {set} | kubectl apply -f - {context} && "
	                            "kubectl consul restart --agents {set}");
}

static void add_workloads(const struct cluster_state *state, struct client_modes *clients)
{
	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count) {
		struct client_mode *client =
		    add_client(clients, CLIENT_OTHER, inventory_workload_text(workload, state->namespace_name));

		client->workload = workload;
		if (workload->is_ours && str_equal(workload->namespace_name, state->namespace_name))
			read_agents(state, client);
		else if (workload->component == COMPONENT_APPLICATION && workload->secret_use.secret)
			read_application(workload, client);
		else if (workload->credentials.token.kind != CREDENTIAL_UNKNOWN)
			client->has_token = fact_of(true);
	}
}

/* The port, the scheme and the use of the token are in the output of `client prometheus`, not in its Secret. */
static void complete_prometheus(struct command_target target, const cJSON *secret, struct client_mode *client)
{
	if (client_secret_has_format(secret, CLIENT_FORMAT_SCRAPE)) {
		client->note = "replace the scrape job in prometheus.yml with the output, and reload Prometheus";
		return;
	}
	replace_string(&client->command, printed_text(target, "%s | kubectl apply -f - {context}", client->command));
	if (client_secret_has_format(secret, CLIENT_FORMAT_OPERATOR))
		client->note = "if you added labels to the PodMonitor and the PrometheusRule, check that they remain";
	else
		client->note = "if Prometheus uses no PodMonitor, add --format scrape-config instead of the pipe, "
		               "replace the scrape job in prometheus.yml with the output, and reload Prometheus";
}

static void add_secrets(const struct cluster_state *state, struct client_modes *clients)
{
	JSON_FOR_EACH (secret, state->inventory.secrets) {
		struct client_mode *client;

		if (str_equal(json_string_at(secret, "metadata.labels|" CLIENT_LABEL_KIND), CLIENT_KIND_UI))
			continue;
		client = add_client(clients, CLIENT_SECRET, client_secret_text(secret));
		client->command = client_secret_command(cluster_state_target(state), secret);
		read_secret(secret, client);
		if (client->kind == CLIENT_PROMETHEUS)
			complete_prometheus(cluster_state_target(state), secret, client);
	}
}

static void add_schedule(const struct cluster_state *state, struct client_modes *clients)
{
	_cleanup_free_ char *name = schedule_cron_job_name(state->set.name);
	struct client_mode *client = add_client(clients, CLIENT_SCHEDULE, xasprintf("cronjob/%s", name));

	client->command = printed_command(cluster_state_target(state), "snapshot schedule");
	client->uses_tls = fact_of(state->schedule.uses_tls);
	client->has_token = fact_of(state->schedule.has_token);
}

static void add_machines(const struct cluster_state *state, struct client_modes *clients)
{
	_cleanup_strv_ struct strv others = STRV_INIT;

	ARRAY_FOR_EACH (machine, state->inventory.machines.items, state->inventory.machines.count) {
		struct client_mode *client =
		    add_client(clients, CLIENT_MACHINE, xasprintf("machine %s", machine->name));

		client->command = machine_renew_command(machine, cluster_state_target(state));
		client->uses_tls = fact_of(machine->trusted_cas.count > 0);
		client->has_token = fact_of(machine->has_token);
	}
	if (state->inventory.has_holders)
		ca_holders_machines(state, &others);
	ARRAY_FOR_EACH (name, others.items, others.count)
		add_client(clients, CLIENT_OTHER, xasprintf("client agent %s", *name));
}

/* The servers of federated datacenters send RPCs and forward requests, like client agents. */
static void add_datacenters(const struct cluster_state *state, struct client_modes *clients)
{
	_cleanup_strv_ struct strv names = STRV_INIT;

	federation_add_names(state, &names);
	ARRAY_FOR_EACH (name, names.items, names.count)
		add_client(clients, CLIENT_OTHER, xstrdup(*name));
}

struct client_modes client_modes_of(const struct cluster_state *state)
{
	struct client_modes clients = { 0 };

	add_workloads(state, &clients);
	add_secrets(state, &clients);
	if (state->schedule.exists)
		add_schedule(state, &clients);
	add_machines(state, &clients);
	add_datacenters(state, &clients);
	return clients;
}

static bool needs_token(const struct client_mode *client, const struct client_requirements *required)
{
	return client->kind == CLIENT_SCHEDULE ? required->has_acls : required->denies;
}

static bool meets_tls(const struct client_mode *client, const struct client_requirements *required)
{
	return required->tls == TRISTATE_UNSET || client->uses_agent ||
	       client->uses_tls.answer == (required->tls == TRISTATE_YES ? FACT_YES : FACT_NO);
}

const char *client_mode_fault(const struct client_mode *client, const struct client_requirements *required)
{
	if (!meets_tls(client, required) && !fact_is_unknown(client->uses_tls))
		return required->tls == TRISTATE_YES ? "does not use TLS" : "uses TLS";
	return needs_token(client, required) && fact_is_no(client->has_token) ? "has no ACL token" : NULL;
}

bool client_mode_meets(const struct client_mode *client, const struct client_requirements *required)
{
	return meets_tls(client, required) && (!needs_token(client, required) || fact_is_yes(client->has_token));
}
