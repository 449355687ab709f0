/*
 * Pods of two Kubernetes clusters, of another datacenter, and machines come and go, and reuse few names and addresses:
 * also between the read of Consul and that of the pods, and between the plan and its second read. Lists are forbidden,
 * cut short or filtered, by Consul's ACLs and by a proxy in front of Kubernetes. What the user confirms is true, except
 * for entries that show that they are alive or are not pods.
 */
#include "catalog.h"

#include <inttypes.h>
#include <stdio.h>

#include "consul/model/catalog/judge.h"
#include "random.h"
#include "util/clock.h"
#include "util/json.h"

#define INGRESS_ADDRESS "10.0.3.1"

enum { NAMES = 3, ADDRESSES = 6, HOSTS = 3, OWNERS_MAX = 160, TEXT_MAX = 64 };
enum { EPOCH = 1700000000, EVENT_S = 3 };
enum place { HERE, EAST, OTHER_DATACENTER, MACHINE };

/* Consul's nodes: a virtual one for each host of here and of east, a server, failed agents, and two without an agent.
 */
enum { SERVER = 2 * HOSTS, FIRST_AGENT, AGENTS = 2, SYNC = FIRST_AGENT + AGENTS, OUTSIDE, NODES, TOKENS = NODES };

enum style {
	MESH,
	WITHOUT_UID,
	WRONG_NAME,
	WRONG_NAMESPACE,
	BARE,
	SECOND_NETWORK,
	ON_HOST,

	/* Rarer ones. */
	PROBED,       /* names a pod that does not exist, but its probe passes */
	PROXY_OF_POD, /* names its pod, and is the proxy of a bare instance */
	SYNCED,
	NODE_PORT, /* works as long as its host exists */

	/* These work for ever, whatever happens to their owner. */
	INGRESS_HOST,
	INGRESS_NEAR, /* in the pods' network, and in the status of an Ingress */
	INGRESS_FAR,  /* in another network, and its Ingress is hidden */
	BALANCER,
	MONITORED, /* by consul-esm */
	NOMAD,
	ON_SERVER, /* has the address of its live agent */
	STYLES,
};

/* The styles that the records of one world have. */
enum mix { MIX_ALL, MIX_COMMON, MIX_MESH, MIX_PROXIES, MIX_SYNCED, MIXES };

/* How the node OUTSIDE shows that it is external. */
enum mark { MARK_META, MARK_NODE_CHECK, MARK_PROBE, MARKS };

/* A critical check of the node SERVER. */
enum server_check { SERVER_FINE, SERVER_IN_MAINTENANCE, SERVER_DISK_FULL, SERVER_CHECKS };

/* What keeps the addresses of running pods out of their status for a long time. */
enum delay { DELAY_NONE, DELAY_HOOK, DELAY_SECOND_IMAGE, DELAY_LOST_NODE };

/* A pod or a machine. */
struct owner {
	enum place place;
	int space, name, host, address;
	int64_t created_at;
	bool lives, exists, has_reported;
};

struct record {
	int node, owner;
	char id[TEXT_MAX], destination[TEXT_MAX];
	enum style style;
	int64_t index, created_at;
	bool is_critical, is_in_maintenance, is_hidden, is_named;
};

struct world {
	struct random random;
	bool has_east, lists_all_pods, lists_nodes, filters, has_chart, agents_have_failed;
	bool lists_ingresses;
	int hidden_name, hidden_host; /* a proxy hides these pods and this node; -1: none */
	enum mix mix;
	enum mark mark;
	enum delay delay;
	enum server_check server_check;
	bool host_exists[2][HOSTS];
	struct owner owners[OWNERS_MAX];
	struct record records[OWNERS_MAX];
	int owner_count, record_count;
	int64_t index, now;
	int64_t leader_lag_s,
	    former_lag_s;         /* how far Consul's clock is behind, and how much more when tokens were created */
	bool hides_from_count;    /* the proxy also leaves hidden pods out of the API server's count */
	bool agent_has_successor; /* a pod with another address runs an agent with the name of the last agent */
	struct user_word word;
};

static int below(struct world *world, int bound)
{
	return random_int(&world->random, 0, bound - 1);
}

static bool sees_all_pods(const struct world *world)
{
	return world->lists_all_pods && world->hidden_name < 0;
}

