#include "cmd/screen/uninstall.h"

#include "cmd/cmd.h"
#include "consul/definition/claim_retention.h"
#include "consul/model/tls/client_copy.h"
#include "consul/plan/datacenters.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"

static void add_objects(const struct uninstall_plan *plan, bool are_deleted, bool is_brief, const struct term *term,
                        struct buf *out)
{
	_cleanup_strv_ struct strv lines = STRV_INIT;
	const char *kind = NULL;

	ARRAY_FOR_EACH (object, plan->objects, plan->count) {
		if (object->is_deleted != are_deleted)
			continue;
		if (is_brief && lines.count > 0 && str_equal(kind, object->kind->shown)) {
			char **last = &lines.items[lines.count - 1];

			replace_string(last, xasprintf("%s, %s", *last, object->name));
		} else {
			strv_addf(&lines, "  %s%s%s", object->kind->shown, is_brief ? ": " : "/", object->name);
		}
		kind = object->kind->shown;
	}
	if (lines.count > 0)
		buf_adds(out, are_deleted ? "To be deleted:\n" : "Kept, for the next deploy:\n");
	ARRAY_FOR_EACH (line, lines.items, lines.count)
		cmd_add_line(out, term, *line, "    ");
}

/* Only the agents of `client agent` get a command, because their labels prove that they belong to this cluster. */
static void add_agents(const struct uninstall_request *request, const struct inventory *inventory,
                       const struct term *term, struct buf *out)
{
	_cleanup_strv_ struct strv names = STRV_INIT, gaps = STRV_INIT;
	_cleanup_free_ char *list = NULL;
	_cleanup_free_ char *command =
	    printed_text((struct command_target){ request->connection, request->namespace_name, request->name, false },
	                 "kubectl delete daemonset,service,configmap {namespace} -l "
	                 "app.kubernetes.io/name=consul-agent,app.kubernetes.io/instance=%s",
	                 request->name);
	bool has_own = false;

	ARRAY_FOR_EACH (workload, inventory->workloads, inventory->count) {
		if (workload->component != COMPONENT_AGENT)
			continue;
		strv_take(&names, inventory_workload_text(workload, request->namespace_name));
		has_own |= workload->is_ours && str_equal(workload->namespace_name, request->namespace_name);
	}
	list = strv_join(&names, ", ", " and ");
	if (names.count > 0)
		cmd_add_linef(out, term, "", "These client agents are not deleted: %s.", list);
	if (has_own) {
		buf_adds(out, "To delete the agents created by `client agent`:\n");
		cmd_add_linef(out, term, "    ", "  %s", command);
	}
	gaps_describe(&inventory->gaps, &gaps);
	ARRAY_FOR_EACH (gap, gaps.items, gaps.count)
		cmd_add_line(out, term, *gap, "  ");
}

/* The commands always have --name, because they must not find another cluster after this one is gone. */
static void add_clients(const struct uninstall_request *request, const struct inventory *inventory,
                        const struct term *term, struct buf *out)
{
	const struct command_target target = { request->connection, request->namespace_name, NULL, false };
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	ARRAY_FOR_EACH (workload, inventory->workloads, inventory->count)
		if (workload->component == COMPONENT_APPLICATION || workload->component == COMPONENT_MESH)
			strv_take(&names, inventory_workload_text(workload, request->namespace_name));
	list = strv_join(&names, ", ", " and ");
	if (names.count > 0)
		cmd_add_linef(out, term, "", "These applications are not deleted: %s.", list);
	if (json_first(inventory->secrets))
		buf_adds(out, "These Secrets of clients remain. You can remove them before or afterward:\n");
	JSON_FOR_EACH (secret, inventory->secrets) {
		const bool is_ui = str_equal(json_string_at(secret, CLIENT_KIND_PATH), CLIENT_KIND_UI);
		_cleanup_free_ char *place = client_secret_text(secret);
		_cleanup_free_ char *command =
		    is_ui ? printed_command(target, "ui --revoke-token") : client_secret_command(target, secret);

		cmd_add_linef(out, term, "    ", "  %s", place);
		cmd_add_linef(out, term, "      ", "    %s --name %s%s", command, request->name,
		              is_ui ? "" : " --remove");
	}
}

