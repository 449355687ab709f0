/*
 * state_bin.h - counts what a snapshot's state.bin has, while it arrives in pieces. Pure.
 *
 * state.bin is a header, then records until the end: one byte with the type, then one MessagePack value, most often a map.
 * Only lengths are read, and the names of a record's members. Values are skipped, so that no secret is kept: all but
 * the datacenter of the first node, and the names of services and checks. These follow the record of their node.
 *
 * Sources: Consul's agent/consul/fsm/snapshot_ce.go and agent/structs/structs.go (types are never renumbered); the
 * MessagePack specification.
 */
#ifndef CONSUL_SNAPSHOT_STATE_BIN_H
#define CONSUL_SNAPSHOT_STATE_BIN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "consul/snapshot/save.h"

enum state_bin_position { STATE_BIN_AT_HEAD, STATE_BIN_AT_TYPE, STATE_BIN_AT_LENGTH, STATE_BIN_AT_PAYLOAD, STATE_BIN_LOST };

struct state_bin {
	enum state_bin_position place;
	bool in_record;      /* false: in the header, which has no type */
	unsigned char type;  /* of the record */
	bool is_begun;       /* the record's own head was read */
	uint64_t items;      /* of the record, still to come: a map has a name and a value for each member */
	uint64_t values;     /* of the present item, still to come: more than one if it is nested */
	bool is_name;        /* the present item is a member's name */
	unsigned char head;  /* of a value whose length is being read */
	size_t length_bytes; /* of that length, still to come */
	uint64_t length;
	uint64_t payload;    /* bytes of the present value, still to come */
	char name[10];       /* the last member's name; a longer one is cut */
	size_t name_length;  /* of all of it */
	bool has_service;    /* the record, a registration, is one of a service, or of a check; else of a node */
	bool has_check;
	bool at_datacenter;  /* the present value is the first one of that name */
	char datacenter[SNAPSHOT_DATACENTER_BYTES];
	uint64_t counts[SNAPSHOT_KINDS];

	struct snapshot_services *services; /* borrowed; NULL: not wanted */
	struct strv node_services;          /* of the present node */
	bool node_has_agent;
	uint64_t inner_items;               /* of the present Service or Check, still to come */
	enum state_bin_text { STATE_BIN_NO_TEXT, STATE_BIN_INNER_NAME, STATE_BIN_INNER_VALUE } reads;
	bool wants_value;                   /* of the last inner name */
	char text[256];
	size_t text_length;
};

void state_bin_feed(struct state_bin *state, const unsigned char *data, size_t length);

/* Adds the services of the present node to the lists. Needed after the last piece. */
void state_bin_end_node(struct state_bin *state);

/* After the last piece: whether all of it could be read. */
bool state_bin_is_whole(const struct state_bin *state);

#endif
