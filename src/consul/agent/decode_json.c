/* This file decodes the JSON responses of the agent's HTTP API. */
#include "decode.h"

#include "consul/model/parse.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

/* DebugConfig takes tens of KiB for each server, so it is kept only in clusters up to this size. */
#define LOADED_PEERS_MAX 15

/* Holds the fields of one member in the JSON response. */
struct member_json {
	char *name;
	char *address;
	char *role;
	char *id;
	char *build;
	char *datacenter;
	char *protocol;
	char *expect;
	char *bootstrap;
	int64_t port;
	int64_t status;
};

static const struct json_field member_fields[] = {
	JSON_FIELD(struct member_json, name, JSON_STRING, "Name", true),
	JSON_FIELD(struct member_json, address, JSON_STRING, "Addr", true),
	JSON_FIELD(struct member_json, port, JSON_INT, "Port", false),
	JSON_FIELD(struct member_json, status, JSON_INT, "Status", true),
	JSON_FIELD(struct member_json, role, JSON_STRING, "Tags.role", false),
	JSON_FIELD(struct member_json, id, JSON_STRING, "Tags.id", false),
	JSON_FIELD(struct member_json, build, JSON_STRING, "Tags.build", false),
	JSON_FIELD(struct member_json, datacenter, JSON_STRING, "Tags.dc", false),
	JSON_FIELD(struct member_json, protocol, JSON_STRING, "Tags.vsn", false),
	JSON_FIELD(struct member_json, expect, JSON_STRING, "Tags.expect", false),
	JSON_FIELD(struct member_json, bootstrap, JSON_STRING, "Tags.bootstrap", false),
	{ 0 },
};

static void member_json_release(struct member_json *json)
{
	json_release(member_fields, json);
}

int64_t decode_number(const char *text)
{
	int64_t number;

	return str_to_int64(text, &number) == 0 && number > 0 ? number : 0;
}

static int decode_member(const cJSON *item, struct member *ret, struct err *err)
{
	_cleanup_(member_json_release) struct member_json json = { 0 };
	int64_t unused_port;

	if (json_decode(item, member_fields, &json, err) < 0)
		return -1;
	if (!*json.name)
		return err_set(err, ERR_INVALID, "Name is empty");
	ret->name = parse_text(json.name);
	ret->address = parse_split_address(json.address, &unused_port);
	ret->port = json.port;
	ret->status = parse_member_status_number(json.status);
	ret->is_server = str_equal(json.role, "consul");
	ret->id = parse_text_or_null(json.id);
	ret->version = parse_version(json.build);
	ret->datacenter = parse_text_or_null(json.datacenter);
	ret->protocol = decode_number(json.protocol);
	/* A server with bootstrap_expect 1 has the tag `bootstrap` instead of the tag `expect`. */
	ret->expect = str_equal(json.bootstrap, "1") ? 1 : decode_number(json.expect);
	/* Up to Consul 1.8, only the tag `nonvoter` exists (Consul's agent/consul/server_serf.go). */
	ret->read_replica = json_at(item, "Tags.read_replica") || json_at(item, "Tags.nonvoter");
	return 0;
}

/* Stores the length of list in *ret_count. Fails if list is not an array, or has more than max items. */
static int count_items(const cJSON *list, size_t max, const char *what, size_t *ret_count, struct err *err)
{
	*ret_count = (size_t)cJSON_GetArraySize(list);
	if (!cJSON_IsArray(list))
		return err_set(err, ERR_INVALID, "the response is not a list of %s", what);
	if (*ret_count > max)
		return err_set(err, ERR_TOO_LARGE, "more than %zu %s", max, what);
	return 0;
}

int decode_members_json(const char *text, size_t length, struct agent_view *view, struct err *err)
{
	_cleanup_json_ cJSON *json = NULL;
	size_t count;

	agent_view_clear_members(view);
	if (json_parse(text, length, &json, err) < 0 ||
	    count_items(json, DECODE_MEMBERS_MAX, "members", &count, err) < 0)
		return -1;
	if (count == 0)
		return decode_fail_no_members(err);
	view->members = xcalloc(count, sizeof(*view->members));
	JSON_FOR_EACH (item, json) {
		size_t index = view->member_count++;

		if (decode_member(item, &view->members[index], err) < 0) {
			agent_view_clear_members(view);
			return err_wrap(err, "member %zu", index + 1);
		}
	}
	view->members_known = true;
	return 0;
}

static const struct json_field peer_fields[] = {
	JSON_FIELD(struct peer, name, JSON_STRING, "Node", false),
	JSON_FIELD(struct peer, id, JSON_STRING, "ID", false),
	JSON_FIELD(struct peer, address, JSON_STRING, "Address", true),
	JSON_FIELD(struct peer, leader, JSON_BOOL, "Leader", false),
	JSON_FIELD(struct peer, voter, JSON_BOOL, "Voter", true),
	{ 0 },
};

