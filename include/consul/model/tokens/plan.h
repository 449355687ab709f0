/*
 * consul/model/tokens/plan.h - decides how a grant, a revocation or a restore changes the tokens and their record. Pure.
 *
 * The functions that return JSON change the entries of `record`, and return the ConfigMap's next data as a new object.
 */
#ifndef CONSUL_MODEL_TOKENS_PLAN_H
#define CONSUL_MODEL_TOKENS_PLAN_H

#include "consul/model/tokens/acl_set.h"
#include "consul/model/tokens/links.h"
#include "consul/model/tokens/own_tokens.h"
#include "consul/model/tokens/record.h"

#define TOKEN_START_OVER "run the command with --remove, and then with the options that you want"

/* This is the longest lifetime that Consul allows before version 1.16. */
#define TOKEN_UI_LIFETIME_S ((int64_t)24 * 60 * 60)

/* All pointers are borrowed. */
struct token_request {
	const char *client; /* The client's key. */
	const struct grants *given;
	const char *user;  /* For the log. */
	bool is_declared;  /* The values file describes the client, so even an omitted option is meant. */
	bool without_acls; /* There are no tokens, and only the options are recorded. */
};

enum token_reason {
	TOKEN_REASON_NONE,
	TOKEN_REASON_NEARLY_EXPIRED, /* The request has --expires, and less than half of the token's lifetime is left. */
	TOKEN_REASON_RENEWED,        /* The UI gets a new token each time, because Consul cannot change an expiry. */
	TOKEN_REASON_COPIED,         /* The client has a token from another installation. */
	TOKEN_REASON_OTHER_LIFETIME, /* The declaration has another lifetime than the token. */
};

/* Describes the token that a client gets. The struct owns its members, except for `user`. */
struct token_plan {
	char *client;
	const char *user;
	bool is_stated; /* The request states the client's whole access. */
	char *accessor; /* The existing token. For a new token, NULL until the executor has chosen an ID. */
	bool is_new;
	enum token_reason reason; /* Why an existing token is not used. */
	struct grants grants;     /* All options of the token. */
	struct grants recorded;   /* The options that the record had. */
	char *recorded_text;      /* The text of those options, or NULL. */
	bool uses_record;         /* `grants` comes from `recorded`, although the client's token does not show it. */

	struct token_edit *edits; /* A new token comes first. Tokens that stay as they are have no edit. */
	size_t edit_count;
	bool has_revived;      /* A revoked token of the client is valid again. */
	struct strv ungranted; /* The links of the existing token that no command has granted, and that stay. */
	struct strv outliving; /* The accessor IDs of replaced tokens that would outlive the new one. They are revoked. */
	cJSON *resets;         /* The plugin's policies that were edited, as they must be again. Only if is_declared. */
};

void token_plan_release(struct token_plan *plan);

/* Returns the links that these options stand for, as far as that can be known without Consul. */
struct links token_plan_links(const char *client, const struct grants *given) __attribute__((warn_unused_result));

/* Adds the names of the policies that the record must have before token_plan_grant, besides the tokens' policies. */
void token_plan_list_policies(const struct token_record *record, const struct token_request *request,
			      struct strv *ret_names);

/*
 * Chooses the token and its links. Permission options state the whole access, so all valid tokens of the client lose
 * their other links. Without such options, the client keeps the options that a command has recorded. A policy that the
 * user has detached then stays detached, and one that the user has attached stays, but is not recorded.
 *
 * Fails with ERR_REFUSED if the request would change the expiry or needs an edited policy, with ERR_NOT_FOUND if a policy
 * of the user is missing, and with ERR_USAGE if a new token of `client token` would have no permission. The caller
 * releases *ret even after a failure.
 */
int token_plan_grant(const struct token_record *record, const struct token_request *request, struct token_plan *ret,
		     struct err *err) __attribute__((warn_unused_result));

/* Adds the policies in links->rules that Consul has with other rules to the array `resets`, as they must be again. */
void token_plan_list_resets(const struct token_record *record, const struct links *links, cJSON *resets);

/* Adds the links that the plan takes from any token, without repetitions. */
void token_plan_list_removed(const struct token_plan *plan, struct strv *ret_names);

/* Calls links_describe with the rules that the edit gives the policy, or otherwise Consul. `edit` may be NULL. */
char *token_plan_describe_link(const struct token_record *record, const struct token_edit *edit, const char *name)
	__attribute__((warn_unused_result));

/*
 * Sets *ret to the options that would add `given` to the client's access instead. Returns false if options cannot
 * express that access.
 */
bool token_plan_find_addition(const struct token_record *record, const struct token_plan *plan,
			      const struct grants *given, struct grants *ret);

/*
 * Compares a plan that was carried out with `record`, which was read afterward. Sets *ret_is_visible to false if Consul
 * does not list the edits yet. Fails with ERR_CONFLICT if another run has revoked or changed the client.
 */
int token_plan_review(const struct token_record *record, struct token_plan *plan, bool *ret_is_visible, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Records each plan's token as its client's current one. Without ACLs, a plan has no token, but only options. The
 * outliving tokens are recorded as revoked, and the caller must delete them.
 */
cJSON *token_plan_record_grants(struct token_record *record, const struct token_plan *plans, size_t count)
	__attribute__((warn_unused_result));

/* Records all tokens of these clients as revoked, and forgets their options. */
cJSON *token_plan_record_revocation(struct token_record *record, const struct strv *clients, const char *user)
	__attribute__((warn_unused_result));

/* Records these secrets of an own token as retired (consul/model/tokens/own_tokens.h). */
cJSON *token_plan_record_retirement(const struct token_record *record, enum own_token kind, const struct strv *secrets)
	__attribute__((warn_unused_result));

/* Stores the encoded declaration (consul/model/tokens/declaration.h), which may be NULL. */
cJSON *token_plan_record_declaration(const struct token_record *record, const char *text)
	__attribute__((warn_unused_result));

/*
 * Returns a token that has no entry but may be the client's, with an edited description, or NULL. This is a guess, so
 * it must not select the token for deletion.
 */
const cJSON *token_plan_find_lookalike(const struct token_record *record, const char *client);

/* Returns the edit that gives a restored token its recorded access again. The edit is empty if there is nothing to do. */
struct token_edit token_plan_repair(const struct token_record *record, const struct token_entry *entry)
	__attribute__((warn_unused_result));

/* Describes a snapshot whose ACLs are about to be restored. All pointers are borrowed. */
struct token_snapshot {
	const struct acl_set *acls;
	const struct strv *held; /* The secrets of the tokens in this installation's Secrets, sorted. */
	bool is_of_other_installation;
};

/*
 * Records the snapshot's client tokens before they become valid. A token that only the snapshot has does not become
 * current, because it may have been revoked without a record.
 */
cJSON *token_plan_record_restore(struct token_record *record, const struct token_snapshot *snapshot)
	__attribute__((warn_unused_result));

#endif
