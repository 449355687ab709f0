#include "state_bin.h"

#include <string.h>

#include "util/mem.h"
#include "util/str.h"

/* MessagePack's first bytes from FIRST on; those below have their length in them. */
enum { FIRST = 0xc0, NEGATIVE = 0xe0 };
enum shape { SHAPE_NONE, SHAPE_PLAIN, SHAPE_ARRAY, SHAPE_MAP };

/* A length in so many bytes, and more bytes that always follow. */
static const struct format {
	enum shape shape;
	unsigned char length_bytes;
	unsigned char more;
} formats[NEGATIVE - FIRST] = {
	{ SHAPE_PLAIN, 0, 0 },                                                /* nil */
	{ SHAPE_NONE, 0, 0 },   { SHAPE_PLAIN, 0, 0 },                        /* false, true */
	{ SHAPE_PLAIN, 0, 0 },  { SHAPE_PLAIN, 1, 0 },                        /* bytes */
	{ SHAPE_PLAIN, 2, 0 },  { SHAPE_PLAIN, 4, 0 }, { SHAPE_PLAIN, 1, 1 }, /* extensions, which have a type */
	{ SHAPE_PLAIN, 2, 1 },  { SHAPE_PLAIN, 4, 1 }, { SHAPE_PLAIN, 0, 4 }, /* float */
	{ SHAPE_PLAIN, 0, 8 },  { SHAPE_PLAIN, 0, 1 },                        /* unsigned */
	{ SHAPE_PLAIN, 0, 2 },  { SHAPE_PLAIN, 0, 4 }, { SHAPE_PLAIN, 0, 8 },
	{ SHAPE_PLAIN, 0, 1 }, /* signed */
	{ SHAPE_PLAIN, 0, 2 },  { SHAPE_PLAIN, 0, 4 }, { SHAPE_PLAIN, 0, 8 },
	{ SHAPE_PLAIN, 0, 2 }, /* extensions of 1, 2, 4, 8 and 16 bytes */
	{ SHAPE_PLAIN, 0, 3 },  { SHAPE_PLAIN, 0, 5 }, { SHAPE_PLAIN, 0, 9 },
	{ SHAPE_PLAIN, 0, 17 }, { SHAPE_PLAIN, 1, 0 }, /* text */
	{ SHAPE_PLAIN, 2, 0 },  { SHAPE_PLAIN, 4, 0 }, { SHAPE_ARRAY, 2, 0 },
	{ SHAPE_ARRAY, 4, 0 },  { SHAPE_MAP, 2, 0 },   { SHAPE_MAP, 4, 0 },
};

/* Of structs.MessageType. Others are Consul's own bookkeeping. */
enum { TYPE_REGISTER = 0 };
static const struct {
	unsigned char type;
	enum snapshot_kind kind;
} types[] = {
	{ 2, SNAPSHOT_KEYS },      { 3, SNAPSHOT_SESSIONS },    { 4, SNAPSHOT_TOKENS },
	{ 7, SNAPSHOT_QUERIES },   { 12, SNAPSHOT_INTENTIONS }, { 17, SNAPSHOT_TOKENS },
	{ 19, SNAPSHOT_POLICIES }, { 22, SNAPSHOT_CONFIG },     { 23, SNAPSHOT_ROLES },
};

static bool is_named(const struct state_bin *state, const char *name)
{
	return state->name_length == strlen(name) && memcmp(state->name, name, state->name_length) == 0;
}

/* ---------------------------------------------------------------------------------------- services */

enum { SERVICES_MAX = 10000 };