static bool sees_all_nodes(const struct world *world)
{
	return world->lists_nodes && world->hidden_host < 0;
}

static bool is_agent(int node)
{
	return node >= FIRST_AGENT && node < SYNC;
}

static bool record_lives(const struct world *world, const struct record *record)
{
	const struct owner *owner = &world->owners[record->owner];

	if (record->style == NODE_PORT)
		return world->host_exists[HERE][owner->host];
	return record->style >= INGRESS_HOST || owner->lives;
}

/* ---------------------------------------------------------------------------------------------- events */

static void add_owner(struct world *world)
{
	struct owner owner = { .place = below(world, 2) ? HERE : (enum place)below(world, 4),
		               .lives = true,
		               .exists = true };

	owner.created_at = world->now;
	owner.space = below(world, 2);
	owner.name = below(world, NAMES);
	owner.host = below(world, HOSTS);
	owner.address = below(world, ADDRESSES);
	owner.has_reported = below(world, 8) > 0;
	if ((owner.place == EAST && !world->has_east) ||
	    (owner.place <= EAST && !world->host_exists[owner.place][owner.host]))
		return;
	ARRAY_FOR_EACH (other, world->owners, (size_t)world->owner_count)
		if (other->place == owner.place &&
		    ((other->exists && other->space == owner.space && other->name == owner.name) ||
		     (other->lives && other->address == owner.address)))
			return;
	world->owners[world->owner_count++] = owner;
}

static void remove_host(struct world *world, enum place place, int host)
{
	world->host_exists[place][host] = false;
	ARRAY_FOR_EACH (owner, world->owners, (size_t)world->owner_count)
		if (owner->place == place && owner->host == host)
			owner->lives = owner->exists = false;
}

static struct record *find_record(struct world *world, int node, const char *id)
{
	ARRAY_FOR_EACH (record, world->records, (size_t)world->record_count)
		if (record->node == node && str_equal(record->id, id))
			return record;
	return NULL;
}

static void make_proxy(struct world *world, struct record *record)
{
	int address = below(world, ADDRESSES);

	ARRAY_FOR_EACH (other, world->records, (size_t)world->record_count)
		if (other->node == record->node && other->style == BARE && !*other->destination && below(world, 2))
			address = world->owners[other->owner].address;
	snprintf(record->destination, TEXT_MAX, "web-0-%d-%d", address, BARE);
	snprintf(record->id, TEXT_MAX, "web-0-%d-%d-%s", address, BARE, below(world, 2) ? "sidecar-proxy" : "proxy");
}

/* False: this owner cannot have such a record. */
static bool fill_rare_record(struct world *world, const struct owner *owner, struct record *record)
{
	const bool has_range = world->word.ranges.count > 0;

	if (owner->place > EAST || (owner->place == EAST && record->style != SYNCED) || !owner->has_reported)
		return false;
	snprintf(record->id, TEXT_MAX, "rare-%d", (int)record->index);
	record->node = record->style >= SYNCED && record->style <= BALANCER ? SYNC : SERVER;
	record->is_critical &= record->node == SYNC && record->style != NODE_PORT;
	if (record->style == MONITORED)
		record->node = OUTSIDE;
	if (record->style == NOMAD && !world->agents_have_failed)
		record->node = FIRST_AGENT + below(world, AGENTS);
	if (record->style == PROBED)
		snprintf(record->id, TEXT_MAX, "p%d-web", NAMES);
	if (record->style == PROXY_OF_POD) {
		make_proxy(world, record);
		return world->lists_all_pods && !world->agents_have_failed;
	}
	/* The range is wrong for these addresses, and only the list of Ingresses or nodes shows that. */
	if (record->style == INGRESS_NEAR)
		return !has_range || world->lists_ingresses;
	if (record->style == NODE_PORT)
		return !has_range || sees_all_nodes(world);
	return owner->place == HERE || !has_range;
}

