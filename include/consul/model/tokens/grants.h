/*
 * consul/model/tokens/grants.h - the options that give permissions to `client app` and `client token`. Pure.
 *
 * The options are recorded in the ConfigMap NAME-clients in the servers' namespace. A record in the application's
 * Secret would let anyone who can edit that Secret choose the permissions that the next repair grants.
 */
#ifndef CONSUL_MODEL_TOKENS_GRANTS_H
#define CONSUL_MODEL_TOKENS_GRANTS_H

#include "util/json.h"

/*
 * This struct describes a token's permissions. The token gets the policy named `policy`. If `policy` is NULL, the token
 * gets a service identity for `service` instead. `rules` is used to create the policy. If the policy already exists,
 * its rules are not changed.
 */
struct acl_grant {
	const char *policy;
	const char *rules;
	const char *service;
};

/* Every token with --read-only has this policy. */
#define GRANTS_READ_ONLY_POLICY "kubectl-consul-read-only-catalog"

enum grant_option { GRANT_READ, GRANT_WRITE, GRANT_LOCK, GRANT_POLICY, GRANT_OPTIONS };

struct grants {
	struct strv of[GRANT_OPTIONS]; /* --read-prefix, --write-prefix, --key-prefix and --policy */
	int64_t lifetime_s;            /* --expires, or 0 */
	bool is_read_only;             /* --read-only: the token reads services and nodes, and has no service identity */
	bool reads_all_keys;           /* --read-only of `client token`, without --read-prefix */
	bool reads_servers;            /* --read-only of `client token`: the token has the rules that `health` needs */
	/* The links (links.h) that were taken from the client's token. A restore must not bring them back. */
	struct strv withdrawn;
};

void grants_release(struct grants *grants);

/* Returns the number of ACL policies that the options stand for. */
size_t grants_count(const struct grants *grants);

/* Returns whether an option grants write access. A policy counts, because its rules can change. */
bool grants_may_write(const struct grants *grants);

/* Adds the permissions of `from` that `except` does not have. `except` may be NULL. The other members are not changed. */
void grants_add(struct grants *grants, const struct grants *from, const struct grants *except);

/* Returns whether the policy with this name is attached to `token`, which is a token in Consul's format. */
bool grants_is_attached(const cJSON *token, const char *name);

/* Adds the permissions of `from` whose policies are not attached to `token`. */
void grants_add_missing(struct grants *grants, const struct grants *from, const cJSON *token);

/* Fails with ERR_USAGE if a prefix or the name of a policy is invalid. */
int grants_check(const struct grants *grants, struct err *err) __attribute__((warn_unused_result));

/* Returns whether the text can name a token or an application. It must suit a service identity and a DNS label. */
#define GRANTS_NAME_RULE "at most 63 lower-case letters and digits, with - or _ between them"
bool grants_is_name(const char *name);

/* Returns NULL if the text can be a key prefix, and otherwise a static clause such as "must be …". */
const char *grants_prefix_problem(const char *prefix);
bool grants_is_policy_name(const char *name);

/* Adds the option that creates exactly this policy, or otherwise --policy NAME. `rules` may be NULL. */
void grants_add_policy(struct grants *grants, const char *name, const char *rules);

/* Returns a new array of grants_count policies. Their strings belong to `grants` and `texts`. */
struct acl_grant *grants_policies(const struct grants *grants, struct strv *texts) __attribute__((warn_unused_result));

/* grants_encode returns the text for the record as a new string. grants_decode adds the options in such a text. */
char *grants_encode(const struct grants *grants) __attribute__((warn_unused_result));
int grants_decode(struct grants *grants, const char *text, struct err *err) __attribute__((warn_unused_result));

/* Returns the options that `except` does not have, as a new string such as " --read-prefix shop/". */
char *grants_text(const struct grants *grants, const struct grants *except) __attribute__((warn_unused_result));

/* Returns a longer read prefix that makes some keys under `prefix` read-only, or NULL. */
const char *grants_read_only_part(const struct grants *grants, const char *prefix);

#endif
