#include "pending_config.h"

#include "consul/agent/acl_rights.h"
#include "consul/agent/pod_command.h"
#include "consul/model/labels.h"
#include "settings.h"
#include "util/json.h"

static bool is_comparable(const struct cluster_state *state, const struct server *server)
{
	return !server->other && server_is_running(server) && server->container->started_at > 0 &&
	       !cluster_state_has_old_pod(state, server);
}

/* Returns whether a source was changed after a server started. The plugin activates its own changes. */
static bool find_changed(const struct strv *sources, struct cluster_state *state)
{
	bool is_changed = false;

	ARRAY_FOR_EACH (source, sources->items, sources->count) {
		const struct object_change *change =
		    investigation_change_of(&state->diagnostics.investigation, *source);

		if (!change || (change->manager && str_starts_with(change->manager, MANIFEST_MANAGED_BY)))
			continue;
		ARRAY_FOR_EACH (server, state->servers, state->server_count) {
			if (!is_comparable(state, server) || change->at <= server->container->started_at)
				continue;
			strv_add(&server->diagnostics.pending.objects, *source);
			is_changed = true;
		}
	}
	return is_changed;
}

/*
 * Determines the default ACL policy from permissions that the anonymous token rarely has a rule for. The policy "allow"
 * grants all of them except "acl". A resource that is only readable has a rule, so it is ignored. If the other
 * resources disagree, the reported policy remains unchanged.
 */
static void test_default_policy(const struct store *store, struct server *server)
{
	struct acl_right rights[] = { { "acl", "", "write", false },     { "keyring", "", "read", false },
		                      { "keyring", "", "write", false }, { "event", "", "read", false },
		                      { "event", "", "write", false },   { "query", "", "read", false },
		                      { "query", "", "write", false } };
	_cleanup_err_ struct err unknown = ERR_INIT;
	bool allows = false, denies = false;

	if (acl_rights_ask(store_client(store), server, NULL, "anonymous", rights, ARRAY_SIZE(rights),
	                   store_deadline(store), &unknown) < 0 ||
	    rights[0].is_granted)
		return;
	for (size_t i = 1; i < ARRAY_SIZE(rights); i += 2) {
		denies |= !rights[i].is_granted;
		allows |= rights[i + 1].is_granted;
	}
	if (allows != denies)
		server->view.self.acls_allow = allows;
}

/* Tests the dangerous settings for which /v1/agent/self has only the value that a reload may have replaced. */
static void test_behavior(const struct store *store, const cJSON *settings, struct server *server)
{
	const struct self *self = &server->view.self;
	const char *source = json_string_at(settings, "data_dir.object");
	struct pending_config *pending = &server->diagnostics.pending;
	_cleanup_pod_command_ struct pod_command command =
	    pod_script(server, "[ -e \"$1/raft\" ] || echo absent", self->data_dir, NULL);
	_cleanup_err_ struct err unknown = ERR_INIT;

	if (pending->objects.count > 0 && self->acls_enabled == 1 && self->leader_address)
		test_default_policy(store, server);
	/* A relative path depends on Consul's working directory, which a script may have changed. */
	if (self->data_dir && *self->data_dir == '/' && !server->agent.in_memory && source &&
	    strv_contains(&pending->objects, source) &&
	    pod_run(store_client(store), &command, store_deadline(store), &unknown) == 0)
		pending->lacks_raft_files = str_equal(buf_text(&command.output), "absent\n");
}

static void compare(const struct setting_list *list, const struct strv *sources, struct server *server)
{
	struct pending_config *pending = &server->diagnostics.pending;
	const bool is_changed = pending->objects.count > 0;

	if (is_changed)
		pending_config_compare(list->settings, &server->view.self, pending);
	pending_config_compare_absent(list->settings, list->is_complete, &server->view.self, pending);
	if (is_changed && !list->is_complete)
		strv_add(&pending->doubts, "part of the configuration could not be read or parsed");
	/* Kubernetes records no time for the removal of a key, so any of the sources may have had the setting. */
	if (!is_changed && pending->differences.count > 0)
		strv_add_all(&pending->objects, sources);
}

static void list_sources(const struct agent_volumes *where, struct strv *sources)
{
	_cleanup_setting_list_ struct setting_list list = agent_settings_list(where);

	ARRAY_FOR_EACH (name, list.unread_maps.items, list.unread_maps.count)
		strv_addf(sources, "configmap/%s", *name);
	ARRAY_FOR_EACH (name, list.unread_secrets.items, list.unread_secrets.count)
		strv_addf(sources, "secret/%s", *name);
}

int pending_config_read(struct store *store, const cJSON *set, const cJSON *config_maps, struct cluster_state *state,
                        struct err *err)
{
	struct agent_volumes where = { .container = state->agent.container,
		                       .volumes = state->set.volumes,
		                       .volume_count = state->set.volume_count,
		                       .annotations = json_at(set, "spec.template.metadata.annotations") };
	_cleanup_setting_list_ struct setting_list list = { 0 };
	_cleanup_strv_ struct strv sources = STRV_INIT;

	if (!where.container || state->set.observed_generation < state->set.generation)
		return 0;
	list_sources(&where, &sources);
	where.config_maps = config_maps;
	if (!find_changed(&sources, state))
		list = agent_settings_list(&where);
	else if (settings_read(store, state->namespace_name, where, NULL, &list, err) < 0)
		return -1;
	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		if (sources.count == 0 || !is_comparable(state, server))
			continue;
		test_behavior(store, list.settings, server);
		compare(&list, &sources, server);
	}
	return 0;
}