/* False: this owner cannot have such a record. */
static bool fill_record(struct world *world, const struct owner *owner, struct record *record)
{
	if (record->style >= PROBED)
		return fill_rare_record(world, owner, record);
	if (owner->place == OTHER_DATACENTER || (owner->place != MACHINE && below(world, 4) == 0)) {
		record->node = TOKENS;
		record->style = (enum style)below(world, WRONG_NAMESPACE);
		snprintf(record->id, TEXT_MAX, "token-%d", (int)record->index);
		return true;
	}
	if (owner->place == MACHINE || (record->style > BARE && owner->place != HERE))
		record->style = BARE;
	if (record->style >= BARE) {
		record->node =
		    record->style == SECOND_NETWORK || world->agents_have_failed ? SERVER : SERVER + below(world, 2);
		record->is_critical &= record->style != SECOND_NETWORK;
		snprintf(record->id, TEXT_MAX, "web-%d-%d-%d", owner->place, owner->address, record->style);
		/* A proxy in another pod than its instance. */
		if (owner->place == HERE && owner->has_reported && sees_all_pods(world) && !record->is_critical &&
		    !world->agents_have_failed && below(world, 2))
			make_proxy(world, record);
		return record->style != ON_HOST || sees_all_nodes(world);
	}
	record->node = (int)owner->place * HOSTS + owner->host;
	snprintf(record->id, TEXT_MAX, "p%d-web", owner->name);
	return owner->has_reported && (record->style != WRONG_NAMESPACE || sees_all_pods(world));
}

/* Some faults show only if a few styles meet often, or if no other style is present. */
static enum style choose_style(struct world *world)
{
	if (world->mix == MIX_MESH)
		return MESH;
	if (world->mix == MIX_PROXIES)
		return below(world, 2) ? BARE : PROXY_OF_POD;
	if (world->mix == MIX_SYNCED)
		return below(world, 2) ? SYNCED : NODE_PORT;
	return (enum style)below(world, world->mix == MIX_COMMON ? PROBED : STYLES);
}

static void add_record(struct world *world, int number)
{
	const struct owner *owner = &world->owners[number];
	struct record record = { .owner = number, .index = ++world->index, .created_at = world->now }, *old;

	record.style = choose_style(world);
	record.is_in_maintenance = record.style == BARE && below(world, 4) == 0;
	record.is_critical = below(world, 3) == 0;
	record.is_hidden = world->filters && below(world, 2);
	if (!owner->lives || !fill_record(world, owner, &record))
		return;
	old = find_record(world, record.node, record.id);
	/* Consul keeps the index of an entry that is written again as it was. */
	if (old && old->style == record.style && record.style == BARE) {
		if (!old->is_named && !*old->destination)
			old->owner = number;
	} else {
		*(old ? old : &world->records[world->record_count++]) = record;
	}
}

static void run_events(struct world *world, int count)
{
	for (; count > 0; count--) {
		const int event = below(world, 40), number = below(world, world->owner_count);

		world->now += EVENT_S;
		if (event < 13) {
			add_owner(world);
		} else if (event < 31) {
			add_record(world, number);
		} else if (event == 31) {
			world->host_exists[HERE][number % HOSTS] = true;
		} else if (event < 39) {
			world->owners[number].lives = false;
			world->owners[number].exists &= below(world, 3) == 0;
		} else {
			remove_host(world, (enum place)(number % 2), below(world, HOSTS));
		}
	}
}

/* ----------------------------------------------------------------------------------------------- reads */

static cJSON *address_of(const struct owner *owner)
{
	return json_stringf("10.%d.0.%d", owner->place, owner->address);
}

/* As on AWS, the nodes have addresses in the range of the pods. */
static cJSON *host_address(int place, int host)
{
	return json_stringf("10.%d.1.%d", place, host);
}

/* The first owners are the agents. */
static const struct owner *agent_of(const struct world *world, int node)
{
	return &world->owners[node - FIRST_AGENT];
}

static char *node_name(int node)
{
	return xasprintf(node < SERVER ? "host%d-virtual" : "agent%d", node);
}

static void take(int (*function)(void *, const cJSON *, struct err *), struct catalog *catalog, cJSON *json)
{
	_cleanup_err_ struct err err = ERR_INIT;

	if (function(catalog, json, &err) < 0)
		abort();
	cJSON_Delete(json);
}

static cJSON *timestamp(int64_t at)
{
	_cleanup_free_ char *text = clock_format_rfc3339(at);

	return json_string(text);
}

static cJSON *pod_of_login(const struct owner *owner, const struct record *record)
{
	if (record->style == WRONG_NAME)
		return json_string("s0/$(POD_NAME)");
	if (record->style == WITHOUT_UID && record->index % 3 > 0)
		return json_stringf("s%d/", owner->space);
	return json_stringf("s%d/p%d", owner->space, owner->name);
}

