#include "state_bin.h"

#include <string.h>

#include "util/mem.h"
#include "util/str.h"

/* Maps values of Consul's structs.MessageType to the kinds of data. Records of other types are not counted. */
static const struct {
	unsigned char type;
	enum snapshot_kind kind;
} types[] = {
	{ 0, SNAPSHOT_NODES },   { 2, SNAPSHOT_KEYS },        { 3, SNAPSHOT_SESSIONS }, { 4, SNAPSHOT_TOKENS },
	{ 7, SNAPSHOT_QUERIES }, { 12, SNAPSHOT_INTENTIONS }, { 17, SNAPSHOT_TOKENS },  { 19, SNAPSHOT_POLICIES },
	{ 22, SNAPSHOT_CONFIG }, { 23, SNAPSHOT_ROLES },
};

/* Consul reserves these types for Enterprise. Higher types have the flag that lets a server ignore an unknown type. */
enum { ENTERPRISE_TYPE_FIRST = 64, ENTERPRISE_TYPE_LAST = 127 };

/* ---------------------------------------------------------------------------------------- services */

enum { SERVICES_MAX = 10000, SERVICE_NAME_MAX = 255 };

static void add_service(struct snapshot_services *services, struct strv *list, const char *name)
{
	services->is_cut |= list->count == SERVICES_MAX || strlen(name) > SERVICE_NAME_MAX;
	if (!services->is_cut)
		strv_add_once(list, name);
}

void snapshot_services_release(struct snapshot_services *services)
{
	strv_release(&services->of_agents);
	strv_release(&services->external);
	services->is_cut = false;
}

void state_bin_end_node(struct state_bin *state)
{
	struct snapshot_services *services = state->services;

	for (size_t i = 0; i < state->node_services.count; i++)
		add_service(services, state->node_has_agent ? &services->of_agents : &services->external,
		            state->node_services.items[i]);
	strv_release(&state->node_services);
	state->node_has_agent = false;
}

/* A record that was imported from a peer has that peer's datacenter and service names. */
static bool is_imported(struct msgpack record)
{
	return msgpack_bytes(msgpack_member(record, "PeerName")).length > 0;
}

/*
 * Reads a catalog registration, and returns whether it is a node, a service or a check. A node runs an agent if it has
 * the check serfHealth, which the leader adds to every gossip member.
 */
static enum snapshot_kind read_registration(struct state_bin *state, struct msgpack record)
{
	const struct msgpack service = msgpack_member(record, "Service"), check = msgpack_member(record, "Check");

	if (!*state->datacenter && !is_imported(record)) {
		const struct msgpack name = msgpack_bytes(msgpack_member(record, "Datacenter"));

		if (name.length < sizeof(state->datacenter))
			memcpy(state->datacenter, name.data, name.length);
	}
	if (msgpack_is_set(service)) {
		_cleanup_free_ char *name = state->services ? msgpack_text(msgpack_member(service, "Service")) : NULL;

		if (!str_is_empty(name) && !is_imported(record))
			add_service(state->services, &state->node_services, name);
		return SNAPSHOT_SERVICES;
	}
	if (msgpack_is_set(check)) {
		state->node_has_agent |= msgpack_is_text(msgpack_member(check, "CheckID"), "serfHealth");
		return SNAPSHOT_CHECKS;
	}
	state_bin_end_node(state);
	return SNAPSHOT_NODES;
}

/* ----------------------------------------------------------------------------------------- changes */

/* Agents and logins rewrite the other kinds after every restore. */
static bool is_written_by_users(enum snapshot_kind kind)
{
	return kind == SNAPSHOT_KEYS || kind == SNAPSHOT_CONFIG || kind == SNAPSHOT_INTENTIONS ||
	       kind == SNAPSHOT_QUERIES;
}

/* The record is a string that contains the entry's kind and then a request. See ConfigEntryRequest.MarshalBinary. */
static struct msgpack config_entry_of(struct msgpack record)
{
	const struct msgpack content = msgpack_bytes(record);
	const size_t kind_size = msgpack_size(content);

	return msgpack_member((struct msgpack){ content.data + kind_size, content.length - kind_size }, "Entry");
}

/* A record whose index cannot be read counts as a change. */
static bool is_change(const struct state_bin *state, struct msgpack record)
{
	uint64_t index;

	if (!is_written_by_users(state->kind))
		return false;
	if (state->visitor.unchanged_index == 0)
		return true;
	if (state->kind == SNAPSHOT_CONFIG)
		record = config_entry_of(record);
	index = msgpack_unsigned(msgpack_member(record, "ModifyIndex"));
	return index == 0 || index > state->visitor.unchanged_index;
}

/* ------------------------------------------------------------------------------------------ filter */

static bool is_filtered_by_value(const struct state_bin *state)
{
	return state->filter.sink && state->type != SNAPSHOT_TYPE_HEADER &&
	       state->filter.needs_value((unsigned char)state->type);
}

/* Copies the next bytes of the current record, unless the record is dropped or the filter waits for its value. */
static int filter_bytes(const struct state_bin *state, const unsigned char *data, size_t length, struct err *err)
{
	const struct snapshot_filter *filter = &state->filter;

	if (!filter->sink || is_filtered_by_value(state))
		return 0;
	if (state->type != SNAPSHOT_TYPE_HEADER && filter->drops((unsigned char)state->type, (struct msgpack){ 0 }))
		return 0;
	return filter->sink(filter->context, data, length, err);
}

