/*
 * tasks/backup/snapshot/save.h - saves a snapshot of Consul's data to a local file, like `consul snapshot save`. An
 * incomplete file is never left behind.
 *
 * The snapshot is streamed, and is never held in memory. Through a tunnel, the plugin requests GET /v1/snapshot.
 * Through exec, it runs `consul snapshot save` with a temporary file in the container, and then reads and removes that
 * file. Both transports produce the same archive, which is verified before the local file gets its final name.
 *
 * The archive is a gzip-compressed tar file that contains meta.json, state.bin and SHA256SUMS. SHA256SUMS has the
 * checksums of the other two files, in the format of sha256sum. See Consul's snapshot/archive.go.
 */
#ifndef TASKS_BACKUP_SNAPSHOT_SAVE_H
#define TASKS_BACKUP_SNAPSHOT_SAVE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "consul/agent/access.h"
#include "consul/agent/pod_command.h"
#include "consul/model/cluster_state.h"
#include "consul/model/journal/lineage.h"
#include "tasks/backup/snapshot/credentials.h"
#include "kube/rest/client.h"
#include "kube/rest/sink.h"
#include "util/err.h"
#include "util/msgpack.h"

/* Lists the kinds of user data that are counted. A service is counted once for each instance. */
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

/*
 * snapshot_kind_name returns a label for users, such as "ACL tokens". snapshot_kind_key returns the JSON key, such as
 * "aclTokens".
 */
const char *snapshot_kind_name(enum snapshot_kind kind);
const char *snapshot_kind_key(enum snapshot_kind kind);

#define SNAPSHOT_DATACENTER_BYTES 64

/* The name of a scheduled snapshot has this many digits of the node IDs of this many servers. */
enum { SNAPSHOT_ID_DIGITS = 6, SNAPSHOT_SERVERS_MAX = 3 };

/* Describes a snapshot, using the information in its archive. */
struct snapshot_info {
	uint64_t index;     /* The Raft index of the snapshot's last log entry. */
	uint64_t term;
	uint64_t bytes;     /* The size of the file. */
	uint64_t data_bytes; /* The size of state.bin, which is the uncompressed data. */
	bool is_bare;       /* True for a state.bin without an archive. It has no checksum, index or time. */
	int64_t version;    /* The version of the archive format, or 0 if it is unknown. */
	int64_t saved_at;   /* When it was taken (Unix time, by the server's clock), or 0 if unknown. */
	bool counted;       /* Whether all records could be parsed, so that `counts` is complete. */
	bool has_enterprise_records; /* Whether a record has a type that only Consul Enterprise can restore. */
	uint64_t counts[SNAPSHOT_KINDS];
	uint64_t changes; /* The keys, config entries, intentions and queries written after visitor.unchanged_index. */
	char datacenter[SNAPSHOT_DATACENTER_BYTES]; /* The first node's datacenter, not escaped for display. Empty if unknown. */
	char servers[SNAPSHOT_SERVERS_MAX * SNAPSHOT_ID_DIGITS + 1]; /* The first items of `peers`, concatenated. */
	char peers[LINEAGE_ITEMS_MAX][SNAPSHOT_ID_DIGITS + 1]; /* The start of each Raft peer's node ID. */
	size_t peer_count;
};

/* Adds the start of each Raft peer's node ID to `ret`. A peer whose ID is an address (Raft protocol 2) is left out. */
void snapshot_list_servers(const struct snapshot_info *info, struct strv *ret);

/* Holds the names of a snapshot's services. Neither list has duplicates, but a service may be in both lists. */
struct snapshot_services {
	struct strv of_agents; /* Services on nodes that run an agent. `external` has those on all other nodes. */
	struct strv external;
	bool is_cut;           /* Whether names are missing, because a name is too long or there are too many. */
};

void snapshot_services_release(struct snapshot_services *services);

/*
 * Receives each record of one kind, before the archive's checksums are verified. The record is borrowed, and may
 * contain secrets. Returning -1 stops the reading.
 */
typedef int snapshot_visit_fn(void *context, struct msgpack record, struct err *err);

/* This value is used as the record type of the header, which precedes the records. */
#define SNAPSHOT_TYPE_HEADER (-1)

struct snapshot_record {
	int type;                /* A value of Consul's structs.MessageType, or SNAPSHOT_TYPE_HEADER. */
	enum snapshot_kind kind; /* The kind of data, or SNAPSHOT_KINDS if this record type is not counted. */
	uint64_t bytes;          /* The size of the record, including its type byte. */
	struct msgpack value;    /* Borrowed and secret. Valid only for keys, nodes, services, checks and tokens. */
};

/* Receives every record of every kind, before the archive's checksums are verified. */
typedef void snapshot_measure_fn(void *context, const struct snapshot_record *record);

/* Holds the functions that receive a snapshot's records. Both are optional, and receive the same context. */
struct snapshot_visitor {
	enum snapshot_kind kind; /* The kind of records that `visit` receives. */
	snapshot_visit_fn *visit;
	snapshot_measure_fn *measure;
	void *context;
	uint64_t unchanged_index; /* See snapshot_info.changes. */
};