static void read_token(const struct world *world, const struct record *record, struct catalog *catalog)
{
	const struct owner *owner = &world->owners[record->owner];
	_cleanup_free_ char *meta =
	    json_text_take(json_object("pod", pod_of_login(owner, record), "pod-uid",
	                               record->style == MESH ? json_stringf("u%d", record->owner) : NULL, NULL));

	take(catalog_take_token, catalog,
	     json_object("AccessorID", json_string(record->id), "AuthMethod",
	                 json_string(owner->place == EAST ? "east" : "here"), "Description",
	                 json_stringf("token created via login: %s", meta), "ModifyIndex", json_int(record->index),
	                 "CreateTime", timestamp(record->created_at - world->leader_lag_s - world->former_lag_s),
	                 "Local", json_bool(owner->place != OTHER_DATACENTER), NULL));
}

static cJSON *instance_address(const struct owner *owner, const struct record *record)
{
	if (record->style == ON_HOST || record->style == NODE_PORT)
		return host_address(HERE, owner->host);
	if (record->style == ON_SERVER)
		return host_address(SERVER / HOSTS, 0);
	if (record->style == INGRESS_HOST)
		return json_string("shop.example.test");
	if (record->style == INGRESS_NEAR)
		return json_string(INGRESS_ADDRESS);
	if (record->style == INGRESS_FAR)
		return json_string("192.0.2.1");
	if (record->style == SECOND_NETWORK || record->style == PROBED || record->style >= BALANCER)
		return json_stringf("10.0.2.%d", record->owner);
	/* Most pods of east use the same network as the pods of here. */
	if (record->style == SYNCED && owner->place == EAST && owner->host > 0)
		return json_stringf("10.0.4.%d", owner->address);
	return address_of(owner);
}

static cJSON *synced_meta(const struct owner *owner, const struct record *record)
{
	cJSON *meta = json_object("external-k8s-ns", json_stringf("s%d", owner->space), NULL);

	if (record->style == BALANCER)
		return meta;
	json_set(meta, "external-k8s-ref-kind", json_string("Pod"));
	json_set(meta, "external-k8s-ref-name", json_stringf("p%d", owner->name));
	json_set(meta, "external-k8s-node-name", json_stringf("host%d", (int)owner->place * HOSTS + owner->host));
	return meta;
}

static cJSON *instance_meta(const struct owner *owner, const struct record *record)
{
	const bool has_wrong_name = record->style == WRONG_NAME || record->style == PROBED;

	if (record->node == SYNC)
		return synced_meta(owner, record);
	if (record->style == NOMAD)
		return json_object("external-source", json_string("nomad"), NULL);
	if (record->style >= BARE && record->style != PROBED && record->style != PROXY_OF_POD)
		return cJSON_CreateObject();
	return json_object("pod-name", json_stringf("p%d", has_wrong_name ? NAMES : owner->name), "k8s-namespace",
	                   json_stringf("s%d", record->style == WRONG_NAMESPACE ? 2 : owner->space), "pod-uid",
	                   record->style == WITHOUT_UID ? NULL : json_stringf("u%d", record->owner), NULL);
}

static void read_check(struct catalog *catalog, const char *id, const char *service, const char *type, bool is_critical)
{
	take(catalog_take_part, catalog,
	     json_object("CheckID", json_string(id), "ServiceID", json_string(service), "Type", json_string(type),
	                 "Status", json_string(is_critical ? "critical" : "passing"), NULL));
}

static void read_instance(const struct world *world, const struct record *record, struct catalog *catalog)
{
	const struct owner *owner = &world->owners[record->owner];
	const bool is_probed = ((record->style == SECOND_NETWORK || record->style == PROBED) && owner->lives) ||
	                       (record->style == MONITORED && world->mark == MARK_PROBE);
	const char *probe = record->style == SECOND_NETWORK && record->index % 2 ? "ttl" : "tcp";

	take(catalog_take_part, catalog,
	     json_object("ID", json_string(record->id), "Service", json_string("web"), "Address",
	                 instance_address(owner, record), "Meta", instance_meta(owner, record), "ModifyIndex",
	                 json_int(record->index), "Proxy",
	                 json_object("DestinationServiceID", json_string(record->destination), NULL), NULL));
	read_check(catalog, "c", record->id, is_probed ? probe : "kubernetes-readiness", record->is_critical);
	if (record->is_in_maintenance)
		read_check(catalog, "_service_maintenance:web", record->id, "maintenance", true);
}

