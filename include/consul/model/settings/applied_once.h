/*
 * consul/model/settings/applied_once.h - compares the settings that Consul applies only once with what is in force.
 * Pure.
 *
 * Consul copies these settings from its configuration into its data if the data lacks them, and ignores later changes
 * of the configuration. Only values that the configuration states are compared.
 *
 * Sources: bootstrapConfigEntries and initializeManagementToken in agent/consul/leader.go, initializeCAConfig in
 * leader_connect_ca.go, and "autopilot" and "encrypt" in Consul's agent configuration reference.
 */
#ifndef CONSUL_MODEL_APPLIED_ONCE_H
#define CONSUL_MODEL_APPLIED_ONCE_H

#include "consul/model/cluster_state.h"

/* One GET request to the leader, and what its response is compared with. */
struct once_question {
	enum once_kind kind;
	char *path;
	char *subject, *place; /* As in struct once_difference. */
	cJSON *configured;     /* An object that can contain secrets. */
	const char *token;     /* The token to send, or NULL for the plugin's own. Borrowed from `configured`. */
	bool is_from_secret;   /* No configured value may be printed. */
};

struct once_questions {
	struct once_question *items;
	size_t count;
};

/* Returns the requests that the leader's settings call for. Most clusters need none. */
struct once_questions applied_once_questions(const struct cluster_state *state, const struct server *leader,
					     const struct setting_list *list) __attribute__((warn_unused_result));
void once_questions_release(struct once_questions *questions);

/* Returns the ACL permission that the request needs, such as "operator:read". */
const char *applied_once_permission(enum once_kind kind);

/*
 * Compares Consul's response with the configuration, and adds a difference to the state's diagnostics if there is one.
 * Returns false if the response does not show what is in force, for example because ACLs denied the request.
 */
bool applied_once_compare(const struct once_question *question, long http_status, const char *text,
			  struct cluster_state *state) __attribute__((warn_unused_result));

#endif
