/*
 * Kubernetes would restart the agents without waiting for their services. A new pod template is therefore applied with
 * the strategy OnDelete and with ANNOTATION_ROLLOUT, the plugin restarts the agents, and a second apply removes both.
 */
#include "declared_parts.h"

#include "tasks/clients/manifests.h"
#include "consul/manifest/clients.h"
#include "consul/model/labels.h"
#include "consul/model/tls/client_copy.h"
#include "consul/run/agents_restart.h"
#include "kube/objects/delete.h"
#include "kube/objects/sync_marks.h"
#include "util/clock.h"
#include "util/random.h"

/* The agents that were created before this time still have to restart. */
#define ANNOTATION_ROLLOUT MANIFEST_ANNOTATION_PREFIX "restart-before"

#define AGENT_TIMEOUT_MS ((int64_t)5 * 60 * 1000)
#define AGAIN_MS         ((int64_t)500)

const struct client_entry *declared_agents_entry(const struct declared *declared)
{
	_cleanup_free_ char *key = client_key("agent", NULL, declared->state.namespace_name);

	return client_list_find(&declared->run.list, key);
}

static char *path_of(const struct declared *declared, enum kube_resource resource)
{
	_cleanup_free_ char *name = xasprintf("%s-agent", declared->state.set.name);

	return kube_object_path(resource, declared->state.namespace_name, name);
}

static struct clients_request request_of(const struct declared *declared)
{
	return (struct clients_request){ cluster_target(declared->request.cluster), declared->request.authority,
		                         clock_wall_s() };
}

static struct apply_object *daemon_set_of(const struct declared *declared)
{
	return apply_list_find(&declared->agents.objects, "DaemonSet", NULL);
}

static bool is_own(const cJSON *object)
{
	return manifest_is_ours(object) ||
	       str_equal(json_string_at(object, "metadata.labels|app.kubernetes.io/name"), CLIENT_AGENT_NAME);
}

static int64_t rollout_time(const cJSON *daemon_set)
{
	return json_time_at(daemon_set, "metadata.annotations|" ANNOTATION_ROLLOUT);
}

/* --------------------------------------------------------------------------------------------- planning */

/* A host port that the file does not ask for is closed, because it serves the API without TLS. */
static struct agent_choices choices_of(const cJSON *settings)
{
	const cJSON *keeps = json_get(settings, "keepRegistrations");
	struct agent_choices choices = { .host_port = AGENT_CHOICE_NO };

	if (json_bool_at(settings, "hostPort", false))
		choices.host_port = AGENT_CHOICE_YES;
	if (keeps)
		choices.keep_registrations = cJSON_IsTrue(keeps) ? AGENT_CHOICE_YES : AGENT_CHOICE_NO;
	return choices;
}

static void collect_note(void *context, const char *line)
{
	strv_add(context, line);
}

/* Adds what the manifest means for applications to ret_notes. */
static int render(struct declared *declared, const struct declared_client *client, struct strv *ret_notes,
                  struct err *err)
{
	const struct declared_request *request = &declared->request;
	const struct clients_request cluster = request_of(declared);
	const struct progress progress = { .notify = collect_note, .context = ret_notes };
	_cleanup_(deploy_existing_release) struct deploy_existing existing = { 0 };
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(declared->caller.client, request->deadline_ms);
	_cleanup_json_ cJSON *objects = NULL;
	struct manifest_settings settings = { 0 };

	if (request->settings)
		settings = *request->settings;
	else if (clients_read_cluster(batch.client, &cluster, request->deadline_ms, &existing, &settings, err) < 0)
		return -1;
	if (agents_manifest_objects(&batch, &settings, request->settings ? request->set : existing.set,
	                            choices_of(client->settings), &progress, &objects, err) < 0)
		return err_wrap(err, DECLARATION_KEY ".agents");
	JSON_FOR_EACH (object, objects)
		sync_marks_disable_substitution(
		    apply_list_add(&declared->agents.objects, cJSON_Duplicate(object, true))->json);
	if (apply_locate(batch.client, MANIFEST_MANAGED_BY, &declared->agents.objects, declared->state.namespace_name,
	                 request->deadline_ms, err) < 0)
		return -1;
	return apply_read(batch.client, &declared->agents.objects, request->deadline_ms, err);
}

static int send_object(const struct declared *declared, struct apply_object *object, enum apply_mode mode,
                       struct err *err)
{
	const struct apply_options options = { mode, true,
		                               cluster_deadline(declared->request.cluster, REQUEST_REQUIRED) };

	if (mode == APPLY_FOR_REAL && lease_check(&declared->caller.lease, err) < 0)
		return -1;
	return apply_send(declared->caller.client, object, &options, err);
}