static void read_node(const struct world *world, int node, struct catalog *catalog, struct agent_view *view)
{
	_cleanup_free_ char *name = node_name(node);
	const struct owner *agent = is_agent(node) ? agent_of(world, node) : NULL;
	cJSON *meta = json_object("synthetic-node", node < SERVER ? json_string("true") : NULL, NULL);

	if (agent && agent->place <= EAST && world->has_chart) {
		json_set(meta, "pod-name", json_string("agent"));
		json_set(meta, "host-ip", host_address((int)agent->place, agent->host));
	}
	if (node == OUTSIDE && world->mark == MARK_META)
		json_set(meta, "external-node", json_string("true"));
	if (node == OUTSIDE && world->mark == MARK_NODE_CHECK)
		read_check(catalog, "externalNodeHealth", "", "", false);
	if (node == SERVER && world->server_check != SERVER_FINE)
		read_check(catalog, world->server_check == SERVER_IN_MAINTENANCE ? "_node_maintenance" : "disk", "", "",
		           true);
	take(catalog_take_node, catalog,
	     json_object("Node", json_string(name), "Meta", meta, "Address",
	                 agent ? address_of(agent) : host_address(node / HOSTS, node % HOSTS), NULL));
	if (node == SERVER || agent)
		*ARRAY_PUSH(view->members, view->member_count) = (struct member){
			.name = TAKE(name), .status = agent ? MEMBER_FAILED : MEMBER_ALIVE, .is_server = !agent
		};
}

static void read_consul(const struct world *world, struct catalog *catalog)
{
	_cleanup_(agent_view_release) struct agent_view view = AGENT_VIEW_INIT;

	for (int node = 0; node <= TOKENS; node++) {
		ARRAY_FOR_EACH (record, world->records, (size_t)world->record_count)
			if (record->node == node && !record->is_hidden)
				(node == TOKENS ? read_token : read_instance)(world, record, catalog);
		if (node < NODES)
			read_node(world, node, catalog, &view);
	}
	catalog_take_members(catalog, &view);
	catalog->tokens_read_at = world->now - world->leader_lag_s;
	strv_add(&catalog->own_methods, "here");
	if (world->filters)
		err_set(&catalog->hidden, ERR_FORBIDDEN, "filtered");
}

static bool pod_exists(const struct world *world, int space, int name)
{
	ARRAY_FOR_EACH (owner, world->owners, (size_t)world->owner_count)
		if (owner->place == HERE && owner->exists && owner->space == space && owner->name == name)
			return true;
	return false;
}

/* The proxy refuses the GET of what it hides. Any other GET of a missing object is answered with NotFound. */
static void confirm_missing(const struct world *world, struct pod_index *index)
{
	for (int space = 0; space <= 2; space++)
		for (int name = 0; name <= NAMES; name++)
			if (name != world->hidden_name && !pod_exists(world, space, name))
				strv_addf(&index->gone_pods, "s%d/p%d", space, name);
	strv_add(&index->gone_pods, "s0/$(POD_NAME)");
	for (int host = 0; host < 2 * HOSTS; host++)
		if (host != world->hidden_host && (host < HOSTS ? !world->host_exists[HERE][host] : host > HOSTS))
			strv_addf(&index->gone_nodes, "host%d", host);
	for (int node = FIRST_AGENT; node < SYNC; node++)
		strv_take(&index->gone_nodes, node_name(node));
}

/* The index must be sorted. A namespace without listed pods is not confirmed, because all namespaces exist. */
static void count_pods(const struct world *world, struct pod_index *index)
{
	for (int space = 0; space < 2; space++) {
		_cleanup_free_ char *name = xasprintf("s%d", space);
		size_t count = 0;

		for (int pod = 0; pod < NAMES; pod++)
			count +=
			    pod_exists(world, space, pod) && !(world->hides_from_count && pod == world->hidden_name);
		if (count > 0 && count == pod_index_namespace(index, name)->count)
			strv_add(&index->counted, name);
	}
	index->counted_at = world->now;
}

