/*
 * state_bin.h - reads the records of a snapshot's state.bin, while it arrives in pieces. Pure.
 *
 * state.bin is a header, then records until the end: one byte with the type, then one MessagePack value, most often a map.
 * Only registrations, credentials and the records that a visitor wants are held in memory, one at a time. The records of services and
 * checks follow that of their node.
 *
 * Sources: Consul's agent/consul/fsm/snapshot_ce.go and agent/structs/structs.go (types are never renumbered).
 */
#ifndef CONSUL_SNAPSHOT_STATE_BIN_H
#define CONSUL_SNAPSHOT_STATE_BIN_H

#include "consul/snapshot/credentials.h"
#include "consul/snapshot/save.h"

/* Of a record that is held. A key has 512 KiB at most, unless the servers' settings allow more. */
#define STATE_BIN_RECORD_MAX ((size_t)64 * 1024 * 1024)

struct state_bin {
	struct snapshot_services *services; /* borrowed; NULL: not wanted */
	struct snapshot_credentials *credentials; /* borrowed; NULL if they are not wanted */
	struct snapshot_visitor visitor;
	char datacenter[SNAPSHOT_DATACENTER_BYTES];
	uint64_t counts[SNAPSHOT_KINDS];

	/* internal */
	bool is_lost;
	int type;                /* of the current record */
	uint64_t bytes;          /* of the current record so far */
	enum snapshot_kind kind; /* of the present record; SNAPSHOT_NODES: any registration; SNAPSHOT_KINDS: not counted */
	uint64_t values;         /* of the record, whose heads are still to come */
	uint64_t payload;        /* bytes of the present value, still to come */
	unsigned char head[MSGPACK_HEAD_MAX];
	size_t head_length;
	struct buf record;
	struct strv node_services; /* of the present node */
	bool node_has_agent;
};

#define STATE_BIN_INIT { .type = SNAPSHOT_TYPE_HEADER, .kind = SNAPSHOT_KINDS, .values = 1, .record = { .max = STATE_BIN_RECORD_MAX, .secret = true } }

/* Fails only if the visitor does. */
int state_bin_feed(struct state_bin *state, const unsigned char *data, size_t length, struct err *err)
	__attribute__((warn_unused_result));

/* Adds the services of the present node to the lists. Needed after the last piece. */
void state_bin_end_node(struct state_bin *state);

/* After the last piece: whether all of it could be read. */
bool state_bin_is_whole(const struct state_bin *state);

void state_bin_release(struct state_bin *state);

#endif