static int test_object(struct declared *declared, struct apply_object *object, struct err *err)
{
	if (object->live && !is_own(object->live)) {
		err_set(err, ERR_REFUSED,
		        DECLARATION_KEY ".agents: %s already exists, but was not created by kubectl consul",
		        object->resource);
		return err_hint(err, "remove the key \"agents\", or delete that object if it is not used");
	}
	if (send_object(declared, object, APPLY_ON_SERVER, err) == 0)
		return 0;
	if (!declared->request.only_compares || err->kind != ERR_FORBIDDEN)
		return -1;
	/* The manifest depends on the servers' Secret, so a user who may only read cannot compare it. */
	err_release(err);
	declared->agents.are_unchecked |= object->live != NULL;
	object->result = cJSON_Duplicate(object->live ? object->live : object->json, true);
	object->change = object->live ? APPLY_UNCHANGED : APPLY_CREATED;
	return 0;
}

static void plan_restart(struct declared *declared)
{
	const struct apply_object *set = daemon_set_of(declared);
	const bool closes_port = json_int_at(clients_http_port(set->live), "hostPort", 0) != 0 &&
	                         json_int_at(clients_http_port(set->result), "hostPort", 0) == 0;

	if (!set->live)
		return;
	declared->agents.restarts = rollout_time(set->live) > 0 || !json_equal(json_at(set->live, "spec.template"),
	                                                                       json_at(set->result, "spec.template"));
	if (!declared->agents.restarts)
		return;
	if (closes_port)
		access_plan_add(&declared->plan, ACCESS_TAKES, DECLARED_AGENTS_KEY, "the host port");
	access_plan_add(&declared->plan, ACCESS_CHANGES, DECLARED_AGENTS_KEY,
	                "a restart, one at a time, which releases the locks that are held through them");
	promises_add(&declared->plan.promises, RISK_INTERRUPTS, DECLARED_AGENTS_KEY, "the client agents restart");
}

static void plan_credentials(struct declared *declared)
{
	const struct client_entry *entry = declared_agents_entry(declared);
	const char *name = declared->state.set.name;

	if (!declared->facts.record || !declared->cluster.has_token || declared->facts.agents_token)
		return;
	declared->agents.needs_credentials = true;
	access_plan_add(&declared->plan, ACCESS_ADDS, DECLARED_AGENTS_KEY, "%s secret/%s-agent",
	                entry && entry->token ? "their token in" : "a new token in", name);
	if (entry && entry->status == CLIENT_OTHER_TOKEN)
		promises_add(&declared->plan.promises, RISK_REPLACES, DECLARED_AGENTS_KEY " token",
		             "the token that a user has written to secret/%s-agent is replaced", name);
}

/* Applications may connect to agents that were set up without the file. */
static int find_undeclared(struct declared *declared, struct err *err)
{
	_cleanup_free_ char *path = path_of(declared, KUBE_DAEMONSETS);
	_cleanup_json_ cJSON *live = NULL;

	declared->agents.are_gone = strv_contains(&declared->plan.leaving, DECLARED_AGENTS_KEY);
	if (!declared->facts.record || declared->agents.are_gone)
		return 0;
	if (kube_client_get(declared->caller.client, path, declared->caller.deadline_ms, &live, err) < 0) {
		declared->agents.are_gone = err->kind == ERR_NOT_FOUND;
		return declared->agents.are_gone ? err_ignore(err, ERR_NOT_FOUND) : err_ignore(err, ERR_FORBIDDEN);
	}
	declared->agents.are_ready = json_int_at(live, "status.numberReady", 0) > 0;
	return 0;
}

int declared_agents_plan(struct declared *declared, struct err *err)
{
	const struct declared_client *client = declaration_find(declared->facts.wanted, DECLARED_AGENTS_KEY);
	struct declared_agents *agents = &declared->agents;
	_cleanup_strv_ struct strv notes = STRV_INIT;

	if (!client)
		return find_undeclared(declared, err);
	if (!declared->request.has_servers)
		return 0;
	if (render(declared, client, &notes, err) < 0)
		return -1;
	ARRAY_FOR_EACH (object, agents->objects.items, agents->objects.count) {
		if (test_object(declared, object, err) < 0)
			return -1;
		if (object->change == APPLY_UNCHANGED)
			continue;
		agents->needs_apply = true;
		access_plan_add(&declared->plan, object->live ? ACCESS_CHANGES : ACCESS_ADDS, client->key, "%s",
		                object->resource);
	}
	if (agents->are_unchecked)
		progress_notify(declared->request.progress,
		                "Not checked: the manifest of the client agents (permission denied)");
	plan_restart(declared);
	plan_credentials(declared);
	if (!daemon_set_of(declared)->live || agents->restarts)
		strv_add_all(&declared->steps, &notes);
	return 0;
}