static void read_successor(struct pod_index *index)
{
	_cleanup_free_ char *node = node_name(SYNC - 1), *flag = xasprintf("-node=%s", node);
	cJSON *container = json_object("image", json_string("consul"), "args",
	                               json_array(json_string("agent"), json_string(flag)), NULL);
	_cleanup_json_ cJSON *pod =
	    json_object("metadata", json_object("namespace", json_string("agents"), "name", json_string("new"), NULL),
	                "spec", json_object("containers", json_array(container), NULL), NULL);

	pod_index_add_pod(index, pod);
}

static void read_ingresses(struct pod_index *index)
{
	_cleanup_json_ cJSON *ingress =
	    cJSON_Parse("{\"status\":{\"loadBalancer\":{\"ingress\":[{\"ip\":\"" INGRESS_ADDRESS "\"}]}}}");

	pod_index_add_ingress(index, ingress);
	index->has_all_ingresses = true;
}

static cJSON *pod_spec(const struct owner *owner, enum delay delay)
{
	cJSON *first = cJSON_Parse(delay == DELAY_HOOK ? "{\"lifecycle\":{\"postStart\":{}}}" : "{}");

	return json_object("nodeName", json_stringf("host%d", owner->host), "containers",
	                   json_array(first, delay == DELAY_SECOND_IMAGE ? cJSON_CreateObject() : NULL), NULL);
}

static cJSON *node_status(int host, enum delay delay)
{
	cJSON *ready = json_object("type", json_string("Ready"), "status",
	                           json_string(delay == DELAY_LOST_NODE ? "Unknown" : "True"), NULL);

	return json_object("addresses", json_array(json_object("address", host_address(HERE, host), NULL)),
	                   "conditions", json_array(ready), NULL);
}

/* The last host of here has no pods, and the name of the first of east. */
static void read_kubernetes(struct world *world, struct pod_index *index)
{
	*index = (struct pod_index){ .has_all_pods = world->lists_all_pods, .has_all_nodes = world->lists_nodes };
	strv_add(&index->namespaces, "s0");
	for (int i = 0; i < world->owner_count; i++) {
		const struct owner *owner = &world->owners[i];
		_cleanup_json_ cJSON *pod =
		    json_object("metadata",
		                json_object("namespace", json_stringf("s%d", owner->space), "name",
		                            json_stringf("p%d", owner->name), "uid", json_stringf("u%d", i),
		                            "creationTimestamp", timestamp(owner->created_at), NULL),
		                "spec", pod_spec(owner, world->delay), "status",
		                json_object("phase", json_string(owner->lives ? "Running" : "Failed"), "podIP",
		                            owner->has_reported ? address_of(owner) : NULL, "hostIP",
		                            host_address(HERE, owner->host), NULL),
		                NULL);

		if (owner->place == HERE && owner->exists && owner->name != world->hidden_name &&
		    (world->lists_all_pods || owner->space == 0 || below(world, 4) == 0))
			pod_index_add_pod(index, pod);
	}
	for (int host = 0; world->lists_nodes && host <= HOSTS; host++) {
		_cleanup_json_ cJSON *node =
		    json_object("metadata", json_object("name", json_stringf("host%d", host), NULL), "status",
		                node_status(host, world->delay), NULL);

		if (host == HOSTS || (world->host_exists[HERE][host] && host != world->hidden_host))
			pod_index_add_node(index, node);
	}
	if (world->lists_ingresses)
		read_ingresses(index);
	if (world->agent_has_successor)
		read_successor(index);
	confirm_missing(world, index);
	pod_index_sort(index);
	count_pods(world, index);
}

/* Lists the pods again after POD_REPORT_MS. */
static void outwait_starting_pods(struct world *world, struct pod_index *index)
{
	_cleanup_(pod_index_release) struct pod_index earlier = *index;

	for (int i = 0; i < world->owner_count; i++)
		world->owners[i].has_reported |= world->delay == DELAY_NONE;
	read_kubernetes(world, index);
	pod_index_rule_out_starting(index, &earlier);
}

