/* Findings 118 and 317 report a manifest that makes several servers share a data directory, node name or address. */
#include "consul/health/remedies/remedy.h"

#include "consul/model/settings/data_volume.h"

/*
 * Finds the first value that value_of returns for more than one server, and adds those servers to group. Returns a copy
 * of the value, or NULL if no value is shared. value_of must return a new string or NULL.
 */
static char *find_shared(const struct diagnosis *diagnosis, char *(*value_of)(const struct server *),
                         struct group *group)
{
	_cleanup_strv_ struct strv values = STRV_INIT;
	const char *shared = NULL;

	FOR_EACH_SERVER (info, diagnosis) {
		char *value = info->wanted ? value_of(info->server) : NULL;

		if (value && !shared && strv_contains(&values, value))
			shared = value;
		strv_take(&values, value ? value : xstrdup(""));
	}
	for (size_t i = 0; shared && i < values.count; i++)
		if (str_equal(values.items[i], shared))
			group_add(group, &diagnosis->infos[i]);
	return xstrdup_null(shared);
}

/*
 * Returns whether the servers have different node IDs. Such servers must have different data directories, whatever the
 * manifest suggests.
 */
static bool have_own_data(const struct group *group)
{
	_cleanup_strv_ struct strv ids = STRV_INIT;

	for (size_t i = 0; i < group->count; i++) {
		const struct server_info *info = group->infos[i];

		if (info->answered || (info->peer && info->peer->voter))
			strv_add_once(&ids,
			              info->server->view.self.id ? info->server->view.self.id : server_name(info));
	}
	return ids.count > 1;
}

static void check_data(struct diagnosis *diagnosis)
{
	_cleanup_group_ struct group group = GROUP_INIT;
	_cleanup_free_ char *place = find_shared(diagnosis, data_volume_place, &group);
	struct finding *finding;

	if (!place || have_own_data(&group))
		return;
	finding = diagnosis_add(diagnosis, FINDING_DATA_SHARED, NULL, "%s have the same data directory: %s",
	                        group_names(&group), place);
	group_mark(&group, finding, false);
	finding_set_cause(finding, "the pod template specifies one volume for all servers, but only one server can use "
	                           "it; use a StatefulSet's volumeClaimTemplates to give each server its own PVC");
	remedy_describe_set(diagnosis, finding);
}

static char *node_name_of(const struct server *server)
{
	return server->view.self.name ? xasprintf("node name, %s", server->view.self.name) : NULL;
}

static char *advertised_of(const struct server *server)
{
	const char *address = server->view.self.network.gossip_address;

	return address ? xasprintf("advertised address, %s", address) : NULL;
}

static void check_identity(struct diagnosis *diagnosis)
{
	_cleanup_group_ struct group group = GROUP_INIT;
	_cleanup_free_ char *shared = find_shared(diagnosis, node_name_of, &group);
	struct finding *finding;

	if (!shared)
		shared = find_shared(diagnosis, advertised_of, &group);
	if (!shared)
		return;
	finding =
	    diagnosis_add(diagnosis, FINDING_IDENTITY_SHARED, NULL, "%s have the same %s", group_names(&group), shared);
	group_mark(&group, finding, false);
	remedy_edit_set(diagnosis, "a separate -node and -advertise for each server", finding);
}

const struct diagnosis_check manifest_checks[] = { { .cluster = check_data }, { .cluster = check_identity }, { 0 } };
