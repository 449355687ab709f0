/*
 * tasks/rotate/tokens.h - observes a cluster for a rotation of the ACL tokens, and carries out the plan
 * (tasks/rotate/token_plan.h). No server restarts. After an interruption at any point, the management token in the
 * Secret works, and the next run continues. The functions block.
 */
#ifndef TASKS_ROTATE_TOKENS_H
#define TASKS_ROTATE_TOKENS_H

#include "tasks/rotate/token_plan.h"
#include "consul/run/poller.h"
#include "consul/security/server_tokens.h"

/*
 * One implementation is in tasks/rotate/token_ops_kube.c, and the simulation has another. The caller checks the Lease.
 */
struct token_rotation_ops {
	void *context;
	struct progress progress;
	struct poller_clock clock;
	int64_t deadline_ms;

	/* Adds the clients' workloads if they are wanted. The other operations may use the state until the next call. */
	int (*observe)(void *context, bool wants_clients, struct cluster_state *ret_state, struct err *err);
	int (*new_secret)(void *context, char **ret_uuid, struct err *err);
	/* Sets or removes the annotation that records the rotation. */
	int (*annotate)(void *context, const char *mark, struct err *err);

	/* Reads the record's data, and then the tokens with their secrets, except for logins and the anonymous token. */
	int (*read_record)(void *context, cJSON **ret_data, cJSON **ret_tokens, struct err *err);
	/* Fails with ERR_CONFLICT if the record has changed since it was read. */
	int (*save_record)(void *context, const cJSON *data, struct err *err);
	int (*read_acls)(void *context, struct acl_set *ret, struct err *err);

	/* Sets the holders' Secrets, unless they do not exist. */
	int (*read_secrets)(void *context, struct holders *holders, struct err *err);
	/* Sets the keys of a JSON object of strings, and replaces *secret. Fails with ERR_CONFLICT as save_record does. */
	int (*patch_secret)(void *context, cJSON **secret, const cJSON *texts, struct err *err);

	/* `tokens` is an array of requests. Those with a SecretID create a token, and the others update one. */
	int (*write_tokens)(void *context, const cJSON *tokens, struct err *err);
	/* Sends a request with each secret, and adds its accessor ID, or "" if Consul refuses it. */
	int (*try_tokens)(void *context, const struct strv *secrets, struct strv *ret_accessors, struct err *err);
	int (*delete_tokens)(void *context, const struct strv *accessors, struct err *err);
	/* Authorizes all later requests with this management token. */
	void (*use_token)(void *context, const char *secret);

	int (*load_servers)(void *context, const struct server_tokens *tokens, struct err *err);
	int (*load_agents)(void *context, const char *token, struct err *err);
};

/* This struct holds one rotation. It must be zero-initialized. */
struct token_round {
	struct cluster_state state;
	int64_t taken_ms; /* When the state was observed, by the clock of the operations. */
	struct token_facts facts;
	struct holders holders;
	struct token_rotation_plan plan;

	/* token_round_execute sets these members. */
	bool is_paused;
	size_t refused;          /* The number of tokens that this run has revoked, and that Consul refuses. */
};

void token_round_release(struct token_round *round);

/* Observes the cluster and plans the rotation, without changing anything. The caller releases `round` in any case. */
int token_round_prepare(const struct token_rotation_ops *ops, const struct token_rotation_request *request,
			struct token_round *round, struct err *err) __attribute__((warn_unused_result));

/*
 * Records the intent, performs the steps up to the end or the pause, and updates the intent. The caller must have held
 * the Lease since token_round_prepare. After a success, round->facts and round->holders are current.
 */
int token_round_execute(const struct token_rotation_ops *ops, struct token_round *round, struct err *err)
	__attribute__((warn_unused_result));

/* After a reset of the ACL bootstrap, revokes the plugin's management tokens other than the one in the Secret. */
int token_round_revoke_replaced(const struct token_rotation_ops *ops, struct err *err) __attribute__((warn_unused_result));

#endif
