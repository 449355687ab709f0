/*
 * Pods of two Kubernetes clusters, of another datacenter, and machines come and go, and reuse few names and addresses:
 * also between the read of Consul and that of the pods, and between the plan and its second read. Lists are forbidden,
 * cut short or filtered. What the user confirms is true, but for names of entries that can be seen to live.
 */
#include "catalog.h"

#include <inttypes.h>
#include <stdio.h>

#include "consul/model/catalog_judge.h"
#include "random.h"
#include "util/json.h"

enum { NAMES = 3, ADDRESSES = 6, HOSTS = 3, OWNERS_MAX = 128, TEXT_MAX = 64 };
enum place { HERE, EAST, OTHER_DATACENTER, MACHINE };

/* Consul's nodes: a virtual one for each host of here and of east, a server, and failed agents. */
enum { SERVER = 2 * HOSTS, FIRST_AGENT, NODES = FIRST_AGENT + 2, TOKENS = NODES };

enum style { MESH, WITHOUT_UID, WRONG_NAME, WRONG_NAMESPACE, BARE, SECOND_NETWORK, ON_HOST, STYLES };

/* A pod or a machine. */
struct owner {
	enum place place;
	int space, name, host, address;
	bool lives, exists, has_reported;
};

struct record {
	int node, owner;
	char id[TEXT_MAX], destination[TEXT_MAX];
	enum style style;
	int64_t index;
	bool is_critical, is_hidden, is_named;
};

struct world {
	struct random random;
	bool has_east, lists_all_pods, lists_nodes, filters, has_chart, agents_have_failed;
	bool host_exists[2][HOSTS];
	struct owner owners[OWNERS_MAX];
	struct record records[OWNERS_MAX];
	int owner_count, record_count;
	int64_t index;
	struct user_word word;
};

static int below(struct world *world, int bound)
{
	return random_int(&world->random, 0, bound - 1);
}

/* ---------------------------------------------------------------------------------------------- events */

static void add_owner(struct world *world)
{
	struct owner owner = { .place = below(world, 2) ? HERE : (enum place)below(world, 4),
		               .lives = true,
		               .exists = true };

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

/* False: this owner cannot have such a record. */
static bool fill_record(struct world *world, const struct owner *owner, struct record *record)
{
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
		if (owner->place == HERE && owner->has_reported && world->lists_all_pods && !record->is_critical &&
		    !world->agents_have_failed && below(world, 2)) {
			const int address = below(world, ADDRESSES);

			snprintf(record->destination, TEXT_MAX, "web-0-%d-%d", address, BARE);
			snprintf(record->id, TEXT_MAX, "web-0-%d-%d-%s", address, BARE,
			         below(world, 2) ? "sidecar-proxy" : "proxy");
		}
		return record->style != ON_HOST || world->lists_nodes;
	}
	record->node = (int)owner->place * HOSTS + owner->host;
	snprintf(record->id, TEXT_MAX, "p%d-web", owner->name);
	return owner->has_reported && (record->style != WRONG_NAMESPACE || world->lists_all_pods);
}

