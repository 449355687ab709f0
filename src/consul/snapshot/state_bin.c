#include "state_bin.h"

#include <string.h>

#include "util/mem.h"
#include "util/str.h"

/* Of structs.MessageType. Others are Consul's own bookkeeping. */
static const struct {
	unsigned char type;
	enum snapshot_kind kind;
} types[] = {
	{ 0, SNAPSHOT_NODES },   { 2, SNAPSHOT_KEYS },        { 3, SNAPSHOT_SESSIONS }, { 4, SNAPSHOT_TOKENS },
	{ 7, SNAPSHOT_QUERIES }, { 12, SNAPSHOT_INTENTIONS }, { 17, SNAPSHOT_TOKENS },  { 19, SNAPSHOT_POLICIES },
	{ 22, SNAPSHOT_CONFIG }, { 23, SNAPSHOT_ROLES },
};

/* ---------------------------------------------------------------------------------------- services */

enum { SERVICES_MAX = 10000, SERVICE_NAME_MAX = 255 };

static void add_service(struct snapshot_services *services, struct strv *list, const char *name)
{
	services->is_cut |= list->count == SERVICES_MAX || strlen(name) > SERVICE_NAME_MAX;
	if (!services->is_cut)
		strv_add_once(list, name);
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

/* Returns its kind. The leader gives the check serfHealth to each node that is a member of gossip. */
static enum snapshot_kind read_registration(struct state_bin *state, struct msgpack record)
{
	const struct msgpack service = msgpack_member(record, "Service"), check = msgpack_member(record, "Check");

	if (!*state->datacenter) {
		const struct msgpack name = msgpack_bytes(msgpack_member(record, "Datacenter"));

		if (name.length < sizeof(state->datacenter))
			memcpy(state->datacenter, name.data, name.length);
	}
	if (msgpack_is_set(service)) {
		_cleanup_free_ char *name = state->services ? msgpack_text(msgpack_member(service, "Service")) : NULL;

		if (!str_is_empty(name))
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

/* ----------------------------------------------------------------------------------------- records */

static bool is_visited(const struct state_bin *state)
{
	return state->visitor.visit && state->visitor.kind == state->kind;
}

static bool is_credential(const struct state_bin *state)
{
	return state->credentials && snapshot_credentials_want(state->type);
}

static void begin_record(struct state_bin *state, unsigned char type)
{
	buf_clear(&state->record);
	state->type = type;
	state->values = 1;
	state->kind = SNAPSHOT_KINDS;
	for (size_t i = 0; i < ARRAY_SIZE(types); i++)
		if (types[i].type == type)
			state->kind = types[i].kind;
}

static int end_record(struct state_bin *state, struct err *err)
{
	const struct msgpack record = { (const unsigned char *)buf_text(&state->record), state->record.len };

	if (state->kind == SNAPSHOT_NODES)
		state->kind = read_registration(state, record);
	if (state->kind < SNAPSHOT_KINDS)
		state->counts[state->kind]++;
	if (is_credential(state))
		snapshot_credentials_take(state->credentials, state->type, record);
	return is_visited(state) ? state->visitor.visit(state->visitor.context, record, err) : 0;
}

/* Returns how many of the bytes belong to the present head or payload. */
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

int state_bin_feed(struct state_bin *state, const unsigned char *data, size_t length, struct err *err)
{
	for (size_t at = 0; at < length && !state->is_lost;) {
		size_t from;

		if (state_bin_is_whole(state))
			begin_record(state, data[at++]);
		from = at;
		while (at < length && !state->is_lost && !state_bin_is_whole(state))
			at += take_bytes(state, data + at, length - at);
		if (state->kind == SNAPSHOT_NODES || is_visited(state) || is_credential(state))
			state->is_lost |= buf_add(&state->record, data + from, at - from) < 0;
		if (state_bin_is_whole(state) && end_record(state, err) < 0)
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
