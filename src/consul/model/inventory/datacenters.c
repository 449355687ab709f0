#include "consul/model/inventory/datacenters.h"

#include <stdlib.h>
#include <strings.h>

#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"

#define TEXT_MAX ((size_t)512) /* Consul's limit for a value in Meta. */

/*
 * Each side sends a heartbeat every 15 s. Consul keeps a silent connection in the state ACTIVE for two minutes
 * (agent/grpc-external/services/peerstream/server.go).
 */
#define SILENT_S ((int64_t)90)

static const char *const state_names[] = {
	[PEERING_UNDEFINED] = "undefined",   [PEERING_PENDING] = "pending", [PEERING_ESTABLISHING] = "establishing",
	[PEERING_ACTIVE] = "active",         [PEERING_FAILING] = "failing", [PEERING_DELETING] = "deleting",
	[PEERING_TERMINATED] = "terminated",
};

const char *peering_state_name(enum peering_state state)
{
	return state_names[state];
}

static enum peering_state decode_state(const char *name)
{
	for (size_t i = 0; name && i < ARRAY_SIZE(state_names); i++)
		if (strcasecmp(name, state_names[i]) == 0)
			return (enum peering_state)i;
	return PEERING_UNDEFINED;
}

static char *decode_text(const cJSON *item, const char *path)
{
	const char *text = json_string_at(item, path);

	return str_is_empty(text) ? NULL : str_visible(text, TEXT_MAX);
}

static void decode_texts(const cJSON *item, const char *path, struct strv *texts)
{
	JSON_FOR_EACH (text, json_at(item, path))
		if (cJSON_IsString(text))
			strv_take(texts, str_visible(text->valuestring, TEXT_MAX));
	strv_sort(texts);
}

static void decode_peering(const cJSON *item, struct peering *ret_peering)
{
	*ret_peering = (struct peering){
		.id = decode_text(item, "ID"),
		.name = decode_text(item, "Name"),
		.acceptor_id = decode_text(item, "PeerID"),
		.datacenter = decode_text(item, "Remote.Datacenter"),
		.state = decode_state(json_string_at(item, "State")),
		.received_at = json_time_at(item, "StreamStatus.LastReceive"),
		.heartbeat_at = json_time_at(item, "StreamStatus.LastHeartbeat"),
		.address = decode_text(item, "Meta." PEERING_META_ADDRESS),
		.peer_context = decode_text(item, "Meta." PEERING_META_CONTEXT),
		.peer_namespace = decode_text(item, "Meta." PEERING_META_NAMESPACE),
	};
	decode_texts(item, "PeerServerAddresses", &ret_peering->server_addresses);
	decode_texts(item, "StreamStatus.ImportedServices", &ret_peering->imported);
	decode_texts(item, "StreamStatus.ExportedServices", &ret_peering->exported);
}

static int compare_peerings(const void *a, const void *b)
{
	const struct peering *left = a, *right = b;

	return str_compare_natural(left->name, right->name);
}

int peerings_decode(const char *text, size_t length, struct peerings *ret_peerings, struct err *err)
{
	_cleanup_json_ cJSON *list = NULL;

	if (json_parse(text, length, &list, err) < 0)
		return err_wrap(err, "/v1/peerings");
	if (!cJSON_IsArray(list))
		return err_set(err, ERR_FAILED, "/v1/peerings: the response is not a list");
	JSON_FOR_EACH (item, list) {
		struct peering *peering = ARRAY_PUSH(ret_peerings->items, ret_peerings->count);

		decode_peering(item, peering);
		if (!peering->id || !peering->name)
			return err_set(err, ERR_FAILED, "/v1/peerings: a peering has no ID or no name");
	}
	if (ret_peerings->count > 1)
		qsort(ret_peerings->items, ret_peerings->count, sizeof(*ret_peerings->items), compare_peerings);
	return 0;
}

