/*
 * The certificates and gossip keys of a simulated cluster, and the rotations that change them. The plugin's own planner
 * and executor run (tasks/rotate/execute.h), with real certificates.
 *
 * The servers come from `deploy` or from a stand-in for HashiCorp's chart, which is written from its source. The kubelet
 * updates mounted files late, processes restart, calls fail, and a run is killed after any write. Applications read their
 * CA once. All this has its own random numbers and its own clock, and the model's Raft and gossip do not depend on it.
 *
 * These rules know only the truth:
 *   trust   The servers always trust each other. No client loses trust unless a plan has named it, and following the
 *           steps of a pause cuts off no client.
 *   pause   No server gets a certificate from the new CA before a requested pause was reached and ended.
 *   gossip  Every member has the key that each other member uses, and the plugin starts no server without that key.
 *           A volume that is lost during a rotation suspends the second part until that rotation has finished.
 */
#ifndef SIM_KEYS_H
#define SIM_KEYS_H

#include "tasks/rotate/execute.h"
#include "deploy_api.h"

enum key_client_id {
	KEY_CLIENT_DIRECT,   /* an application of `client app` that connects to the servers */
	KEY_CLIENT_MOUNTING, /* an application that mounts the cluster's own ConfigMap or Secret */
	KEY_CLIENT_OF_AGENT, /* an application of `client app` that connects to an agent, over HTTPS on the chart */
	KEY_CLIENT_AGENTS,
	KEY_CLIENTS,
};

/* A CA bundle and a certificate, as files or in a process. Both are NULL without TLS. */
struct tls_files {
	char *bundle, *certificate;
};

struct key_client {
	bool exists;
	struct tls_files loaded; /* Only agents have a certificate. */
	int64_t started_s;
	bool works;
	bool is_named; /* by a plan, since it started */
};

struct key_server {
	int uid;            /* of the pod */
	int64_t started_at; /* its container, by the model's clock */
	struct tls_files mounted, loaded;

	int data_id;        /* The keyring is stored with the data. */
	uint64_t keyring;   /* a bit for each index of keys.gossip_keys */
	int used_key;
	int marked_claim;   /* the UID of the PVC that has MANIFEST_ANNOTATION_OLD_KEY */
};

struct keys {
	struct api *api;
	struct model *model;
	struct random random;
	bool is_chart;
	bool has_faults;
	cJSON *objects;     /* by name: the clients' Secrets, the chart's Secrets, and the record of the CA change */
	cJSON *marks;       /* the annotations of the StatefulSet that record rotations */
	char *token_mark;   /* the annotation that records a rotation of the tokens (tokens.h), or NULL */
	int64_t set_created_at;
	int64_t real_s;     /* the time for certificates, which deploy takes from the real clock */
	int64_t now_ms;
	cJSON *verified;    /* the results of earlier verifications */

	struct key_server servers[ORDINALS];
	struct key_client clients[KEY_CLIENTS];
	struct strv gossip_keys;
	char *published;    /* the bundle in the ConfigMap, when it was last seen */
	int64_t published_s;
	char *signing_ca;   /* the CA of the stored server certificate */
	bool owes_pause, is_paused;
	bool has_lost_keyring; /* A server has lost its volume during a rotation of the gossip key. */
	bool has_lost_record; /* The StatefulSet was deleted during a rotation. */

	/* The run in progress. */
	const struct rotation_request *request;
	int writes, last_write; /* It is killed after last_write, unless that is 0. */
	bool is_killed, has_checked_lease;
};

/* ------------------------------------------------------------------------------------------------- keys.c */

void keys_init(struct keys *keys, struct api *api, bool is_chart);
void keys_release(struct keys *keys);

/* Returns a stored Secret, or NULL. */
cJSON *keys_secret(struct keys *keys, const char *name);

/* Returns one key of a stored Secret as a new string, or NULL. */
char *keys_text(struct keys *keys, const char *name, const char *key);

/* Sets one key of a Secret, or removes it if text is NULL. */
void keys_put(struct keys *keys, cJSON *secret, const char *key, const char *text);

/* Returns the time by the simulated API server's clock, which advances with each call. */
int64_t keys_tick(struct keys *keys);

bool keys_uses_tls(struct keys *keys);

/* Returns the contents of the Secrets that the servers mount. */
struct tls_files keys_stored_files(struct keys *keys);
void tls_files_release(struct tls_files *files);

/* Returns the gossip key in the Secret as a new string, or NULL. */
char *keys_stored_gossip_key(struct keys *keys);
int keys_gossip_index(struct keys *keys, const char *key);
void keys_read_keyring(const struct keys *keys, struct keyring *ret_ring);

/* Lets the processes that have started since the last call read their Secrets. */
void keys_notice_starts(struct keys *keys, bool are_by_plugin);

/* The kubelet may update each of the server's files, and the process loads them. */
void keys_update_files(struct keys *keys, int ordinal, int permille);
void keys_reload(struct keys *keys, int ordinal);

/* Issues a certificate as the chart does, with the key and the first CA of its Secrets. Returns false if they differ. */
bool keys_issue_as_chart(struct keys *keys, const char *name, struct key_pair *ret);

/* Runs the chart's hook, and restarts the servers. */
void keys_upgrade_chart(struct keys *keys);

/* Adds what the plugin observes of rotations to a state. */
void keys_view(struct keys *keys, struct cluster_state *state);

/* ----------------------------------------------------------------------------------------- keys_clients.c */

/* Creates the Secret of an application, or updates it. */
void keys_publish_to_clients(struct keys *keys, enum key_client_id id, const char *bundle);
void keys_restart_client(struct keys *keys, enum key_client_id id);
void keys_view_clients(struct keys *keys, struct cluster_state *state);

/* Notes the clients that these lines of a plan name. */
void keys_note_names(struct keys *keys, const struct strv *lines);

/* Runs the restarts in the printed steps, in their order. */
void keys_follow_steps(struct keys *keys, const struct strv *lines);

/* ------------------------------------------------------------------------------------------- keys_rules.c */

bool keys_verifies(struct keys *keys, const char *certificate, const char *bundle);
void keys_check_trust(struct keys *keys);
void keys_check_pause(struct keys *keys);
void keys_check_gossip(struct keys *keys);

/* Checks that every client would work if the rotation finished now. */
void keys_check_ready(struct keys *keys);

/* Checks the Secrets, the servers and the record after a run that has finished its rotation. */
void keys_check_result(struct keys *keys, const struct rotation_round *round);

/* --------------------------------------------------------------------------------------------- keys_ops.c */

/* Runs one rotation, which is killed after keys->last_write. The caller releases the round. */
int keys_rotate(struct keys *keys, const struct rotation_request *request, struct rotation_round *round, struct err *err);

#endif
