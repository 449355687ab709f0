/*
 * state_bin.h - parses the records of a snapshot's state.bin as the file arrives in chunks. This code sends no
 * requests.
 *
 * state.bin consists of a header, followed by records until the end of the file. Each record is a type byte followed by
 * one MessagePack value, usually a map. Only catalog registrations, credentials and the records that a visitor or
 * filter needs are held in memory, one at a time. A node's services and checks follow the node's own record.
 *
 * See Consul's agent/consul/fsm/snapshot_ce.go and agent/structs/structs.go. Consul never renumbers the record types.
 */
#ifndef CONSUL_SNAPSHOT_STATE_BIN_H
#define CONSUL_SNAPSHOT_STATE_BIN_H

#include "tasks/backup/snapshot/credentials.h"
#include "tasks/backup/snapshot/save.h"

/*
 * Limits the size of a record that is held in memory. By default, Consul limits a key's value to 512 KiB, but the
 * servers' settings can raise that limit.
 */
#define STATE_BIN_RECORD_MAX ((size_t)64 * 1024 * 1024)

struct state_bin {
	struct snapshot_services *services; /* Borrowed. NULL if the service names are not needed. */
	struct snapshot_credentials *credentials; /* Borrowed. NULL if the credentials are not needed. */
	struct snapshot_visitor visitor;
	struct snapshot_filter filter;
	char datacenter[SNAPSHOT_DATACENTER_BYTES];
	uint64_t counts[SNAPSHOT_KINDS];
	uint64_t changes;
	bool has_enterprise_records;

	/*
	 * The following members are internal. is_lost is set if a record is invalid or too large, which stops the
	 * parser.
	 */
	bool is_lost;
	int type;                /* The type of the current record. */
	uint64_t bytes;          /* The number of bytes read so far in the current record. */
	/*
	 * The kind of the current record. All catalog registrations have the kind SNAPSHOT_NODES. The value
	 * SNAPSHOT_KINDS means that records of this type are not counted.
	 */
	enum snapshot_kind kind;
	uint64_t values;         /* The number of MessagePack values still expected in the current record. */
	uint64_t payload;        /* The number of unread payload bytes in the current value. */
	unsigned char head[MSGPACK_HEAD_MAX];
	size_t head_length;
	struct buf record;
	struct strv node_services; /* The names of the current node's services. */
	bool node_has_agent;
};

#define STATE_BIN_INIT { .type = SNAPSHOT_TYPE_HEADER, .kind = SNAPSHOT_KINDS, .values = 1, .record = { .max = STATE_BIN_RECORD_MAX, .secret = true } }

/* Parses the next chunk. Fails only if the visitor or the sink fails. state_bin_is_whole detects invalid data. */
int state_bin_feed(struct state_bin *state, const unsigned char *data, size_t length, struct err *err)
	__attribute__((warn_unused_result));

/* Adds the services of the current node to state->services. The caller must call this function after the last chunk. */
void state_bin_end_node(struct state_bin *state);

/* Returns true if all data so far was parsed, and ends with a complete record. */
bool state_bin_is_whole(const struct state_bin *state);

void state_bin_release(struct state_bin *state);

#endif