const struct peering *peerings_find(const struct peerings *peerings, const char *name)
{
	ARRAY_FOR_EACH (peering, peerings->items, peerings->count)
		if (str_equal(peering->name, name))
			return peering;
	return NULL;
}

bool peering_is_established(const struct peering *peering)
{
	if (peering->state == PEERING_DELETING || peering->state == PEERING_TERMINATED)
		return false;
	/* The token of an accepting side may never have been used. */
	return peering->state != PEERING_PENDING || peering->datacenter != NULL;
}

bool peering_works(const struct peering *peering, int64_t now)
{
	if (peering->state != PEERING_ACTIVE)
		return false;
	return peering->received_at == 0 || now - peering->received_at < SILENT_S;
}

char *peering_repair_command(const struct peering *peering, struct command_target target)
{
	_cleanup_free_ char *context = shell_quote(peering->peer_context ? peering->peer_context : "CONTEXT");
	_cleanup_free_ char *namespace_name =
	    shell_quote(peering->peer_namespace ? peering->peer_namespace : "NAMESPACE");

	if (peering->peer_namespace && !peering->peer_context)
		return printed_text(target, "kubectl consul client peer {set} --to-namespace %s", namespace_name);
	return printed_text(target, "kubectl consul client peer {set} --to-context %s --to-namespace %s", context,
	                    namespace_name);
}

static bool has_live_server(const struct agent_view *wan, const char *datacenter)
{
	ARRAY_FOR_EACH (member, wan->members, wan->member_count)
		if (member->status == MEMBER_ALIVE && str_equal(member->datacenter, datacenter))
			return true;
	return false;
}

/*
 * Returns whether a WAN member is one of this datacenter's own servers. The node IDs are compared, because a server
 * that once ran with a different datacenter name also remains in the WAN pool under that old name.
 */
static bool is_own_server(const struct agent_view *lan, const struct member *of_wan)
{
	if (str_equal(of_wan->datacenter, lan->self.datacenter))
		return true;
	ARRAY_FOR_EACH (member, lan->members, lan->member_count)
		if (member->status == MEMBER_ALIVE && member->id && str_equal(member->id, of_wan->id))
			return true;
	return false;
}

static void add_federated(struct datacenters *datacenters, const struct agent_view *wan, const char *datacenter)
{
	strv_add_once(&datacenters->federated, datacenter);
	if (!has_live_server(wan, datacenter))
		strv_add_once(&datacenters->lost, datacenter);
}

void datacenters_take_wan(struct datacenters *datacenters, const struct agent_view *lan, const struct agent_view *wan)
{
	ARRAY_FOR_EACH (member, wan->members, wan->member_count) {
		const bool is_member = member->status == MEMBER_ALIVE || member->status == MEMBER_FAILED;

		if (is_member && member->datacenter && !is_own_server(lan, member))
			add_federated(datacenters, wan, member->datacenter);
	}
	if (self_is_secondary(&lan->self))
		add_federated(datacenters, wan, lan->self.primary_datacenter);
	strv_sort(&datacenters->federated);
	strv_sort(&datacenters->lost);
}

static void peering_release(struct peering *peering)
{
	free(peering->id);
	free(peering->name);
	free(peering->acceptor_id);
	free(peering->datacenter);
	strv_release(&peering->server_addresses);
	strv_release(&peering->imported);
	strv_release(&peering->exported);
	free(peering->address);
	free(peering->peer_context);
	free(peering->peer_namespace);
}

void peerings_release(struct peerings *peerings)
{
	ARRAY_FOR_EACH (peering, peerings->items, peerings->count)
		peering_release(peering);
	free(peerings->items);
	*peerings = (struct peerings){ 0 };
}

void datacenters_release(struct datacenters *datacenters)
{
	peerings_release(&datacenters->peerings);
	err_release(&datacenters->peerings_err);
	strv_release(&datacenters->federated);
	strv_release(&datacenters->lost);
	err_release(&datacenters->federated_err);
}
