#include "tasks/backup/restore/lost_services.h"

#include "consul/agent/http.h"
#include "util/format.h"
#include "util/json.h"

static int get(const struct acl_caller *caller, const char *path, cJSON **ret_json, struct err *err)
{
	_cleanup_agent_call_ struct agent_call call = AGENT_CALL(.path = path);

	if (agent_call(caller->client, caller->server, caller->access, &call, caller->deadline_ms, err) < 0 ||
	    agent_json(&call, "list services", "read access to all services and nodes", ret_json, err) < 0)
		return -1;
	return call.is_filtered ? err_set(err, ERR_FORBIDDEN, "ACLs hide some services from the token") : 0;
}

static int add_if_external(const struct acl_caller *caller, const char *name, struct strv *names, struct err *err)
{
	_cleanup_buf_ struct buf path = BUF_TEXT;
	_cleanup_json_ cJSON *instances = NULL;

	buf_adds(&path, "/v1/catalog/service/");
	buf_add_url(&path, name);
	if (get(caller, buf_text(&path), &instances, err) < 0)
		return -1;
	JSON_FOR_EACH (instance, instances)
		if (!agent_view_member_by_name(&caller->server->view, json_string_at(instance, "Node")))
			strv_add_once(names, name);
	return 0;
}

static int compare(const struct acl_caller *caller, const struct snapshot_services *saved, struct strv *gone,
                   struct strv *newer, struct strv *lost, struct err *err)
{
	_cleanup_json_ cJSON *present = NULL;

	if (saved->is_cut)
		return err_set(err, ERR_TOO_LARGE,
		               "the snapshot has too many services, or a service name that is too long, so some names "
		               "were not read");
	if (get(caller, "/v1/catalog/services", &present, err) < 0)
		return -1;
	if (!json_get(present, "consul"))
		return err_set(err, ERR_FORBIDDEN,
		               "the servers are not registered yet, or the token cannot read the catalog");
	for (size_t i = 0; i < saved->of_agents.count; i++)
		if (!json_get(present, saved->of_agents.items[i]) &&
		    !strv_contains(&saved->external, saved->of_agents.items[i]))
			strv_add(gone, saved->of_agents.items[i]);
	JSON_FOR_EACH (service, present)
		if (!str_equal(service->string, "consul") && !strv_contains(&saved->of_agents, service->string) &&
		    !strv_contains(&saved->external, service->string))
			strv_add(newer, service->string);
	for (size_t i = 0; i < newer->count; i++)
		if (add_if_external(caller, newer->items[i], lost, err) < 0)
			return -1;
	return 0;
}

static void add_note(struct strv *notes, const char *before, struct strv *names, const char *after)
{
	_cleanup_free_ char *list = NULL;

	strv_sort(names);
	list = list_names(names);
	if (names->count > 0)
		strv_addf(notes, "%s: %s. %s", before, list, after);
}

int lost_services_find(const struct acl_caller *caller, const struct snapshot_services *saved, struct strv *notes,
                       struct err *err)
{
	_cleanup_strv_ struct strv gone = STRV_INIT, newer = STRV_INIT, lost = STRV_INIT, late = STRV_INIT,
	                           external = STRV_INIT;
	_cleanup_err_ struct err failure = ERR_INIT;

	if (compare(caller, saved, &gone, &newer, &lost, &failure) < 0 && failure.kind == ERR_INTERRUPTED)
		return err_move(err, &failure);
	strv_add_all(&external, &saved->external);
	add_note(notes, "Services that are in the snapshot, but will be missing after the restore", &gone,
	         "These services were registered with agents, but no agent reports them now. Register them again, "
	         "unless their agents return.");
	add_note(notes, "Services that will be lost", &lost,
	         "They were registered without an agent, and are not in the snapshot.");
	strv_add_except(&late, &newer, &lost);
	add_note(notes, "Services that will be missing temporarily", &late,
	         "Their agents will register them again. This can take minutes, and fails if their ACL token no longer "
	         "works.");
	add_note(notes, "Services whose instances and addresses will be reset to those in the snapshot", &external,
	         "They were registered without an agent, so no agent will update them.");
	if (err_is_set(&failure))
		strv_addf(notes, "Could not fully check which services will be missing: %s", failure.message);
	return 0;
}