/* --------------------------------------------------------------------------------------------- changing */

/* A second run keeps the time of an interrupted one, unless it changes the template again. */
static int begin_rollout(struct declared *declared, struct err *err)
{
	const struct apply_object *set = daemon_set_of(declared);
	const bool changes = !json_equal(json_at(set->live, "spec.template"), json_at(set->result, "spec.template"));
	_cleanup_free_ char *time =
	    clock_format_rfc3339(changes ? declared->state.taken_at + 1 : rollout_time(set->live));
	_cleanup_(apply_list_release) struct apply_list list = APPLY_LIST_INIT;
	struct apply_object *held = apply_list_add_like(&list, cJSON_Duplicate(set->json, true), set);
	cJSON *metadata = json_member(held->json, "metadata");

	if (!json_get(metadata, "annotations"))
		json_set(metadata, "annotations", cJSON_CreateObject());
	json_set(json_member(metadata, "annotations"), ANNOTATION_ROLLOUT, json_string(time));
	json_set(json_member(held->json, "spec"), "updateStrategy", json_object("type", json_string("OnDelete"), NULL));
	return send_object(declared, held, APPLY_FOR_REAL, err);
}

/* A token that was deleted in Consul may have leaked, so its secret is not used again. Leaves *ret NULL for new agents.
 */
static int choose_token(const struct declared *declared, char **ret, struct err *err)
{
	const struct client_entry *entry = declared_agents_entry(declared);

	if (!declared->agents.needs_credentials || !entry)
		return 0;
	*ret = xstrdup_null(json_string_at(entry->token, "SecretID"));
	return *ret ? 0 : random_uuid(ret, err);
}

int declared_agents_apply(struct declared *declared, struct err *err)
{
	const struct declared_agents *agents = &declared->agents;
	const struct clients_request request = request_of(declared);
	struct consul_cluster *cluster = declared->request.cluster;
	_cleanup_secret_ char *token = NULL;

	if (!agents->needs_apply && !agents->needs_credentials)
		return 0;
	if (choose_token(declared, &token, err) < 0)
		return -1;
	if (clients_make_agent_credentials(cluster->client, &request, token, &declared->state, &cluster->access,
	                                   declared->request.progress, declared->request.deadline_ms, err) < 0)
		return err_wrap(err, DECLARATION_KEY ".agents");
	ARRAY_FOR_EACH (object, agents->objects.items, agents->objects.count) {
		if (object == daemon_set_of(declared) && agents->restarts)
			return begin_rollout(declared, err);
		if (object->change != APPLY_UNCHANGED && send_object(declared, object, APPLY_FOR_REAL, err) < 0)
			return -1;
	}
	return 0;
}

static int read_daemon_set(const struct declared *declared, cJSON **ret_live, struct err *err)
{
	const struct apply_object *set = daemon_set_of(declared);

	if (kube_client_get(declared->caller.client, set->path,
	                    cluster_deadline(declared->request.cluster, REQUEST_REQUIRED), ret_live, err) < 0)
		return err_wrap(err, "cannot read %s", set->resource);
	return 0;
}

static void show_wait(void *context, const char *text, bool again)
{
	if (!again)
		progress_notify(context, "waiting: %s", text);
}

static void show_line(void *context, const char *line)
{
	progress_notify(context, "%s", line);
}

/* The restart would include other DaemonSets of agents, so it gets the names of this one's pods. */
static void list_old_pods(const struct declared *declared, const struct cluster_state *state, int64_t created_before,
                          struct strv *ret_names)
{
	_cleanup_free_ char *name = xasprintf("daemonset/%s-agent", declared->state.set.name);
	const struct inventory_workload *workload = inventory_find(&state->inventory, state->namespace_name, name);

	for (size_t i = 0; workload && i < workload->pod_count; i++)
		if (workload->pods[i].created_at < created_before)
			strv_add(ret_names, workload->pods[i].name);
}