/*
 * Describes where a snapshot is written. All pointers are borrowed. If both `path` and `sink` are NULL, the snapshot is
 * only verified and counted.
 */
struct snapshot_target {
	const char *path;   /* The output file, or NULL to use `sink`. */
	bool replaces_file; /* Whether an existing regular file is replaced once the snapshot is verified. */
	kube_sink *sink;    /* Receives the bytes as they arrive, before the snapshot is verified. */
	void *sink_context;
	void (*on_bytes)(void *context, uint64_t total); /* Called after each chunk. May be NULL. */
	void *on_bytes_context;
	struct snapshot_visitor visitor; /* Receives the records as they arrive. */
	struct snapshot_services *services; /* This and the next member are optional. Each attempt releases and refills them. */
	struct snapshot_credentials *credentials;
	int64_t idle_ms; /* If not 0, each chunk extends the deadline to idle_ms after its arrival. */
};

/*
 * Saves a snapshot from `server` to `target`. The server should be the leader. Any other server returns its own data,
 * which may be stale. Blocks until deadline_ms, which target->idle_ms can extend.
 *
 * The file's directory must exist. The file itself must not exist, unless target->replaces_file is set. The file gets
 * mode 0600, because it contains all secrets of the cluster. It is written under a temporary name and renamed when it
 * is complete, so a failure leaves no new file.
 *
 * With --via auto, or if `access` is NULL, the function falls back to exec if no tunnel can be opened, or if Consul
 * requires a token and `access` has none. There is no fallback after a sink or a visitor has received data. If the
 * server was observed through exec, only exec is used. Exec requires a shell in the image.
 *
 * Fails with ERR_INVALID if the archive is incomplete, with ERR_FORBIDDEN if ACLs are enabled and the token is not a
 * management token, and with ERR_CONFIG if the file already exists or cannot be written. *ret_info is unchanged after a
 * failure.
 */
int snapshot_download(struct kube_client *client, const struct server *server, const struct access *access,
		      const struct snapshot_target *target, int64_t deadline_ms, struct snapshot_info *ret_info,
		      struct err *err) __attribute__((warn_unused_result));

/* Runs a command that prints a snapshot, copies that snapshot to `target`, and verifies it. */
int snapshot_copy(struct kube_client *client, struct pod_command *command, const struct snapshot_target *target,
		  int64_t deadline_ms, struct snapshot_info *ret_info, struct err *err) __attribute__((warn_unused_result));

/* --------------------------------------------------------------------------------------------- pure */

/*
 * Adds a hint to err if a transfer appears to have hit a timeout. `bytes` and elapsed_ms describe the failed transfer.
 *
 * Consul's HTTP server aborts a response after http_config.write_timeout. The default is 30 seconds in 1.22.4, and 15
 * minutes since 1.22.5 (agent/config/builder.go). Through exec, the consul CLI reports this as "EOF", and the plugin
 * receives no bytes.
 */
void snapshot_explain_end(uint64_t bytes, int64_t elapsed_ms, struct err *err);

/*
 * Verifies an archive that arrives in chunks of any size. The check uses about 100 KiB of memory, plus up to 1 MiB for
 * meta.json, and up to 64 MiB for one record of state.bin. An archive is complete if the gzip and tar streams end
 * properly, no data follows them, all three files are present, SHA256SUMS has a matching checksum for every other file,
 * and meta.json is valid and states the actual size of state.bin.
 *
 * An invalid archive causes ERR_INVALID, with a message that is meant to follow a prefix such as "the snapshot is
 * incomplete: ". After a failure, only snapshot_check_free may be called.
 */
struct snapshot_check;

/*
 * Copies the header of state.bin and the records that are not dropped to `sink`, byte for byte, before the archive's
 * checksums are verified. A record is held in memory only if needs_value returns true for its type. For all other
 * records, `drops` must decide without reading the value.
 */
struct snapshot_filter {
	bool (*needs_value)(unsigned char type);
	bool (*drops)(unsigned char type, struct msgpack value);
	kube_sink *sink; /* NULL if nothing is copied. */
	void *context;
};

/* Selects what is extracted from the snapshot. The check borrows and fills `services`, `credentials` and `meta`. */
struct snapshot_check_options {
	struct snapshot_visitor visitor;
	struct snapshot_services *services;       /* May be NULL. */
	struct snapshot_credentials *credentials; /* May be NULL. */
	struct snapshot_filter filter;
	struct buf *meta; /* Is replaced with the text of meta.json when the check succeeds. May be NULL. */
	/*
	 * Also accept a state.bin without an archive, as Raft stores it on a server's volume. Only the structure of such
	 * a file is verified.
	 */
	bool accepts_bare;
};

struct snapshot_check *snapshot_check_new(struct snapshot_check_options options);
int snapshot_check_feed(struct snapshot_check *check, const void *data, size_t length, struct err *err)
	__attribute__((warn_unused_result));
/* Completes the verification, and fills *ret_info. Call it after the last chunk. */
int snapshot_check_finish(struct snapshot_check *check, struct snapshot_info *ret_info, struct err *err)
	__attribute__((warn_unused_result));
void snapshot_check_free(struct snapshot_check *check);

#endif
