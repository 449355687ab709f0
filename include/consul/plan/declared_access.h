/*
 * consul/plan/declared_access.h - decides how the tokens and policies change, so that each declared client
 * (consul/model/tokens/declaration.h) has exactly its permissions. Pure.
 *
 * Only the stored declaration selects a client for revocation, so other clients and the tokens of others stay as they are.
 */
#ifndef CONSUL_PLAN_DECLARED_ACCESS_H
#define CONSUL_PLAN_DECLARED_ACCESS_H

#include "consul/model/tokens/declaration.h"
#include "consul/model/tokens/plan.h"
#include "consul/plan/promise.h"

/* All pointers are borrowed. */
struct access_facts {
	const struct declaration *wanted, *stored;
	/* With the anonymous token, and the policies of access_plan_list_policies. NULL if Consul cannot be read yet. */
	const struct token_record *record;
	bool without_acls;
	const cJSON *agents_token; /* The token in the agents' Secret as Consul lists it, or NULL. */
	const char *user;
};

/* The values are the signs that a plan shows. */
enum access_effect {
	ACCESS_ADDS = '+',
	ACCESS_TAKES = '-',
	ACCESS_CHANGES = '~',
	ACCESS_STAYS = '!', /* The access differs from the declaration, but the plan leaves it alone. */
};

struct access_change {
	enum access_effect effect;
	char *client; /* The client's key. */
	char *text;   /* What is added, taken or changed, such as "write access to shop/". It is safe to print. */
};

/* The struct must be zero-initialized, and owns its members. */
struct access_plan {
	struct strv leaving; /* The keys of the clients that are revoked. */
	char *declaration;   /* The text that the record gets, or NULL. */
	cJSON *resets;       /* The edited policies, as they must be again. */
	struct token_edit *edits; /* Of the anonymous token and of the agents' token. */
	size_t edit_count;
	struct token_plan *clients; /* One for each declared client with its own token, if the facts have a record. */
	size_t client_count;

	struct access_change *changes;
	size_t change_count;
	struct promises promises;
};

void access_plan_release(struct access_plan *plan);

/* Adds the names of the policies that the plan needs, besides the tokens' policies. */
void access_plan_list_policies(const struct access_facts *facts, struct strv *ret_names);

/* Fails as token_plan_grant does. The caller releases *ret even after a failure. */
int access_plan_make(const struct access_facts *facts, struct access_plan *ret, struct err *err)
	__attribute__((warn_unused_result));

void access_plan_add(struct access_plan *plan, enum access_effect effect, const char *client, const char *format, ...)
	__attribute__((format(printf, 4, 5)));

/* Adds a change for each client whose declaration changes and that has no change yet. Call it last. */
void access_plan_finish(const struct access_facts *facts, struct access_plan *plan);

/* Returns whether carrying out the plan changes anything. */
bool access_plan_has_work(const struct access_plan *plan);

/* Adds a line for each client that changes, followed by lines such as "  - write access to shop/". */
void access_plan_describe(const struct access_plan *plan, struct strv *ret_lines);

#endif