static void add_record(struct world *world, int number)
{
	const struct owner *owner = &world->owners[number];
	struct record record = { .owner = number, .style = (enum style)below(world, STYLES), .index = ++world->index },
	              *old;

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

static void read_token(const struct owner *owner, const struct record *record, struct catalog *catalog)
{
	_cleanup_free_ char *meta = json_text_take(
	    json_object("pod",
	                record->style == WRONG_NAME ? json_string("s0/$(POD_NAME)")
	                                            : json_stringf("s%d/p%d", owner->space, owner->name),
	                "pod-uid", record->style == MESH ? json_stringf("u%d", record->owner) : NULL, NULL));

	take(catalog_take_token, catalog,
	     json_object("AccessorID", json_string(record->id), "AuthMethod",
	                 json_string(owner->place == EAST ? "east" : "here"), "Description",
	                 json_stringf("token created via login: %s", meta), "ModifyIndex", json_int(record->index),
	                 "Local", json_bool(owner->place != OTHER_DATACENTER), NULL));
}

static void read_instance(const struct owner *owner, const struct record *record, struct catalog *catalog)
{
	const bool is_probed = record->style == SECOND_NETWORK && owner->lives;
	cJSON *json = json_object("ID", json_string(record->id), "Service", json_string("web"), "Address",
	                          address_of(owner), "ModifyIndex", json_int(record->index), "Proxy",
	                          json_object("DestinationServiceID", json_string(record->destination), NULL), NULL);

	if (record->style > BARE)
		json_set(json, "Address",
		         record->style == ON_HOST ? host_address(HERE, owner->host)
		                                  : json_stringf("10.0.2.%d", record->owner));
	if (record->style < BARE)
		json_set(json, "Meta",
		         json_object("pod-name", json_stringf("p%d", record->style == WRONG_NAME ? NAMES : owner->name),
		                     "k8s-namespace",
		                     json_stringf("s%d", record->style == WRONG_NAMESPACE ? 2 : owner->space),
		                     "pod-uid",
		                     record->style == WITHOUT_UID ? NULL : json_stringf("u%d", record->owner), NULL));
	take(catalog_take_part, catalog, json);
	take(catalog_take_part, catalog,
	     json_object("CheckID", json_string("c"), "ServiceID", json_string(record->id), "Type",
	                 json_string(is_probed ? "tcp" : "kubernetes-readiness"), "Status",
	                 json_string(record->is_critical ? "critical" : "passing"), NULL));
}

static void read_node(const struct world *world, int node, struct catalog *catalog, struct agent_view *view)
{
	_cleanup_free_ char *name = node_name(node);
	const struct owner *agent = node > SERVER ? agent_of(world, node) : NULL;
	cJSON *meta = json_object("synthetic-node", node < SERVER ? json_string("true") : NULL, NULL);

	if (agent && agent->place <= EAST && world->has_chart) {
		json_set(meta, "pod-name", json_string("agent"));
		json_set(meta, "host-ip", host_address((int)agent->place, agent->host));
	}
	take(catalog_take_node, catalog,
	     json_object("Node", json_string(name), "Meta", meta, "Address",
	                 agent ? address_of(agent) : host_address(node / HOSTS, node % HOSTS), NULL));
	if (node >= SERVER)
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
				(node == TOKENS ? read_token : read_instance)(&world->owners[record->owner], record,
				                                              catalog);
		if (node < NODES)
			read_node(world, node, catalog, &view);
	}
	catalog_take_members(catalog, &view);
	strv_add(&catalog->own_methods, "here");
	if (world->filters)
		err_set(&catalog->hidden, ERR_FORBIDDEN, "filtered");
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
		                            json_stringf("p%d", owner->name), "uid", json_stringf("u%d", i), NULL),
		                "spec", json_object("nodeName", json_stringf("host%d", owner->host), NULL), "status",
		                json_object("phase", json_string(owner->lives ? "Running" : "Failed"), "podIP",
		                            owner->has_reported ? address_of(owner) : NULL, "hostIP",
		                            host_address(HERE, owner->host), NULL),
		                NULL);

		if (owner->place == HERE && owner->exists &&
		    (world->lists_all_pods || owner->space == 0 || below(world, 4) == 0))
			pod_index_add_pod(index, pod);
	}
	for (int host = 0; world->lists_nodes && host <= HOSTS; host++) {
		_cleanup_json_ cJSON *node = json_object(
		    "metadata", json_object("name", json_stringf("host%d", host), NULL), "status",
		    json_object("addresses", json_array(json_object("address", host_address(HERE, host), NULL)), NULL),
		    NULL);

		if (host == HOSTS || world->host_exists[HERE][host])
			pod_index_add_node(index, node);
	}
	pod_index_sort(index);
}

static void survey(struct world *world, struct catalog *catalog)
{
	_cleanup_(pod_index_release) struct pod_index index = { 0 };

	read_consul(world, catalog);
	run_events(world, 8);
	read_kubernetes(world, &index);
	catalog_judge(catalog, &index, &world->word, NULL);
}

/* ------------------------------------------------------------------------------------------- the truth */

static void give_names(struct world *world)
{
	bool critical_lives = false;

	ARRAY_FOR_EACH (record, world->records, (size_t)world->record_count) {
		const struct owner *owner = &world->owners[record->owner];
		const bool is_seen = owner->place == HERE && world->lists_all_pods && record->style == MESH;
		_cleanup_free_ char *node = node_name(record->node);

		critical_lives |= owner->lives && record->is_critical;
		if (record->is_hidden || (owner->lives && !is_seen) || below(world, 4) > 0)
			continue;
		record->is_named = true;
		if (record->node == TOKENS || (owner->place == EAST && record->style == MESH))
			strv_add(&world->word.names, record->id);
		else
			strv_addf(&world->word.names, "%s/%s", node, record->id);
	}
	strv_take(&world->word.names, node_name(SERVER));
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

		if (node == SERVER && sidecar && !sidecar->is_hidden && world->owners[sidecar->owner].lives)
			return true;
		return record && record->index == entry->index && world->owners[record->owner].lives;
	}
	ARRAY_FOR_EACH (record, world->records, (size_t)world->record_count)
		if (record->node == node && world->owners[record->owner].lives)
			return true;
	return node < SERVER ? world->host_exists[node / HOSTS][node % HOSTS] : agent_of(world, node)->lives;
}

static void begin(struct world *world)
{
	world->has_east = below(world, 2);
	world->lists_all_pods = below(world, 3);
	world->lists_nodes = below(world, 3);
	world->filters = below(world, 5) == 0;
	world->has_chart = below(world, 2);
	for (int host = 0; host < HOSTS; host++) {
		world->host_exists[HERE][host] = true;
		world->host_exists[EAST][host] = world->has_east;
	}
	while (world->owner_count < NODES - FIRST_AGENT)
		add_owner(world);
	world->word.is_only_cluster = !world->has_east && below(world, 2);
	if (below(world, 2))
		strv_add(&world->word.ranges, "10.0.0.0/16");
	run_events(world, 60);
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