static void add_machines(const struct uninstall_plan *plan, const struct term *term, struct buf *out)
{
	const bool keeps_all = !plan->request.deletes_data && !plan->request.deletes_keys;
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	machines_add_names(&plan->machines, &names);
	if (names.count == 0)
		return;
	list = list_names(&names);
	cmd_add_linef(out, term, "", "These agents outside Kubernetes will lose their servers: %s. %s", list,
	              keeps_all
	                  ? "After the next deploy, restart these agents."
	                  : "To join a new cluster, each agent needs new configuration files from `client machine`.");
}

static void add_datacenters(const struct uninstall_request *request, const struct datacenters *datacenters,
                            const struct term *term, struct buf *out)
{
	const struct command_target target = { request->connection, request->namespace_name, request->name, true };
	_cleanup_free_ char *federated = list_names(&datacenters->federated);

	ARRAY_FOR_EACH (peering, datacenters->peerings.items, datacenters->peerings.count) {
		_cleanup_free_ char *command = datacenters_remove_command(peering, target);

		if (!peering_is_established(peering))
			continue;
		cmd_add_linef(
		    out, term, "",
		    "Peer %s will be cut off, and will keep this cluster's instances with their last health. To "
		    "end the peering, first run:",
		    peering->name);
		cmd_add_linef(out, term, "      ", "    %s", command);
	}
	if (datacenters->federated.count > 0)
		cmd_add_linef(out, term, "", "These federated datacenters will be cut off: %s.", federated);
}

/* Returns whether the plan deletes the servers' PVCs, and none of their volumes is known to remain. */
static bool erases_data(const struct uninstall_plan *plan)
{
	ARRAY_FOR_EACH (object, plan->objects, plan->count)
		if (object->part == PART_DATA && object->volume && strv_contains(&plan->retained, object->volume))
			return false;
	return plan->request.deletes_data && uninstall_plan_claim(plan, PART_DATA);
}

static void add_fate_of_data(const struct uninstall_plan *plan, const struct term *term, struct buf *out)
{
	const struct uninstall_request *request = &plan->request;
	const struct uninstall_object *backups = uninstall_plan_claim(plan, PART_BACKUPS);
	_cleanup_free_ char *volumes = strv_join(&plan->retained, ", ", " and ");

	if (erases_data(plan) && !request->saves_snapshot)
		cmd_add_linef(out, term, "", "The data will be lost%s. To save a copy first, add --snapshot FILE.",
		              plan->volumes_unread ? ", unless its volumes have the reclaim policy Retain (not checked)"
		                                   : "");
	if (backups && backups->is_deleted)
		cmd_add_linef(
		    out, term, "", "PVC %s, which holds the scheduled backups, will be deleted.%s", backups->name,
		    uninstall_deletes(request, PART_BACKUPS) ? " To keep the backups, add --keep-backups." : "");
	if (plan->retained.count > 0)
		cmd_add_linef(out, term, "",
		              "The data remains on PersistentVolume%s %s (reclaim policy Retain) until you delete it. "
		              "The next deploy will not use this data.",
		              PLURAL(plan->retained.count), volumes);
	if (request->deletes_keys && !request->deletes_data && uninstall_plan_claim(plan, PART_DATA))
		buf_adds(out, "The data is kept, but it will be difficult to reuse without the Secrets.\n");
}

void uninstall_screen(const struct uninstall_plan *plan, const struct inventory *inventory, bool is_brief,
                      const struct term *term, struct buf *out)
{
	add_objects(plan, true, is_brief, term, out);
	add_objects(plan, false, is_brief, term, out);
	ARRAY_FOR_EACH (object, plan->objects, plan->count)
		if (object->is_outdated)
			cmd_add_linef(out, term, "",
			              "ConfigMap %s is outdated, and will be deleted if it cannot be updated.",
			              object->name);
	if (plan->set)
		buf_adds(out, "Applications will lose their locks, and their access to services and keys.\n");
	if (claim_retention_deletes(plan->set) && !plan->request.deletes_data)
		buf_adds(out, "To keep the PVCs, their retention policy will be changed to Retain.\n"
		              "The next deploy will restore the policy whenDeleted: Delete.\n");
	if (plan->schedule && !uninstall_deletes(&plan->request, PART_BACKUPS))
		buf_adds(out, "The snapshot schedule will be removed. The next deploy will recreate it.\n");
	add_clients(&plan->request, inventory, term, out);
	add_agents(&plan->request, inventory, term, out);
	add_machines(plan, term, out);
	add_datacenters(&plan->request, &inventory->datacenters, term, out);
	add_fate_of_data(plan, term, out);
}