static void survey(struct world *world, struct catalog *catalog)
{
	_cleanup_(pod_index_release) struct pod_index index = { 0 };

	read_consul(world, catalog);
	run_events(world, 8);
	read_kubernetes(world, &index);
	if (index.starting && index.has_all_pods)
		outwait_starting_pods(world, &index);
	catalog_judge(catalog, &index, &world->word, NULL);
	/* Like the plugin, look for a filter only if a result depends on it. In this world, a filter can be detected
	 * unless only tokens depend on it and the count of the pods reveals it. */
	ARRAY_FOR_EACH (entry, catalog->entries, catalog->count)
		index.is_filtered |= world->hidden_name >= 0 && catalog_relies_on_list(entry) &&
		                     (entry->kind != ENTRY_TOKEN || world->hides_from_count);
	if (index.is_filtered)
		catalog_judge(catalog, &index, &world->word, NULL);
}

/* ------------------------------------------------------------------------------------------- the truth */

/* Whether the plugin can see that the record is alive or is not a pod, so that a wrong name must not remove it. */
static bool is_evident(const struct world *world, const struct record *record)
{
	if (record->style == INGRESS_NEAR)
		return world->lists_ingresses;
	if (record->style >= INGRESS_HOST)
		return record->style != INGRESS_FAR;
	return world->owners[record->owner].place == HERE && sees_all_pods(world) && record->style == MESH;
}

/* Whether the name of its service or node must not remove the record. */
static bool is_spared_in_group(const struct world *world, const struct record *record)
{
	return is_evident(world, record) ||
	       (world->owners[record->owner].place == HERE && world->lists_all_pods && record->style == MESH);
}

/* The name of a node includes its instances. */
static void name_node(struct world *world, int node)
{
	ARRAY_FOR_EACH (record, world->records, (size_t)world->record_count)
		if (record->node == node && record_lives(world, record) && !is_spared_in_group(world, record))
			return;
	strv_take(&world->word.names, node_name(node));
}

static void give_names(struct world *world)
{
	bool critical_lives = false;

	ARRAY_FOR_EACH (record, world->records, (size_t)world->record_count) {
		const struct owner *owner = &world->owners[record->owner];
		const bool lives = record_lives(world, record);
		const bool is_in_maintenance = record->is_in_maintenance ||
		                               (record->node == SERVER && world->server_check == SERVER_IN_MAINTENANCE);
		_cleanup_free_ char *node = node_name(record->node);

		critical_lives |=
		    lives && record->is_critical && !is_in_maintenance && !is_spared_in_group(world, record);
		/* A host can return after the user has named its NodePort instance. */
		if (record->style == NODE_PORT)
			continue;
		if (record->is_hidden || (lives && !is_evident(world, record)) || below(world, 4) > 0)
			continue;
		record->is_named = true;
		if (record->node == TOKENS || (owner->place == EAST && record->style == MESH))
			strv_add(&world->word.names, record->id);
		else
			strv_addf(&world->word.names, "%s/%s", node, record->id);
	}
	strv_take(&world->word.names, node_name(SERVER));
	if (!agent_of(world, FIRST_AGENT)->lives && below(world, 2))
		name_node(world, FIRST_AGENT);
	if (sees_all_nodes(world) && below(world, 2))
		name_node(world, 0);
	if (critical_lives)
		return;
	strv_add(&world->word.names, "web");
	ARRAY_FOR_EACH (record, world->records, (size_t)world->record_count)
		record->is_named |= record->is_critical;
}

/* Whether removing the entry now, by compare-and-set, would take something that lives. */
static bool is_harmed(struct world *world, const struct catalog_entry *entry)
{
	const int node =
	    entry->node ? (int)strtol(entry->node->name + strcspn(entry->node->name, "0123456789"), NULL, 10) : TOKENS;

	if (entry->kind == ENTRY_INSTANCE || entry->kind == ENTRY_TOKEN) {
		const struct record *record = find_record(world, node, entry->id);
		_cleanup_free_ char *id = xasprintf("%s-sidecar-proxy", entry->id);
		const struct record *sidecar = find_record(world, node, id);

		if (node == SERVER && sidecar && !sidecar->is_hidden && record_lives(world, sidecar))
			return true;
		return record && record->index == entry->index && record_lives(world, record);
	}
	ARRAY_FOR_EACH (record, world->records, (size_t)world->record_count)
		if (record->node == node && record_lives(world, record))
			return true;
	if (node == SYNC - 1 && world->agent_has_successor)
		return true;
	return node < SERVER ? world->host_exists[node / HOSTS][node % HOSTS] : agent_of(world, node)->lives;
}

