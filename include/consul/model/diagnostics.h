/*
 * consul/model/diagnostics.h - what shows that a cluster with a leader is broken all the same. Plain data, part of the state.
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
enum log_error_kind {
	LOG_ERROR_NONE,
	LOG_ERROR_FULL,     /* no room on the data volume */
	LOG_ERROR_STORAGE,  /* another failure of raft's store */
	LOG_ERROR_FILES,    /* no file descriptors */
	LOG_ERROR_TLS,      /* on port 8300 */
	LOG_ERROR_GOSSIP,
	LOG_ERROR_ELECTION, /* there is a new leader */
	LOG_ERROR_KINDS,
};

/* The lines of one kind of error. */
struct log_error_count {
	int64_t count;
	int64_t first_at;
	int64_t last_at;
	char *words;       /* of the last one, fit to be shown */
	const char *cause; /* of that line; static */
};

struct recent_log {
	struct log_error_count of[LOG_ERROR_KINDS];
	bool known;
	struct err err;
};

struct usage {
	uint64_t used; /* bytes */
	uint64_t size; /* 0: not known, or there is no limit */
};

struct server_diagnostics {
	struct recent_log log;
	struct usage volume; /* the file system of the data directory; only with OBSERVE_DEEP */
	struct usage memory; /* of the container, without the cache of files; the same */
	struct err usage_err;
	bool cert_untrusted; /* it still uses a certificate for RPC that the present file of authorities does not accept */
};

/* --------------------------------------------------------------------------------------------- cluster */

/* The leader has log entries that it does not commit. */
struct stall {
	int64_t watched_ms; /* for how long its commit index was seen to stand still; 0: it does not */
	bool is_undecided;  /* it may, but the leader did not answer again */
};

/* What a certificate is for. */
enum cert_use { CERT_USE_RPC, CERT_USE_HTTPS, CERT_USE_GRPC, CERT_USE_MESH };

/* A certificate that the cluster depends on. */
struct cert_in_use {
	struct certificate certificate;
	bool is_leaf;      /* a server's own; else an authority */
	unsigned int uses; /* bits: 1 << enum cert_use */
	char *place;       /* "ca.crt of secret/consul-tls" */
};

/* The files that a server would read if it started now, and the authority of the service mesh. */
struct certificates {
	struct cert_in_use *items;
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

struct diagnostics {
	struct stall stall;
	struct certificates certs;
	struct federation federation;
	bool is_deep; /* it was read with OBSERVE_DEEP */
};

const char *log_error_name(enum log_error_kind log_error); /* "full", "storage", … */
const char *cert_use_name(enum cert_use use);              /* "rpc", "https", "grpc", "mesh" */

/* Used, of 100, rounded up as df does. The size must be known. */
int64_t usage_percent(const struct usage *usage);

/*
 * Adds the certificate of leaf_pem and the authorities that it depends on (certificate_chain), each once. Either text may be
 * NULL. What is not PEM sets trust->err.
 */
void certificates_add(struct certificates *certs, unsigned int uses, const char *leaf_pem, const char *leaf_place,
		      const char *authorities_pem, const char *authorities_place);

/* "the authority of RPC and HTTPS", "the servers' certificate for RPC". New string. */
char *cert_in_use_name(const struct cert_in_use *cert) __attribute__((warn_unused_result));

void server_diagnostics_release(struct server_diagnostics *diagnostics);
void diagnostics_release(struct diagnostics *diagnostics);

#endif