/* Copies a complete record for whose value the filter has waited, unless the record is dropped. */
static int filter_record(const struct state_bin *state, struct msgpack value, struct err *err)
{
	const struct snapshot_filter *filter = &state->filter;
	const unsigned char type = (unsigned char)state->type;

	if (!is_filtered_by_value(state) || filter->drops(type, value))
		return 0;
	if (filter->sink(filter->context, &type, 1, err) < 0)
		return -1;
	return filter->sink(filter->context, value.data, value.length, err);
}

/* ----------------------------------------------------------------------------------------- records */

static bool is_visited(const struct state_bin *state)
{
	return state->visitor.visit && state->visitor.kind == state->kind;
}

static bool is_credential(const struct state_bin *state)
{
	return state->credentials && state->type != SNAPSHOT_TYPE_HEADER &&
	       snapshot_credentials_want((unsigned char)state->type);
}

/* Returns whether the content of the current record is needed. Other records are skipped without a copy. */
static bool is_needed(const struct state_bin *state)
{
	const bool is_measured =
	    state->visitor.measure && (state->kind == SNAPSHOT_KEYS || state->kind == SNAPSHOT_TOKENS);
	const bool may_be_unchanged = state->visitor.unchanged_index > 0 && is_written_by_users(state->kind);

	return state->kind == SNAPSHOT_NODES || is_measured || may_be_unchanged || is_visited(state) ||
	       is_credential(state) || is_filtered_by_value(state);
}

static void begin_record(struct state_bin *state, unsigned char type)
{
	buf_truncate(&state->record, 0);
	state->type = type;
	state->bytes = 1;
	state->values = 1;
	state->has_enterprise_records |= type >= ENTERPRISE_TYPE_FIRST && type <= ENTERPRISE_TYPE_LAST;
	state->kind = SNAPSHOT_KINDS;
	for (size_t i = 0; i < ARRAY_SIZE(types); i++)
		if (types[i].type == type)
			state->kind = types[i].kind;
}

static int end_record(struct state_bin *state, struct msgpack value, struct err *err)
{
	const struct snapshot_visitor *visitor = &state->visitor;

	if (state->kind == SNAPSHOT_NODES)
		state->kind = read_registration(state, value);
	if (state->kind < SNAPSHOT_KINDS)
		state->counts[state->kind]++;
	state->changes += is_change(state, value);
	if (is_credential(state))
		snapshot_credentials_take(state->credentials, (unsigned char)state->type, value);
	if (visitor->measure)
		visitor->measure(visitor->context,
		                 &(struct snapshot_record){ state->type, state->kind, state->bytes, value });
	if (filter_record(state, value, err) < 0)
		return -1;
	return is_visited(state) ? visitor->visit(visitor->context, value, err) : 0;
}

/* Consumes one byte of a MessagePack head, or a part of the current payload. Returns the number of bytes consumed. */
static size_t take_bytes(struct state_bin *state, const unsigned char *data, size_t length)
{
	struct msgpack_head head;

	if (state->payload > 0) {
		const size_t taken = state->payload < length ? (size_t)state->payload : length;

		state->payload -= taken;
		return taken;
	}
	state->head[state->head_length++] = *data;
	if (msgpack_read_head((struct msgpack){ state->head, state->head_length }, &head)) {
		state->is_lost = head.kind == MSGPACK_INVALID;
		state->values = state->values - 1 + head.children;
		state->payload = head.payload;
		state->head_length = 0;
	}
	return 1;
}

/* Reads the next part of a record that spans several chunks. Returns the number of bytes that belong to the record. */
static size_t collect(struct state_bin *state, const unsigned char *data, size_t length)
{
	size_t taken = 0;

	while (taken < length && !state->is_lost && !state_bin_is_whole(state))
		taken += take_bytes(state, data + taken, length - taken);
	if (is_needed(state))
		state->is_lost |= buf_add(&state->record, data, taken) < 0;
	return taken;
}

int state_bin_feed(struct state_bin *state, const unsigned char *data, size_t length, struct err *err)
{
	for (size_t at = 0; at < length && !state->is_lost;) {
		const size_t start = at;
		struct msgpack value = { 0 };
		size_t taken = 0;

		/* Most records are contained in one chunk, and are parsed without a copy. */
		if (state_bin_is_whole(state)) {
			begin_record(state, data[at++]);
			taken = msgpack_size((struct msgpack){ data + at, length - at });
		}
		if (taken > 0) {
			state->values = 0;
			value = (struct msgpack){ data + at, taken };
		} else {
			taken = collect(state, data + at, length - at);
			value = (struct msgpack){ (const unsigned char *)buf_text(&state->record), state->record.len };
		}
		at += taken;
		state->bytes += taken;
		if (filter_bytes(state, data + start, at - start, err) < 0)
			return -1;
		if (state_bin_is_whole(state) && end_record(state, value, err) < 0)
			return -1;
	}
	return 0;
}

bool state_bin_is_whole(const struct state_bin *state)
{
	return !state->is_lost && state->values == 0 && state->payload == 0;
}

void state_bin_release(struct state_bin *state)
{
	buf_release(&state->record);
	strv_release(&state->node_services);
}