static int decode_peer(const cJSON *item, struct peer *ret, struct err *err)
{
	if (json_decode(item, peer_fields, ret, err) < 0)
		return -1;
	if (!*ret->address)
		return err_set(err, ERR_INVALID, "Address is empty");
	replace_string(&ret->name, parse_text_or_null(ret->name));
	replace_string(&ret->id, parse_text_or_null(ret->id));
	replace_string(&ret->address, parse_text(ret->address));
	ret->protocol = decode_number(json_string_at(item, "ProtocolVersion"));
	return 0;
}

static int read_peers(const cJSON *json, struct agent_view *view, struct err *err)
{
	const cJSON *list = json_get(json, "Servers");
	size_t count = 0;

	if (count_items(list, DECODE_PEERS_MAX, "raft peers", &count, err) < 0)
		return -1;
	if (count == 0)
		return err_set(err, ERR_INVALID, "the raft configuration lists no servers");
	view->peers = xcalloc(count, sizeof(*view->peers));
	JSON_FOR_EACH (item, list) {
		size_t index = view->peer_count++;

		if (decode_peer(item, &view->peers[index], err) < 0)
			return err_wrap(err, "raft peer %zu", index + 1);
	}
	return 0;
}

int decode_raft_json(const char *text, size_t length, struct agent_view *view, struct err *err)
{
	_cleanup_(agent_view_release) struct agent_view read = AGENT_VIEW_INIT;
	_cleanup_json_ cJSON *json = NULL;

	if (view->peers_source != PEERS_SELF)
		agent_view_clear_peers(view);
	if (json_parse(text, length, &json, err) < 0 || read_peers(json, &read, err) < 0)
		return -1;
	agent_view_move_peers(view, &read, PEERS_RAFT);
	return 0;
}

static uint64_t counter_at(const cJSON *json, const char *path)
{
	uint64_t number;

	return str_to_uint64(json_string_at(json, path), &number) == 0 ? number : 0;
}

/* Returns the boolean (1 or 0) at the first of the paths that has a boolean, or -1 if no path has one. */
static int64_t flag_at(const cJSON *json, const char *path, const char *other, const char *third)
{
	const char *const paths[] = { path, other, third };

	for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
		const cJSON *flag = paths[i] ? json_at(json, paths[i]) : NULL;

		if (cJSON_IsBool(flag))
			return cJSON_IsTrue(flag);
	}
	return -1;
}

/* verify_incoming applies to both RPC and HTTPS, whereas verify_incoming_rpc applies only to RPC. */
static int64_t verifies_incoming(const cJSON *json)
{
	int64_t rpc =
	    flag_at(json, "DebugConfig.TLS.InternalRPC.VerifyIncoming", "DebugConfig.VerifyIncomingRPC", NULL);
	int64_t both = flag_at(json, "DebugConfig.VerifyIncoming", NULL, NULL);

	return rpc > both ? rpc : both;
}

/*
 * Returns whether the default ACL policy is "allow", or -1 if unknown. Since Consul 1.10, the policy is in
 * ACLResolverSettings.
 */
static int64_t acls_allow(const cJSON *json)
{
	const char *policy = json_string_at(json, "DebugConfig.ACLResolverSettings.ACLDefaultPolicy");

	if (!policy)
		policy = json_string_at(json, "DebugConfig.ACLDefaultPolicy");
	return policy ? str_equal(policy, "allow") : -1;
}

/* The TLS settings are directly in DebugConfig up to Consul 1.11, and in TLS.InternalRPC since 1.12. */
static void fill_security(const cJSON *json, struct self *self)
{
	self->verifies_outgoing =
	    flag_at(json, "DebugConfig.TLS.InternalRPC.VerifyOutgoing", "DebugConfig.VerifyOutgoing", NULL);
	self->verifies_incoming = verifies_incoming(json);
	self->verifies_hostname =
	    flag_at(json, "DebugConfig.TLS.InternalRPC.VerifyServerHostname", "DebugConfig.VerifyServerHostname", NULL);
	self->acls_enabled = flag_at(json, "DebugConfig.ACLsEnabled", NULL, NULL);
	self->acls_allow = acls_allow(json);
}

/* Returns the CA file from the TLS settings of one port, or the CA directory if no file is set. */
static char *authorities_of(const cJSON *settings)
{
	char *file = parse_text_or_null(json_string_at(settings, "CAFile"));

	return file ? file : parse_text_or_null(json_string_at(settings, "CAPath"));
}

