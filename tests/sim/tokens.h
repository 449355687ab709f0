/*
 * The plugin's tokens during `rotate tokens`. The plugin's own planner and executor run (tasks/rotate/tokens.h), and so
 * does the merge of a restore (consul/model/tokens/acl_merge.h). A run can be killed after any write, and a write can fail
 * after it has taken effect. Between the runs, Consul loses its data, snapshots are restored, old manifests of Secrets are
 * applied, and clients come and go. `deploy` is a stand-in that repairs the own tokens as consul/security/acl.h describes.
 *
 * These tokens are separate from those of year_access.h, because a rotation chooses the accessor IDs. They have their own
 * random numbers and their own clock. The rules know only the truth:
 *   management   A management token always works: the Secret has one that Consul accepts, after every write.
 *   retired      A revoked secret is never created again, and never comes back with a restore.
 *   lockout      After a complete rotation, no secret works that existed at its start.
 *   working      No token is revoked while a server or an agent has loaded it, and a client's token only after the pause.
 *   early        No other new token exists while an old token that could read it is valid.
 *   exact        A client's new token has exactly the recorded permissions.
 */
#ifndef SIM_TOKENS_H
#define SIM_TOKENS_H

#include "tasks/rotate/tokens.h"
#include "year.h"

enum { TOKENS_CLIENTS = 2, TOKENS_SNAPSHOTS = 3 };

struct tokens {
	struct year *year;
	struct random random;
	int64_t now_ms;
	int serial;

	cJSON *consul;  /* An array of the tokens, as Consul lists them. */
	cJSON *secrets; /* The Secrets by name. */
	cJSON *record;  /* The data of the ConfigMap. */
	char *loaded[OWN_TOKENS]; /* What the servers and the agents use. */
	cJSON *old_secrets;       /* The Secrets as they were at an earlier time. */
	struct tokens_snapshot {
		cJSON *tokens;
		int64_t saved_at;
	} snapshots[TOKENS_SNAPSHOTS];

	struct strv revoked; /* The secrets that must never work again. */
	struct strv known;   /* The secrets that existed when the unfinished rotation of all tokens began. */

	/* The run in progress. */
	char *caller;
	enum tristate pause;
	int writes, last_write;
	bool is_killed, has_faults, has_checked_lease;
};

extern const char *const tokens_clients[TOKENS_CLIENTS];

/* ----------------------------------------------------------------------------------------------- tokens.c */

struct tokens *tokens_new(struct year *year);
void tokens_free(struct tokens *tokens);

/* Runs `rotate tokens` with the options in `words`. */
enum year_outcome tokens_rotate(struct tokens *tokens, const struct strv *words);

/* Does the part of another command that concerns these tokens. */
void tokens_follow_command(struct tokens *tokens, const struct strv *words);

/* Runs the events between two other events of the year. */
void tokens_pass_time(struct tokens *tokens);

/* ------------------------------------------------------------------------------------------ tokens_data.c */

int64_t tokens_now_s(struct tokens *tokens); /* The clock advances with each call. */
char *tokens_new_uuid(struct tokens *tokens);
const cJSON *tokens_find(const struct tokens *tokens, const char *secret);
bool tokens_is_management(const cJSON *token);

/* Returns the token in a Secret as a new string, or NULL. */
char *tokens_held(const struct tokens *tokens, enum own_token kind);

/* Takes ownership of `token`, which is a request. */
void tokens_write(struct tokens *tokens, cJSON *token);
void tokens_delete(struct tokens *tokens, const char *accessor);
void tokens_patch(cJSON *secret, const cJSON *texts);
void tokens_encode(const cJSON *list, struct acl_set *ret);

/* Adds the secrets of all tokens in Consul and in the Secrets. */
void tokens_list_secrets(const struct tokens *tokens, struct strv *ret_secrets);

/* ------------------------------------------------------------------------------------------- tokens_ops.c */

struct token_rotation_ops tokens_ops(struct tokens *tokens);

/* ----------------------------------------------------------------------------------------- tokens_rules.c */

void tokens_check(struct tokens *tokens); /* The rules that always hold. */
void tokens_check_creation(struct tokens *tokens, const cJSON *token);
void tokens_check_deletion(struct tokens *tokens, const cJSON *token);
void tokens_check_result(struct tokens *tokens, const struct token_round *round);

#endif
