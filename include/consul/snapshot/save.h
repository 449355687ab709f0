/*
 * consul/snapshot/save.h - saves a snapshot of Consul's data (`consul snapshot save`) to a local file, complete or not at all.
 *
 * Streamed, never held in memory: GET /v1/snapshot in a tunnel; or by exec `consul snapshot save` to a temporary file in
 * the container, which is read and removed. Both give the same archive, which is checked before the file gets its name.
 *
 * The archive is a gzip'ed tar of meta.json, state.bin and SHA256SUMS (the hex SHA-256 of the other two, as sha256sum
 * prints them). Source: Consul's snapshot/archive.go.
 */
#ifndef CONSUL_SNAPSHOT_SAVE_H
#define CONSUL_SNAPSHOT_SAVE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "consul/agent/access.h"
#include "consul/agent/pod_command.h"
#include "consul/model/cluster_state.h"
#include "consul/snapshot/credentials.h"
#include "kube/rest/client.h"
#include "kube/rest/sink.h"
#include "util/err.h"
#include "util/msgpack.h"

/* What people have in Consul. A service counts once for each instance. */
enum snapshot_kind {
	SNAPSHOT_KEYS,
	SNAPSHOT_SERVICES,
	SNAPSHOT_NODES,
	SNAPSHOT_CHECKS,
	SNAPSHOT_SESSIONS,
	SNAPSHOT_TOKENS,
	SNAPSHOT_POLICIES,
	SNAPSHOT_ROLES,
	SNAPSHOT_CONFIG,
	SNAPSHOT_INTENTIONS,
	SNAPSHOT_QUERIES,
	SNAPSHOT_KINDS
};

/* "keys", "ACL tokens"; in JSON "keys", "aclTokens". */
const char *snapshot_kind_name(enum snapshot_kind kind);
const char *snapshot_kind_key(enum snapshot_kind kind);

#define SNAPSHOT_DATACENTER_BYTES 64

/* What the archive says about itself. */
struct snapshot_info {
	uint64_t index;     /* of its last log entry */
	uint64_t term;
	uint64_t bytes;     /* of the file */
	uint64_t data_bytes; /* of state.bin, which is the uncompressed data */
	bool is_bare;       /* the file is a state.bin without an archive, so it has no checksum, index or time */
	int64_t version;    /* of the archive's format; 0: not known */
	int64_t saved_at;   /* seconds since 1970, by the server's clock; 0: not known */
	bool counted;       /* all of its data could be read */
	uint64_t counts[SNAPSHOT_KINDS];
	char datacenter[SNAPSHOT_DATACENTER_BYTES]; /* of its first node, as the file has it; empty: not known */
};

/* The names of its services, each once in a list. A service may be in both. */
struct snapshot_services {
	struct strv of_agents; /* on nodes with an agent, which removes from the catalog what it does not have itself */
	struct strv external;
	bool is_cut;           /* a name is too long, or there are too many */
};

/* Gets each record of one kind, borrowed and secret, before the archive's sums are checked. -1 ends the reading. */
typedef int snapshot_visit_fn(void *context, struct msgpack record, struct err *err);

/* The type of the header, which precedes the records. */
#define SNAPSHOT_TYPE_HEADER (-1)

struct snapshot_record {
	int type;                /* Consul's structs.MessageType, or SNAPSHOT_TYPE_HEADER */
	enum snapshot_kind kind; /* SNAPSHOT_KINDS if the record has none of the counted kinds */
	uint64_t bytes;          /* including the byte with the type */
	struct msgpack value;    /* borrowed and secret; only for keys, nodes, services, checks and tokens */
};

/* Receives every record of every kind, before the archive's checksums are verified. */
typedef void snapshot_measure_fn(void *context, const struct snapshot_record *record);

/* Both functions are optional, and receive the same context. */
struct snapshot_visitor {
	enum snapshot_kind kind; /* of the records that visit receives */
	snapshot_visit_fn *visit;
	snapshot_measure_fn *measure;
	void *context;
};

