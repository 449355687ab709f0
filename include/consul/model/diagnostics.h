/*
 * consul/model/diagnostics.h - what shows that a cluster with a leader is broken all the same. Plain data, part of the snapshot.
 *
 * All zeros is "not read". A signal that was wanted and could not be had has an err: it never changes the verdict.
 */
#ifndef CONSUL_MODEL_DIAGNOSTICS_H
#define CONSUL_MODEL_DIAGNOSTICS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "consul/model/certificate.h"
#include "util/err.h"
#include "util/str.h"

/* ------------------------------------------------------------------------------------------ one server */

/* What a running server says in its log: see consul/model/log_patterns.h. */
enum complaint {
	COMPLAINT_NONE,
	COMPLAINT_FULL,     /* no room on the data volume */
	COMPLAINT_STORAGE,  /* another failure of raft's store */
	COMPLAINT_FILES,    /* no file descriptors */
	COMPLAINT_TLS,      /* on port 8300 */
	COMPLAINT_GOSSIP,
	COMPLAINT_ELECTION, /* there is a new leader */
	COMPLAINTS,
};

/* The lines of one complaint. */
struct complained {
	int64_t count;
	int64_t first_at;
	int64_t last_at;
	char *words;       /* of the last one, fit to be shown */
	const char *cause; /* of that line; static */
};

struct recent_log {
	struct complained of[COMPLAINTS];
	bool known;
	struct err err;
};

struct room {
	uint64_t used; /* bytes */
	uint64_t size; /* 0: not known, or there is no limit */
};

struct server_signals {
	struct recent_log log;
	struct room volume; /* the file system of the data directory; only with OBSERVE_DEEP */
	struct room memory; /* of the container, without the cache of files; the same */
	struct err room_err;
	bool is_disowned; /* it still uses a certificate for RPC that the present file of authorities does not accept */
};

/* --------------------------------------------------------------------------------------------- cluster */

/* The leader has log entries that it does not commit. */
struct stall {
	int64_t watched_ms; /* for how long its commit index was seen to stand still; 0: it does not */
	bool is_undecided;  /* it may, but the leader did not answer again */
};

/* What a certificate is for. */
enum trust_use { TRUST_RPC, TRUST_HTTPS, TRUST_GRPC, TRUST_MESH };

/* A certificate that the cluster depends on. */
struct trusted {
	struct certificate certificate;
	bool is_leaf;      /* a server's own; else an authority */
	unsigned int uses; /* bits: 1 << enum trust_use */
	char *place;       /* "ca.crt of secret/consul-tls" */
};

/* The files that a server would read if it started now, and the authority of the service mesh. */
struct trust {
	struct trusted *items;
	size_t count;
	struct err err;      /* why files are missing */
	struct err mesh_err;
};

struct federation {
	struct strv lost; /* other datacenters that have no live server */
	struct err err;

	bool replication_known;  /* this is a secondary datacenter that replicates ACLs */
	bool replication_fails;
	int64_t replicated_at;   /* the last success; 0: none */
	char *replication_words; /* Consul's last error; NULL: this version does not tell it */
	struct err replication_err;
};

struct signals {
	struct stall stall;
	struct trust trust;
	struct federation federation;
	bool is_deep; /* it was read with OBSERVE_DEEP */
};

const char *complaint_name(enum complaint complaint); /* "full", "storage", … */
const char *trust_use_name(enum trust_use use);       /* "rpc", "https", "grpc", "mesh" */

/* Used, of 100, rounded up as df does. The size must be known. */
int64_t room_percent(const struct room *room);

/*
 * Adds the certificate of leaf_pem and the authorities that it depends on (certificate_chain), each once. Either text may be
 * NULL. What is not PEM sets trust->err.
 */
void trust_add(struct trust *trust, unsigned int uses, const char *leaf_pem, const char *leaf_place,
               const char *authorities_pem, const char *authorities_place);

/* "the authority of RPC and HTTPS", "the servers' certificate for RPC". New string. */
char *trusted_name(const struct trusted *trusted) __attribute__((warn_unused_result));

void server_signals_release(struct server_signals *signals);
void signals_release(struct signals *signals);

#endif