static int restart(struct declared *declared, struct err *err)
{
	struct progress progress = *declared->request.progress;
	const struct agents_restart_options options = {
		.progress = { .notify = show_line, .context = &progress, .lease = progress.lease },
		.wait = show_wait,
		.timeout_ms = AGENT_TIMEOUT_MS,
		.is_per_agent = true,
	};
	_cleanup_(agents_restart_release) struct agents_restart run = { .cluster = declared->request.cluster,
		                                                        .state = CLUSTER_STATE_INIT };
	_cleanup_strv_ struct strv pods = STRV_INIT;
	_cleanup_json_ cJSON *live = NULL;

	if (read_daemon_set(declared, &live, err) < 0 || agents_restart_observe(&run, err) < 0)
		return -1;
	list_old_pods(declared, &run.state, rollout_time(live), &pods);
	if (pods.count == 0 && !inventory_knows_agent_pods(&run.state.inventory))
		return err_set(err, ERR_UNAVAILABLE, "cannot list the pods of the client agents");
	if (pods.count > 0 && agents_restart_plan(&run, &pods, rollout_time(live), true, err) < 0)
		return -1;
	if (pods.count > 0 && agents_restart_run(&run, &options, err) < 0)
		return -1;
	return send_object(declared, daemon_set_of(declared), APPLY_FOR_REAL, err);
}

static bool is_ready(const cJSON *set)
{
	return json_int_at(set, "status.observedGeneration", 0) >= json_int_at(set, "metadata.generation", 0) &&
	       json_int_at(set, "status.numberReady", 0) >= json_int_at(set, "status.desiredNumberScheduled", 0);
}

static int await_ready(const struct declared *declared, struct err *err)
{
	struct consul_cluster *cluster = declared->request.cluster;
	struct poller poller = poller_on(cluster, AGAIN_MS, declared->request.agents_deadline_ms);

	progress_notify(declared->request.progress, "waiting: the client agents are starting");
	while (poller_next(&poller, err)) {
		_cleanup_json_ cJSON *live = NULL;

		if (read_daemon_set(declared, &live, err) < 0)
			return -1;
		if (is_ready(live))
			return 0;
		if (!poller_is_late(&poller))
			continue;
		err_set(err, ERR_TIMEOUT, "only %lld of %lld client agents are ready",
		        (long long)json_int_at(live, "status.numberReady", 0),
		        (long long)json_int_at(live, "status.desiredNumberScheduled", 0));
		return printed_hint_command(err, cluster_target(cluster), "to find the cause", "health");
	}
	return -1;
}

int declared_agents_finish(struct declared *declared, struct err *err)
{
	if (declared->agents.restarts)
		return restart(declared, err);
	if (declared->agents.needs_apply && !daemon_set_of(declared)->live)
		return await_ready(declared, err);
	return 0;
}

/* ---------------------------------------------------------------------------------------------- removal */

static int delete_object(const struct declared *declared, enum kube_resource resource, const char *kind,
                         struct err *err)
{
	const struct acl_caller *caller = &declared->caller;
	_cleanup_free_ char *path = path_of(declared, resource);
	_cleanup_json_secret_ cJSON *live = NULL;
	bool is_deleted;

	if (kube_client_get(caller->client, path, caller->deadline_ms, &live, err) < 0 &&
	    err_ignore(err, ERR_NOT_FOUND) < 0)
		return err_wrap(err, "cannot read %s/%s-agent", kind, declared->state.set.name);
	if (!live || !is_own(live))
		return 0;
	if (lease_check(&caller->lease, err) < 0 ||
	    kube_delete_as_seen(caller->client, path, json_string_at(live, "metadata.uid"), NULL, caller->deadline_ms,
	                        &is_deleted, err) < 0)
		return err_wrap(err, "cannot delete %s/%s-agent", kind, declared->state.set.name);
	return 0;
}

/* The Secret goes last, because it identifies the token for a run that continues this one. */
int declared_agents_remove(struct declared *declared, struct err *err)
{
	const struct token_ops ops = access_run_ops(&declared->run);
	const struct client_entry *entry = declared_agents_entry(declared);
	_cleanup_secret_ char *held = own_token_read(OWN_AGENT, entry ? entry->secret : NULL);
	_cleanup_(strv_release_secret) struct strv secrets = STRV_INIT;
	_cleanup_strv_ struct strv accessors = STRV_INIT;

	JSON_FOR_EACH (token, entry ? entry->tokens : NULL) {
		strv_add(&accessors, json_string_at(token, "AccessorID"));
		strv_add(&secrets, json_string_or(token, "SecretID", ""));
	}
	/* A user may have put another token into the Secret. */
	if (entry && held && entry->status != CLIENT_OTHER_TOKEN)
		strv_add(&secrets, held);
	if (delete_object(declared, KUBE_DAEMONSETS, "daemonset", err) < 0 ||
	    delete_object(declared, KUBE_SERVICES, "service", err) < 0 ||
	    delete_object(declared, KUBE_CONFIGMAPS, "configmap", err) < 0)
		return -1;
	if (token_changes_retire(&ops, OWN_AGENT, &secrets, err) < 0 || ops.revoke(ops.context, &accessors, err) < 0)
		return -1;
	return delete_object(declared, KUBE_SECRETS, "secret", err);
}