/* Up to Consul 1.11, all ports use the same certificate and CA files. */
static void fill_files(const cJSON *config, struct self *self)
{
	static const char *const ports[TLS_PORTS] = { "TLS.InternalRPC", "TLS.HTTPS", "TLS.GRPC" };
	const bool is_open[TLS_PORTS] = { true, self->https_port > 0,
		                          json_int_at(config, "GRPCTLSPort", json_int_at(config, "GRPCPort", 0)) > 0 };

	for (size_t i = 0; i < TLS_PORTS; i++) {
		const cJSON *settings = json_at(config, ports[i]) ? json_at(config, ports[i]) : config;

		if (!is_open[i])
			continue;
		self->cert_files[i] = parse_text_or_null(json_string_at(settings, "CertFile"));
		self->ca_files[i] = authorities_of(settings);
	}
}

/* Returns the host and port of an address such as "tcp://10.244.0.7:8300", or NULL if it is not a TCP address. */
static const char *tcp_address(const cJSON *item)
{
	static const char scheme[] = "tcp://";

	return cJSON_IsString(item) && str_starts_with(item->valuestring, scheme) ? item->valuestring + strlen(scheme)
	                                                                          : NULL;
}

static void fill_network(const cJSON *config, struct agent_network *network)
{
	static const char *const lists[] = { "HTTPAddrs", "HTTPSAddrs", "GRPCAddrs", "GRPCTLSAddrs", "DNSAddrs" };
	const cJSON *joins = json_get(config, "RetryJoinLAN"), *dns = json_get(config, "DNSAddrs");

	network->rpc_address = xstrdup_null(tcp_address(json_get(config, "RPCAdvertiseAddr")));
	network->gossip_address = xstrdup_null(tcp_address(json_get(config, "SerfAdvertiseAddrLAN")));
	network->dns_domain = parse_text_or_null(json_string_at(config, "DNSDomain"));
	for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
		JSON_FOR_EACH (item, json_get(config, lists[i]))
			if (tcp_address(item))
				strv_add(&network->listens, tcp_address(item));
	JSON_FOR_EACH (item, dns)
		if (tcp_address(item) &&
		    (parse_address_is_loopback(tcp_address(item)) || parse_address_is_any(tcp_address(item))))
			replace_string(&network->dns_address, xstrdup(tcp_address(item)));
	JSON_FOR_EACH (item, joins)
		if (cJSON_IsString(item))
			strv_add(&network->retry_join, item->valuestring);
}

static void fill_diagnostics(const cJSON *json, struct self *self)
{
	const cJSON *config = json_get(json, "DebugConfig"), *telemetry = json_get(config, "Telemetry");
	const char *retention = json_string_at(telemetry, "PrometheusOpts.Expiration");

	/* Before Consul 1.9, the setting is named PrometheusRetentionTime. */
	retention = retention ? retention : json_string_at(telemetry, "PrometheusRetentionTime");
	self->has_metrics = parse_duration_ms(retention) > 0 && json_bool_at(telemetry, "DisableHostname", false) &&
	                    str_equal(json_string_at(telemetry, "MetricsPrefix"), "consul");
	fill_files(config, self);
	fill_network(config, &self->network);
	self->has_mesh = json_bool_at(config, "ConnectEnabled", false);
	self->has_peering = json_bool_at(config, "PeeringEnabled", false);
	self->connections_max = json_int_at(config, "HTTPMaxConnsPerClient", 0);
	self->primary_datacenter = parse_text_or_null(json_string_at(config, "PrimaryDatacenter"));
	self->event_time = decode_number(json_string_at(json, "Stats.serf_lan.event_time"));
}

/*
 * After a reload, Config and DebugConfig show the files' values, even for settings that need a restart (Consul's
 * reloadConfigInternal). The agent's member entry and statistics show what is in effect.
 */
static void fill_in_effect(const cJSON *json, struct self *self)
{
	const char *datacenter = json_string_at(json, "Member.Tags.dc"), *name = json_string_at(json, "Member.Name");
	const char *acls = json_string_at(json, "Stats.consul.acl");

	if (acls && self->acls_enabled >= 0)
		self->acls_enabled = !str_equal(acls, "disabled");
	if (!datacenter || !name)
		return;
	if (self->primary_datacenter && str_equal(self->primary_datacenter, self->datacenter))
		replace_string(&self->primary_datacenter, parse_text_or_null(datacenter));
	replace_string(&self->datacenter, parse_text_or_null(datacenter));
	replace_string(&self->name, parse_text_or_null(name));
	self->started_without_ca = self->is_server && !json_at(json, "Member.Tags.use_tls");
}

