/*
 * The ACLs during an operator's year (year.h). Three clients get and lose access with the plugin. Users also create,
 * edit, rotate and revoke tokens by hand, pods log in and out, and the record gets lost. Runs are killed, and overlap.
 * The tokens are part of the year's data, so each backup and each volume has them (year_backups.h).
 *
 * The plans and the loops are the plugin's own (consul/run/token_changes.h). These rules know only the truth:
 *   revoked      While the record exists, a revoked token is never printed. It is invalid after any completed restore,
 *                and directly after an upload of the snapshot's ACLs.
 *   permissions  No permission grows unasked.
 *   revocation   No token is revoked unless the user asked for that.
 *   access       A completed grant or restore leaves the access that was asked for, with a token of this cluster.
 *   withdrawn    A permission that a completed run has taken from a token does not return with a restore.
 *   recorded     The record never lists a permission that no command has asked for.
 *
 * year_access_restore.h has the other rules for restores, and year_access_declared.c those for a values file. These
 * events have their own random numbers, and add to their own clock, so they do not change the rest of a year. Their
 * ACLs are enabled whatever the servers' settings are.
 */
#ifndef SIM_YEAR_ACCESS_H
#define SIM_YEAR_ACCESS_H

#include "consul/run/token_changes.h"
#include "rules.h"
#include "story.h"

#define ACCESS_INSTALLATION "uid-of-this-cluster"

enum { ACCESS_CLIENTS = 3, ACCESS_APPLICATION = 2, ACCESS_TOKENS_MAX = 320, ACCESS_LIFETIME_S = 8 * 3600 };

/* Each permission is a bit, and stands for one policy or role. The plugin's commands grant only the first seven. */
enum {
	READS_A = 1, READS_B = 2, WRITES_A = 4, LOCKS_C = 8, READ_ONLY = 16, READS_ALL = 32, READS_SERVERS = 64,
	PROBES = 128, OPERATES = 256, MANAGES = 512, HAS_ROLE = 1024,
};
enum { GRANTED_PERMISSIONS = 7, PERMISSIONS = 11 };

/* The owners of the tokens that belong to no client. */
enum { OF_NO_TOKEN = -1, OF_MANAGEMENT = -2, OF_PROBE = -3, OF_USER = -4, OF_LOGIN = -5 };
enum { ANONYMOUS_TOKEN = 1 };

/* What never changes about a token, and what the rules know about it. Tokens are numbered from 1. */
struct token_truth {
	int client; /* An index of access_clients, or another owner. */
	int secret; /* The number of the first token with this secret. A recreated token has a new accessor ID. */
	int64_t created_at, create_index;
	int64_t expires_at;
	bool is_marked, is_foreign;
	bool is_adopted;     /* It is foreign, but was printed when nothing showed that. */
	bool may_be_revoked; /* The user has asked to remove its client. */
	bool is_recognizable; /* It was valid and had its description when the last removal of its client began. */

	/* A loss of the record resets the following members. */
	bool is_known;     /* A completed run has printed it, or has restored it from another cluster. */
	bool is_revoked;   /* A removal has completed. */
	unsigned granted;  /* What it had from the plugin when it was last printed. */
	unsigned withdrawn; /* What a completed run has taken away, until anybody asks for it again. */
	int64_t granted_index; /* Its ModifyIndex at that time. */

	unsigned detached; /* What a user has detached since the last request for it, and since the last restore. */
};

/* Consul's tokens, or a snapshot of them. */
struct acl_data {
	struct acl_version {
		bool exists, is_edited;
		bool lacks_identity; /* The service identity is no permission here, but the plugin compares it. */
		unsigned permissions;
		int64_t modify_index;
	} tokens[ACCESS_TOKENS_MAX];
	int objects[PERMISSIONS]; /* The number in the ID of each policy or role, or 0 if it does not exist. */
	bool has_method;
	int64_t index, saved_at;
	int64_t began_at; /* When Consul created the anonymous token. */
	uint64_t lives; /* A bit for each life from which the data has tokens. Only a snapshot of other servers has none. */
};

struct year_access {
	struct model *model;
	struct rules *rules;
	struct totals *totals;
	struct random random;
	int64_t added_s;

	struct acl_data consul;
	int object_count;
	cJSON *record; /* NULL if the ConfigMap does not exist. */
	int record_version;
	int held; /* The token in the application's Secret, or 0. */
	int management, probe; /* The secrets in the servers' Secret. */

	int life, life_count; /* A life begins with an empty Raft log. */
	int lost_life; /* The first life whose loss has been neither restored nor accepted, or 0. */

	struct token_truth truth[ACCESS_TOKENS_MAX];
	int token_count;
	unsigned asked[ACCESS_CLIENTS]; /* Since the client's last removal. */
	int printed[ACCESS_CLIENTS];    /* The token of the last grant, or 0 if a later run may have replaced it. */
	bool has_lost_data;