/* Where a snapshot goes. All is borrowed. */
struct snapshot_target {
	const char *path;   /* a file; NULL: sink */
	bool replaces_file; /* a regular file that exists is replaced at the end, if all went well */
	kube_sink *sink;    /* gets the bytes as they arrive: they are checked at the end only. NULL: they are only counted */
	void *sink_context;
	void (*on_bytes)(void *context, uint64_t total); /* after each piece; may be NULL */
	void *on_bytes_context;
	struct snapshot_visitor visitor; /* receives the records while they arrive */
	int64_t idle_ms; /* each piece moves the deadline that far ahead; 0: nothing does */
};

/*
 * Saves the data of server (best: the leader) to target. A file must not exist yet, its directory must; it gets mode 0600,
 * since it contains all secrets of the cluster. It is written under another name, and renamed when it is complete; a
 * failed run leaves no file. With --via auto (or access NULL) exec follows if there is no tunnel or Consul wants a token, and
 * comes first for a server that answered by exec before; it needs a shell in the image.
 * After a sink or a visitor has received data, the other transport is not tried.
 *
 * A server that is not the leader gives its own data (a stale read).
 *
 * Blocks until deadline_ms at most. ERR_INVALID: the archive is incomplete, and why. ERR_FORBIDDEN: with ACLs it needs a
 * management token. ERR_CONFIG: path cannot be written, or exists. ret_info is untouched then.
 */
int snapshot_download(struct kube_client *client, const struct server *server, const struct access *access,
		      const struct snapshot_target *target, int64_t deadline_ms, struct snapshot_info *ret_info,
		      struct err *err) __attribute__((warn_unused_result));

/* Copies the snapshot that a command prints, and checks it. */
int snapshot_copy(struct kube_client *client, struct pod_command *command, const struct snapshot_target *target,
		  int64_t deadline_ms, struct snapshot_info *ret_info, struct err *err) __attribute__((warn_unused_result));

/* --------------------------------------------------------------------------------------------- pure */

/*
 * Adds a hint to the error of a transfer that ended after so many bytes and milliseconds. Consul's HTTP server ends an answer
 * after http_config.write_timeout: 30 s by default in 1.22.4, 15 minutes from 1.22.5 on (agent/config/builder.go). The
 * consul command calls that an EOF, and has no bytes to show then.
 */
void snapshot_explain_end(uint64_t bytes, int64_t elapsed_ms, struct err *err);

/*
 * Checks an archive while it arrives, in pieces of any size, in about 100 KiB of memory (meta.json: up to 1 MiB). It is
 * complete if gzip and tar have their ends and nothing follows, the three files are there, and each has its sum in
 * SHA256SUMS. After a failure (ERR_INVALID, to be read after "… is incomplete: ") only snapshot_check_free may follow.
 */
struct snapshot_check;
struct snapshot_check *snapshot_check_new(void);
/* Call these before the first piece. The check borrows and fills the second argument, which may be NULL. */
void snapshot_check_list_services(struct snapshot_check *check, struct snapshot_services *services);
void snapshot_check_list_credentials(struct snapshot_check *check, struct snapshot_credentials *credentials);
void snapshot_check_visit(struct snapshot_check *check, struct snapshot_visitor visitor);
/* Also accepts a state.bin without an archive, as Raft stores it on a server's volume. Only its structure is checked. */
void snapshot_check_accept_bare(struct snapshot_check *check);
int snapshot_check_feed(struct snapshot_check *check, const void *data, size_t length, struct err *err)
	__attribute__((warn_unused_result));
/* After the last piece. */
int snapshot_check_finish(struct snapshot_check *check, struct snapshot_info *ret_info, struct err *err)
	__attribute__((warn_unused_result));
void snapshot_check_free(struct snapshot_check *check);

#endif