void decode_stats(const cJSON *stats, struct self *self)
{
	self->role = parse_raft_role(json_string_at(stats, "raft.state"));
	self->leader_address = parse_text_or_null(json_string_at(stats, "consul.leader_addr"));
	self->term = counter_at(stats, "raft.term");
	self_take_last(self, counter_at(stats, "raft.last_log_index"), counter_at(stats, "raft.last_log_term"));
	self_take_last(self, counter_at(stats, "raft.last_snapshot_index"),
	               counter_at(stats, "raft.last_snapshot_term"));
	self->commit_index = counter_at(stats, "raft.commit_index");
	self->applied_index = counter_at(stats, "raft.applied_index");
	self->last_contact_ms = parse_duration_ms(json_string_at(stats, "raft.last_contact"));
	self->gossip_known = json_string_at(stats, "serf_lan.encrypted") != NULL;
	self->gossip_encrypted = str_equal(json_string_at(stats, "serf_lan.encrypted"), "true");
	self->datacenters = decode_number(json_string_at(stats, "consul.known_datacenters"));
}

static void fill_self(const cJSON *json, struct self *self)
{
	const char *version = json_string_at(json, "Config.Version");
	const char *data_dir = json_string_at(json, "DebugConfig.DataDir");

	self->name = parse_text_or_null(json_string_at(json, "Config.NodeName"));
	self->id = parse_text_or_null(json_string_at(json, "Config.NodeID"));
	self->datacenter = parse_text_or_null(json_string_at(json, "Config.Datacenter"));
	self->version = parse_version(version ? version : json_string_at(json, "Stats.build.version"));
	self->is_server = json_bool_at(json, "Config.Server", false);
	decode_stats(json_get(json, "Stats"), self);
	/* Keyring changes go to both pools, but client agents empty only the queue of the LAN pool. */
	self->queued_queries = counter_at(json, "Stats.serf_wan.query_queue");
	if (counter_at(json, "Stats.serf_wan.members") != 1 && self->queued_queries == 0)
		self->queued_queries = counter_at(json, "Stats.serf_lan.query_queue");
	/* The settings are in Config up to Consul 0.9, and in DebugConfig in later versions. */
	self->leave_on_terminate =
	    flag_at(json, "DebugConfig.LeaveOnTerm", "Config.LeaveOnTerm", "Config.LeaveOnTerminate");
	self->data_dir = parse_text_or_null(data_dir ? data_dir : json_string_at(json, "Config.DataDir"));
	self->https_port = json_int_at(json, "DebugConfig.HTTPSPort", 0);
	if (self->https_port < 0 || self->https_port > UINT16_MAX)
		self->https_port = 0;
	fill_security(json, self);
	fill_diagnostics(json, self);
	fill_in_effect(json, self);
}

int decode_self_json(const char *text, size_t length, struct agent_view *view, struct err *err)
{
	_cleanup_json_ cJSON *json = NULL;
	_cleanup_err_ struct err unreadable = ERR_INIT;
	const char *configuration;

	self_release(&view->self);
	view->self_known = false;
	if (json_parse(text, length, &json, err) < 0)
		return -1;
	if (!cJSON_IsObject(json_get(json, "Config")) || !cJSON_IsObject(json_get(json, "Stats")))
		return err_set(err, ERR_INVALID, "the response is not from a Consul agent: Config or Stats is missing");
	fill_self(json, &view->self);
	view->self_known = true;
	configuration = json_string_at(json, "Stats.raft.latest_configuration");
	if (configuration && decode_latest_configuration(configuration, view, &unreadable) < 0)
		return 0; /* This is not an error: self was decoded, and only the peers remain unknown. */
	if (view->peer_count <= LOADED_PEERS_MAX)
		view->self.loaded = cJSON_DetachItemFromObjectCaseSensitive(json, "DebugConfig");
	return 0;
}

/* ------------------------------------------------------------------------------------------ autopilot */

int decode_autopilot_json(const char *text, size_t length, struct agent_view *view, struct err *err)
{
	_cleanup_json_ cJSON *json = NULL;
	struct autopilot_view *autopilot = &view->autopilot;
	const cJSON *servers;

	autopilot_view_release(autopilot);
	if (json_parse(text, length, &json, err) < 0)
		return -1;
	servers = json_get(json, "Servers");
	if (!cJSON_IsObject(servers) || !servers->child)
		return err_set(err, ERR_INVALID, "the response is not an autopilot state: it has no Servers");
	autopilot->servers = xcalloc((size_t)cJSON_GetArraySize(servers), sizeof(*autopilot->servers));
	JSON_FOR_EACH (item, servers) {
		struct autopilot_server *server = &autopilot->servers[autopilot->server_count++];

		server->id = parse_text_or_null(item->string);
		server->type = parse_text_or_null(json_string_at(item, "NodeType"));
		server->healthy = json_bool_at(item, "Healthy", false);
		if (clock_parse_rfc3339(json_string_at(item, "StableSince"), &server->stable_since) < 0)
			server->stable_since = 0;
	}
	autopilot->known = true;
	return 0;
}
