/*
 * tasks/clients/rights.h - asks Consul what a client's token may do, and reports the result to session->progress. The
 * functions block.
 */
#ifndef TASKS_CLIENTS_RIGHTS_H
#define TASKS_CLIENTS_RIGHTS_H

#include "consul/agent/acl_rights.h"
#include "tasks/clients/session.h"

/*
 * Reports `rights`, a sentence that describes a token's permissions. If ACLs are disabled, reports a notice about that
 * instead. If the default ACL policy is "allow", adds that the permissions apply only once the policy is "deny".
 */
void client_tell_rights(const struct client_session *session, const char *rights);

/*
 * Checks whether Consul grants all `rights` to session->token. `sentence` describes these rights to the user, and is
 * reported with client_tell_rights if all are granted. Otherwise, the function warns about each denied permission. If
 * the check is not possible, it reports `sentence` with a note that the rights were not checked. Fails only when
 * interrupted.
 */
int client_check_rights(const struct client_session *session, const char *sentence, struct acl_right *rights,
			size_t count, struct err *err) __attribute__((warn_unused_result));

/* Checks the permissions of a token for which session->grants.is_read_only is set. */
int client_check_read_only(const struct client_session *session, struct err *err) __attribute__((warn_unused_result));

/* Checks the prefixes in session->grants, and reports the token's policies, roles and expiry. */
int client_tell_grants(const struct client_session *session, struct err *err) __attribute__((warn_unused_result));

#endif
