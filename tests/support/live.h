/*
 * live.h - a scripted Kubernetes and Consul that keep their state, so that any command can run to its end.
 *
 *     struct live *live = live_new();
 *     live_serve(live, directory, NULL);
 *     … run `deploy` with live->kubeconfig …
 *     struct live *copy = live_copy(live);
 *
 * The API server stores objects. Its controllers act at once, so a deleted pod is back before the response is sent.
 * The servers answer as those of cluster.h do, and also have ACLs, keys, a catalog, a keyring, certificates and
 * snapshots. This is a stand-in: it has no defaults, admission or field conflicts, and every known token may do anything.
 */
#ifndef SUPPORT_LIVE_H
#define SUPPORT_LIVE_H

#include "cluster_state.h"
#include "util/mem.h"

#define LIVE_NAMESPACE "consul"
#define LIVE_CORE      "/api/v1/namespaces/" LIVE_NAMESPACE "/"
#define LIVE_SET       "/apis/apps/v1/namespaces/" LIVE_NAMESPACE "/statefulsets/consul"

enum { LIVE_SERVERS = 5, LIVE_NODES = 5, LIVE_AGENTS = 2, LIVE_VERSION_MAX = 16 };

struct live {
	/* The state, which live_copy copies. */
	cJSON *objects; /* Kubernetes objects by their paths. */
	cJSON *applied; /* The last server-side apply for each "MANAGER PATH". */
	cJSON *data;    /* What a snapshot contains: "keys", "nodes", and the kinds of ACL objects (see live_set_acl). */
	/*
	 * The "keyring", loaded "certificates" and "tokens", "failed" agents, stored "copies", each server's "services", and
	 * a pending "reset" of the ACL bootstrap.
	 */
	cJSON *runtime;
	struct cluster_server servers[LIVE_SERVERS];
	char versions[LIVE_SERVERS][LIVE_VERSION_MAX];
	struct cluster_state state;
	int serial; /* The source of UIDs, resource versions and IDs. */

	/* What has happened since live_new or live_copy. */
	struct strv events;     /* Steps that cannot be taken back, such as "deleted PATH", in their order. */
	struct strv unscripted; /* Requests and commands that this stand-in does not know. */

	/* Optional. Sees each request first, and answers it by setting answer->status, which is HTTP_PASS at first. */
	http_answer_fn *on_request;
	void *on_request_context;

	/* Set by live_serve. */
	struct apiserver *api;
	char *kubeconfig;

	/* Internal. */
	int64_t ahead_s; /* See live_now. */
	char date[64];
	char *sent; /* The snapshot that was sent last, in base64. */
	const char *directory;
	struct cluster_options options;
	char *names[LIVE_SERVERS];
	struct pki_pair certificates[LIVE_SERVERS];
	struct apiserver_route routes[5];
	struct apiserver_exec execs[4];
	struct apiserver_port ports[LIVE_SERVERS + 1];
};

/* Returns a Kubernetes cluster with nodes, a default StorageClass, and the empty namespaces "consul" and "shop". */
struct live *live_new(void);

/* Returns a copy of the state, which is not served yet. No program may be using `live`. */
struct live *live_copy(const struct live *live);

/*
 * Starts the API server. `directory` is for the files of shells. The rows of `first` take precedence, and may be NULL.
 * Both are borrowed.
 */
void live_serve(struct live *live, const char *directory, const struct apiserver_route *first);

void live_free(struct live *live); /* NULL is fine. */
DEFINE_POINTER_CLEANUP(struct live *, live_free)
#define _cleanup_live_ _cleanup_(live_free_pointer)

/* Stores the object at the path that its kind, namespace and name imply, and runs the controllers. Takes ownership. */
void live_put(struct live *live, cJSON *object);

/* Returns the decoded value of a key of a Secret in the namespace "consul" as a new string, or NULL. */
char *live_secret(const struct live *live, const char *name, const char *key);

/* Sets a key in Consul. */
void live_set_key(struct live *live, const char *key, const char *value);

/*
 * Writes an ACL object as the API shows it, and takes ownership of it. NULL deletes the object. `kind` is the name of the
 * API's list. `key` is the accessor ID of a token, the ID of a binding rule, and the name of any other object.
 */
void live_set_acl(struct live *live, const char *kind, const char *key, cJSON *object);

/* Replaces the pods and volumes of all servers. The new servers have other node IDs, and no data. */
void live_lose_data(struct live *live);

/* Appends an archive with the data. The `length` bytes of `extra` follow the last record, and may be NULL. */
void live_save_snapshot(struct live *live, const void *extra, size_t length, struct buf *out);

/* ------------------------------------------------------------------- between the files of this module */

/*
 * Returns the API server's time as a new JSON string. Its clock gains a second with each read of the StatefulSet, so that
 * no command has to wait for a real second.
 */
cJSON *live_now(const struct live *live);

/* Raises the Raft index, as each write does, and returns the index as a new JSON number. */
cJSON *live_next_index(struct live *live);

void live_answer_text(struct http_answer *answer, int status, const char *text);
void live_answer_json(struct http_answer *answer, int status, cJSON *json); /* Takes ownership of json. */

/* live_store.c. live_store takes ownership of the object, gives it an identity, and returns the stored object. */
http_answer_fn live_answer_kubernetes;
cJSON *live_store(struct live *live, const char *path, cJSON *object);

/* live_controllers.c. live_delete also deletes what the object owns. */
void live_run_controllers(struct live *live);
void live_delete(struct live *live, const char *path);

/* live_consul.c. A server starts with the configuration of its pod. */
http_answer_fn live_answer_consul;
void live_start_server(struct live *live, size_t index);
void live_stop_server(struct live *live, size_t index);
const cJSON *live_server_pod(const struct live *live, size_t index);
bool live_has_acls(const struct live *live, size_t index);

/* live_acl.c. live_check_token returns false if it has answered with a refusal. */
bool live_check_token(struct live *live, size_t index, const struct apiserver_request *request,
                      struct http_answer *answer);
char *live_format_time(int64_t wall_s, int milliseconds); /* Returns a new string in the format of Consul's API. */
void live_answer_acl(struct live *live, const struct apiserver_request *request, struct http_answer *answer);

/* live_data.c. Returns false if the request is not about keys, the catalog or snapshots. */
bool live_answer_data(struct live *live, size_t viewer, const struct apiserver_request *request,
                      struct http_answer *answer);

/* live_snapshot.c. live_empty_data returns a new value for live->data. */
void live_answer_snapshot(struct live *live, const struct apiserver_request *request, struct http_answer *answer);
cJSON *live_empty_data(void);

/* live_consul.c. Returns the members that the server sees, as a new array. */
cJSON *live_members(const struct live *live, size_t viewer);

/* live_exec.c */
exec_answer_fn live_run_command;

#endif