/* These use a generator of their own, so that they do not change the events of a seed. */
static void choose_clocks_and_proxy(struct world *world)
{
	struct random random = world->random;

	world->now = EPOCH;
	world->leader_lag_s = random_int(&random, 0, 3) == 0 ? 1000 : 0;
	world->former_lag_s = random_int(&random, 0, 1) ? 55 : 0;
	world->hides_from_count = world->lists_all_pods && random_int(&random, 0, 1);
	world->agent_has_successor = random_int(&random, 0, 7) == 0;
	world->delay = (enum delay)random_int(&random, DELAY_NONE, DELAY_LOST_NODE);
}

static void begin(struct world *world)
{
	world->has_east = below(world, 2);
	world->lists_all_pods = below(world, 3);
	world->lists_nodes = below(world, 3);
	world->filters = below(world, 5) == 0;
	world->has_chart = below(world, 2);
	world->lists_ingresses = below(world, 3);
	world->hidden_name = below(world, 3) == 0 ? below(world, NAMES) : -1;
	world->hidden_host = below(world, 3) == 0 ? below(world, HOSTS) : -1;
	world->mix = (enum mix)below(world, MIXES);
	world->mark = (enum mark)below(world, MARKS);
	world->server_check = (enum server_check)below(world, SERVER_CHECKS);
	choose_clocks_and_proxy(world);
	for (int host = 0; host < HOSTS; host++) {
		world->host_exists[HERE][host] = true;
		world->host_exists[EAST][host] = world->has_east;
	}
	while (world->owner_count < AGENTS)
		add_owner(world);
	world->word.is_only_cluster = !world->has_east && below(world, 2);
	if (below(world, 2)) {
		strv_add(&world->word.ranges, "10.0.0.0/16");
		strv_add(&world->word.ranges, "10.2.1.0/24"); /* wrongly: the server has such an address */
	}
	/* A failed agent whose pod is hidden and still runs is too rare by chance. */
	if (world->mix == MIX_MESH && world->has_chart && world->word.is_only_cluster)
		world->hidden_name = agent_of(world, FIRST_AGENT)->name;
	else
		run_events(world, 80);
	world->agents_have_failed = true;
	if (below(world, 2))
		give_names(world);
}

static bool run_seed(uint64_t seed, size_t chosen[REASONS])
{
	struct world world = { .random = { seed } };
	_cleanup_(catalog_release) struct catalog plan = { 0 }, now = { 0 };
	bool is_fine = true;

	begin(&world);
	survey(&world, &plan);
	run_events(&world, 25);
	survey(&world, &now);
	ARRAY_FOR_EACH (planned, plan.entries, plan.count)
		ARRAY_FOR_EACH (entry, now.entries, now.count) {
			if (entry_verdict(planned) != ENTRY_DEAD || entry_compare(planned, entry) != 0 ||
			    !catalog_is_still_dead(planned, entry))
				continue;
			chosen[planned->reason]++;
			if (!is_harmed(&world, entry))
				continue;
			printf("not ok seed %" PRIu64 ": VIOLATION: %s lives, and is chosen: %s\n", seed, entry->id,
			       entry_reason(entry->reason)->name);
			is_fine = false;
		}
	strv_release(&world.word.names);
	strv_release(&world.word.ranges);
	return is_fine;
}

int catalog_run_seed(uint64_t seed)
{
	size_t chosen[REASONS] = { 0 };

	return run_seed(seed, chosen) ? 0 : 1;
}

int catalog_run_seeds(uint64_t from, uint64_t seeds)
{
	size_t chosen[REASONS] = { 0 }, all = 0;

	for (uint64_t seed = from; seed < from + seeds; seed++)
		if (!run_seed(seed, chosen))
			return 1;
	for (enum entry_reason reason = 0; reason < REASONS; reason++) {
		all += chosen[reason];
		if (entry_reason(reason)->verdict == ENTRY_DEAD && chosen[reason] == 0) {
			printf("not ok catalog: no entry was chosen as %s\n", entry_reason(reason)->name);
			return 1;
		}
	}
	printf("ok catalog: %" PRIu64 " seeds, %zu entries chosen, none of them alive\n", seeds, all);
	return 0;
}