	unsigned in_file[ACCESS_CLIENTS];     /* What the values file declares, or 0. */
	bool is_declared[ACCESS_CLIENTS];     /* By a completed run. A loss of the record resets it. */
	bool may_be_declared[ACCESS_CLIENTS]; /* Also by a killed run. */
	unsigned edited_policies;
};

struct year_access *year_access_new(struct model *model, struct rules *rules, struct totals *totals);
void year_access_free(struct year_access *access);

/* Runs the events that happen between two other events of the year. */
void year_access_pass_time(struct year_access *access);

/* A user deletes every token after a leak. The servers get new ones, but the application's Secret keeps its old one. */
void year_access_revoke_all(struct year_access *access);

/* Changes the ACLs, as another user or a pod may do during a restore. */
void year_access_disturb(struct year_access *access);

/* Edits the values file, and deploys its clients. Returns false if the run was killed, before operation `killed_at`. */
bool year_access_declare(struct year_access *access, int killed_at);

/* These functions are the part of the year's other events that concerns the tokens. */
void year_access_set_up(struct year_access *access); /* Creates the missing tokens of the servers' Secret. */
struct acl_data year_access_save(const struct year_access *access);
struct acl_data year_access_of_other_cluster(struct year_access *access);
void year_access_load(struct year_access *access, const struct acl_data *data); /* Without the plugin. */
void year_access_lose_data(struct year_access *access);
void year_access_lose_record(struct year_access *access);
void year_access_uninstall(struct year_access *access); /* With --delete-data. */

/* ------------------------------------------------------------------------------------ year_access_data.c */

int64_t access_now(const struct year_access *access);
bool access_is_valid(const struct year_access *access, int token);
bool access_is_valid_in(const struct year_access *access, const struct acl_data *data, int token);

/* Returns the valid token that has the secret, or 0. */
int access_find_secret(const struct year_access *access, const struct acl_data *data, int secret);

struct grants access_grants(unsigned permissions);
unsigned access_permissions_of_grants(const struct grants *grants);
unsigned access_permissions_of_token(const cJSON *token);
int access_client_number(const char *key);

/* Returns the permissions that the options stand for. Without a prefix, --read-only of `client token` has all keys. */
unsigned access_meaning(int client, unsigned given);

char *access_accessor(const struct year_access *access, int token);
char *access_secret_text(int secret);
int access_token_number(const char *accessor);

/* These functions also create the policies and roles that are missing. */
int access_create(struct year_access *access, struct acl_data *data, struct token_truth truth, unsigned permissions);
void access_set_permissions(struct year_access *access, struct acl_data *data, int token, unsigned permissions);

void access_replace_data(struct year_access *access, const struct acl_data *data);

/* Returns Consul's list of tokens, or an object that maps the names of the clients' policies to the policies. */
cJSON *access_list(const struct year_access *access, const struct acl_data *data);
cJSON *access_policies(const struct year_access *access);
cJSON *access_token_json(const struct year_access *access, const struct acl_data *data, int token);

/* Replaces *ret with the data as a sorted set. */
void access_encode_set(const struct year_access *access, const struct acl_data *data, struct acl_set *ret);

/* Returns the data that Consul has after it has loaded the set. */
struct acl_data access_decode_set(struct year_access *access, const struct acl_set *set);

/* ------------------------------------------------------------------------------------- year_access_ops.c */

/* One run of the plugin. */
struct access_run {
	struct year_access *access;
	int client;          /* -1 for a restore and for a deploy. */
	unsigned given;
	unsigned present;    /* What the client's valid tokens allowed when the run read them. */
	int calls;           /* The number of operations so far. */
	int killed_at;       /* The operation before which the run is killed, or 0. */
	int overlaps_at;     /* The operation before which `overlap` runs, or 0. */
	void (*overlap)(struct access_run *run);
	bool is_removal, is_deploy;
	bool is_repair;      /* The user repeats the earlier options, and so does not change the expiry. */
	int record_version;  /* At the last read. */
	int64_t waited_ms;
	struct token_record record;
};

extern const char *const access_clients[ACCESS_CLIENTS];

struct token_ops access_ops(struct access_run *run);
void year_access_run_release(struct access_run *run);

/* -------------------------------------------------------------------------------- year_access_declared.c */

bool access_deploy(struct access_run *run); /* Returns whether the run was completed. */

/* ----------------------------------------------------------------------------------- year_rules_access.c */

void access_rules_request(struct year_access *access, int client, unsigned given);
void access_rules_read(struct access_run *run);
void access_rules_write(const struct access_run *run, int token, unsigned permissions);
void access_rules_printed(const struct access_run *run, int token, int64_t lifetime_s, unsigned recorded);
void access_rules_saved(struct year_access *access);
void access_rules_removal_begins(struct year_access *access, int client);
void access_rules_delete(const struct access_run *run, int token);
void access_rules_removed(struct year_access *access, int client, bool overlaps);
void access_rules_data_replaced(struct year_access *access);
bool access_rules_looks_edited(const struct year_access *access, int token);
void access_rules_none_revived(struct year_access *access, const char *when);
void access_rules_given_back(struct year_access *access);
void access_rules_record_lost(struct year_access *access);

#endif