static void add_service(struct snapshot_services *services, struct strv *list, const char *name)
{
	services->is_cut |= list->count == SERVICES_MAX;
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

/* A value of a registration begins. It is a name or value of the inner map if all that are nested deeper have ended. */
static void begin_inner(struct state_bin *state, bool is_member, enum shape shape, uint64_t count)
{
	const bool fits = shape == SHAPE_PLAIN && count < sizeof(state->text);

	if (state->inner_items == 0) {
		if (is_member && shape == SHAPE_MAP && (is_named(state, "Service") || is_named(state, "Check")))
			state->inner_items = 2 * count;
		return;
	}
	if (state->values != state->inner_items)
		return;
	state->text_length = 0;
	if (state->inner_items-- % 2 == 0) {
		state->wants_value = false;
		state->reads = fits ? STATE_BIN_INNER_NAME : STATE_BIN_NO_TEXT;
	} else if (state->wants_value) {
		state->reads = fits ? STATE_BIN_INNER_VALUE : STATE_BIN_NO_TEXT;
		state->services->is_cut |= !fits && is_named(state, "Service");
	}
}

/* The leader gives the check serfHealth to each node that is a member of gossip. */
static void end_text(struct state_bin *state)
{
	const bool of_service = is_named(state, "Service");

	state->text[state->text_length] = '\0';
	if (state->reads == STATE_BIN_INNER_NAME)
		state->wants_value = str_equal(state->text, of_service ? "Service" : "CheckID");
	else if (of_service)
		add_service(state->services, &state->node_services, state->text);
	else
		state->node_has_agent |= str_equal(state->text, "serfHealth");
	state->reads = STATE_BIN_NO_TEXT;
}

/* ----------------------------------------------------------------------------------------- records */

static void count_record(struct state_bin *state)
{
	if (!state->in_record)
		return;
	if (state->type == TYPE_REGISTER)
		state->counts[state->has_service ? SNAPSHOT_SERVICES
		              : state->has_check ? SNAPSHOT_CHECKS
		                                 : SNAPSHOT_NODES]++;
	for (size_t i = 0; i < ARRAY_SIZE(types); i++)
		if (types[i].type == state->type)
			state->counts[types[i].kind]++;
}

static void end_record(struct state_bin *state)
{
	count_record(state);
	if (!state->has_service && !state->has_check)
		state_bin_end_node(state);
	state->place = STATE_BIN_AT_TYPE;
	state->in_record = true;
	state->is_begun = state->has_service = state->has_check = false;
}

/* A value has ended, and with it perhaps its item, and its record. */
static void go_on(struct state_bin *state)
{
	state->place = STATE_BIN_AT_HEAD;
	if (state->reads != STATE_BIN_NO_TEXT)
		end_text(state);
	if (state->values > 0)
		return;
	if (--state->items == 0) {
		end_record(state);
		return;
	}
	state->values = 1;
	state->is_name = !state->is_name;
	if (state->is_name)
		state->name_length = 0;
}

/* ------------------------------------------------------------------------------------------ values */

/* count: bytes of a plain value, members of the others. */
static void begin_value(struct state_bin *state, enum shape shape, uint64_t count)
{
	bool is_member = state->is_begun && !state->is_name && state->values == 1;

	if (!state->is_begun) {
		state->is_begun = true;
		state->is_name = shape == SHAPE_MAP;
		state->name_length = 0;
		state->values = 1;
		state->items = shape == SHAPE_MAP ? 2 * count : 1;
		if (shape == SHAPE_MAP) {
			state->place = STATE_BIN_AT_HEAD;
			if (count == 0)
				end_record(state);
			return;
		}
	}
	if (is_member && state->head != FIRST) {
		state->has_service |= is_named(state, "Service");
		state->has_check |= is_named(state, "Check");
	}
	state->at_datacenter = is_member && state->in_record && state->type == TYPE_REGISTER && !*state->datacenter &&
	                       shape == SHAPE_PLAIN && count < sizeof(state->datacenter) &&
	                       is_named(state, "Datacenter");
	if (state->services && state->in_record && state->type == TYPE_REGISTER)
		begin_inner(state, is_member, shape, count);
	state->values--;
	if (shape != SHAPE_PLAIN)
		state->values += shape == SHAPE_MAP ? 2 * count : count;
	state->payload = shape == SHAPE_PLAIN ? count : 0;
	if (state->payload > 0)
		state->place = STATE_BIN_AT_PAYLOAD;
	else
		go_on(state);
}

static void take_head(struct state_bin *state, unsigned char head)
{
	const struct format *format;

	state->head = head;
	if (head < 0x80 || head >= NEGATIVE) {
		begin_value(state, SHAPE_PLAIN, 0);
		return;
	}
	if (head < FIRST) {
		bool is_text = head >= 0xa0;

		begin_value(state,
		            is_text        ? SHAPE_PLAIN
		            : head >= 0x90 ? SHAPE_ARRAY
		                           : SHAPE_MAP,
		            head & (is_text ? 0x1f : 0x0f));
		return;
	}
	format = &formats[head - FIRST];
	if (format->shape == SHAPE_NONE) {
		state->place = STATE_BIN_LOST;
	} else if (format->length_bytes == 0) {
		begin_value(state, format->shape, format->more);
	} else {
		state->place = STATE_BIN_AT_LENGTH;
		state->length_bytes = format->length_bytes;
		state->length = 0;
	}
}

static void take_length(struct state_bin *state, unsigned char byte)
{
	const struct format *format = &formats[state->head - FIRST];

	state->length = state->length << 8 | byte;
	if (--state->length_bytes == 0)
		begin_value(state, format->shape, state->length + format->more);
}

static size_t take_payload(struct state_bin *state, const unsigned char *data, size_t length)
{
	size_t taken = state->payload < length ? (size_t)state->payload : length;

	for (size_t i = 0; state->is_name && i < taken && state->name_length + i < sizeof(state->name); i++)
		state->name[state->name_length + i] = (char)data[i];
	if (state->is_name)
		state->name_length += taken;
	else if (state->at_datacenter)
		memcpy(state->datacenter + strlen(state->datacenter), data, taken);
	if (state->reads != STATE_BIN_NO_TEXT) {
		memcpy(state->text + state->text_length, data, taken);
		state->text_length += taken;
	}
	state->payload -= taken;
	if (state->payload == 0)
		go_on(state);
	return taken;
}

void state_bin_feed(struct state_bin *state, const unsigned char *data, size_t length)
{
	while (length > 0 && state->place != STATE_BIN_LOST) {
		size_t taken = 1;

		switch (state->place) {
		case STATE_BIN_AT_HEAD:
			take_head(state, *data);
			break;
		case STATE_BIN_AT_TYPE:
			state->type = *data;
			state->place = STATE_BIN_AT_HEAD;
			break;
		case STATE_BIN_AT_LENGTH:
			take_length(state, *data);
			break;
		case STATE_BIN_AT_PAYLOAD:
			taken = take_payload(state, data, length);
			break;
		case STATE_BIN_LOST:
			break;
		}
		data += taken;
		length -= taken;
	}
}

bool state_bin_is_whole(const struct state_bin *state)
{
	return state->place == STATE_BIN_AT_TYPE;
}
