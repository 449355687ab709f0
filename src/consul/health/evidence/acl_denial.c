#include "consul/health/evidence/acl_denial.h"

#include "consul/model/access.h"
#include "consul/model/errors/exec_error.h"
#include "consul/model/errors/permission_error.h"
#include "consul/model/settings/data_volume.h"
#include "kube/rest/status.h"
#include "util/format.h"
#include "util/mem.h"
#include "util/str.h"

/*
 * The token counts as unknown only if every server that denied a query reported it as unknown. One such report is not
 * enough, because a new token takes a moment to reach all servers.
 */
bool acl_denial_is_unknown_token(const struct diagnosis *diagnosis)
{
	bool any = false;

	FOR_EACH_SERVER (info, diagnosis) {
		const struct err *err = permission_error_first(&info->server->view);

		if (err && !access_is_unknown_token(err->message))
			return false;
		any |= err != NULL;
	}
	return any;
}

/* Returns whether a server reports a leader on the status endpoint, which needs no token. */
static bool has_leader_by_status(const struct diagnosis *diagnosis)
{
	FOR_EACH_SERVER (info, diagnosis)
		if (info->server->view.status.leader_address)
			return true;
	return false;
}

bool acl_denial_lacks_leader(const struct diagnosis *diagnosis)
{
	if (diagnosis_has_only_status(diagnosis))
		return !has_leader_by_status(diagnosis) && acl_denial_is_unknown_token(diagnosis);
	return diagnosis->answered > 0 && !diagnosis->leader_address && !diagnosis->leaders_disagree &&
	       !acl_denial_hides_leader(diagnosis) && acl_denial_is_unknown_token(diagnosis);
}

bool acl_denial_is_half_enabled(const struct diagnosis *diagnosis)
{
	const struct server *leader = diagnosis->assessment->leader;

	return leader && leader->view.self.acls_enabled == 0 && acl_denial_is_unknown_token(diagnosis);
}

bool acl_denial_is_local(const struct diagnosis *diagnosis)
{
	const struct server *leader = diagnosis->assessment->leader;

	return leader && leader->view.peers_known && !permission_error_first(&leader->view) &&
	       diagnosis->state->token.source != TOKEN_NONE && acl_denial_is_unknown_token(diagnosis);
}

/* Consul names this accessor if it cannot ask the primary datacenter about a token (agent/consul/acl.go). */
static bool lacks_primary(const struct diagnosis *diagnosis)
{
	FOR_EACH_SERVER (info, diagnosis) {
		const struct err *err = permission_error_first(&info->server->view);

		if (err && strstr(err->message, "primary-dc-down"))
			return true;
	}
	return false;
}

bool acl_denial_is_fault(const struct diagnosis *diagnosis)
{
	if (diagnosis->state->token.source == TOKEN_FOUND || lacks_primary(diagnosis))
		return true;
	return acl_denial_is_half_enabled(diagnosis) || acl_denial_is_local(diagnosis);
}

/* An image without a shell or the consul command rules exec out, just as a denial does. */
static bool is_ruled_out(const struct err *err)
{
	if (err->kind == ERR_FORBIDDEN)
		return !kube_status_is_of_proxy(err);
	return exec_error_is_no_shell(err) || err_with_cause(err, ERR_CAUSE_NO_CLI);
}

bool acl_denial_explains_silence(const struct diagnosis *diagnosis, const struct server_info *info)
{
	const struct err *err = agent_view_first_err(&info->server->view);

	if (!err || err->kind != ERR_FORBIDDEN)
		return false;
	if (permission_error_is_acl(err))
		return !acl_denial_is_fault(diagnosis);
	if (err->parts)
		return is_ruled_out(&err->parts[PART_TUNNEL]) && is_ruled_out(&err->parts[PART_EXEC]);
	return is_ruled_out(err);
}

bool acl_denial_hides_leader(const struct diagnosis *diagnosis)
{
	bool is_refused = false;

	FOR_EACH_SERVER (info, diagnosis) {
		const struct agent_view *view = &info->server->view;

		if (view->self_known || view->peers_known)
			return false;
		is_refused |= info->answered && permission_error_first(view);
	}
	return is_refused;
}

/* Returns the ACL rules that are needed for all queries that any server denied, as a new string. */
static char *list_rules(const struct diagnosis *diagnosis)
{
	_cleanup_strv_ struct strv rules = STRV_INIT;
	bool members = false, self = false, peers = false;

	FOR_EACH_SERVER (info, diagnosis) {
		members |= permission_error_is_acl(&info->server->view.members_err);
		self |= permission_error_is_acl(&info->server->view.self_err);
		peers |= permission_error_is_acl(&info->server->view.peers_err);
	}
	if (members)
		strv_add(&rules, "node_prefix \"\" { policy = \"read\" }");
	if (self)
		strv_add(&rules, "agent_prefix \"\" { policy = \"read\" }");
	if (peers)
		strv_add(&rules, "operator = \"read\"");
	return list_names(&rules);
}

/* Returns a noun phrase for the token that was used, as a new string. */
static char *name_token(const struct diagnosis *diagnosis)
{
	_cleanup_free_ char *secret = access_secret(&diagnosis->state->set, &diagnosis->state->owner);

	if (diagnosis->state->token.source == TOKEN_GIVEN)
		return xstrdup("the specified token");
	if (diagnosis->state->token.source == TOKEN_FOUND)
		return xasprintf("the token in secret/%s", secret);
	return xstrdup("the container's own token");
}

/*
 * Returns a clause that explains why the token in the Secret was not used, or an empty string. The caller frees the
 * string.
 */
static char *missing_token(const struct diagnosis *diagnosis)
{
	const struct err *err = gaps_error(&diagnosis->state->gaps, GAP_KEY_TOKEN);
	_cleanup_free_ char *secret = access_secret(&diagnosis->state->set, &diagnosis->state->owner);

	if (!err_is_set(err))
		return xstrdup("");
	if (err->kind == ERR_FORBIDDEN)
		return xasprintf(", and you do not have permission to get secret/%s, which contains a token", secret);
	return xasprintf(", and none could be read from Kubernetes: %s", err->message);
}

/*
 * A token with the source TOKEN_FOUND was read from the cluster's Secret. It is a management token, which allows
 * everything, so a denial with that token can only mean that Consul does not recognize it.
 */
char *acl_denial_cause(const struct diagnosis *diagnosis)
{
	_cleanup_free_ char *rules = list_rules(diagnosis), *token = name_token(diagnosis), *missing = NULL;
	const struct server *leader = diagnosis->assessment->leader;

	if (lacks_primary(diagnosis))
		return xstrdup("the servers cannot reach the primary datacenter, which verifies their tokens");
	if (acl_denial_is_half_enabled(diagnosis))
		return xasprintf("the leader, %s, runs without ACLs, so it has not created any token", leader->name);
	if (acl_denial_lacks_leader(diagnosis))
		return xasprintf("there is no leader, and after a server starts, it cannot verify %s or any other "
		                 "token until it has had a leader",
		                 token);
	if (acl_denial_is_local(diagnosis))
		return xasprintf("the leader, %s, accepts %s; another server cannot verify the token until it has "
		                 "rejoined the cluster and caught up",
		                 leader->name, token);
	if (diagnosis->state->token.source == TOKEN_FOUND)
		return xasprintf(
		    "Consul does not recognize %s: the ACL setup is incomplete, or the ACLs were reset%s; the denied "
		    "queries need a token with %s",
		    token, !diagnosis->leader_address ? ", or the servers have had no leader since they started" : "",
		    rules);
	/*
	 * Until a leader has created the anonymous token, Consul also responds with "ACL not found" to a request
	 * without a token.
	 */
	if (acl_denial_is_unknown_token(diagnosis) && diagnosis->state->token.source == TOKEN_NONE)
		return xstrdup(
		    "no token was specified, and Consul denied access: either the servers have had no leader since "
		    "they started, or they do not recognize the token that is set in the container");
	if (acl_denial_is_unknown_token(diagnosis))
		return xasprintf("Consul does not recognize %s: it was deleted, or belongs to another cluster", token);
	if (diagnosis->state->token.source == TOKEN_GIVEN)
		return xasprintf("%s is missing %s", token, rules);
	missing = missing_token(diagnosis);
	return xasprintf(
	    "no token was specified%s; pass a token with --token-file FILE or CONSUL_HTTP_TOKEN; the token needs %s%s",
	    missing, rules,
	    !*missing && diagnosis_has_only_status(diagnosis)
	        ? "; if all management tokens are lost, you can reset the ACL bootstrap on the leader to get a new one"
	        : "");
}

enum cure_id acl_denial_cure(const struct diagnosis *diagnosis)
{
	const enum token_source source = diagnosis->state->token.source;

	if (acl_denial_is_half_enabled(diagnosis) || acl_denial_lacks_leader(diagnosis) ||
	    acl_denial_is_local(diagnosis) || lacks_primary(diagnosis))
		return CURE_ACL_TOKEN_UNVERIFIED;
	return source == TOKEN_FOUND || acl_denial_is_unknown_token(diagnosis) ? CURE_ACL_TOKEN_UNKNOWN
	                                                                       : CURE_ACL_TOKEN_NEEDED;
}

/* Returns when the oldest storage that holds the servers' data was created, or 0 if that is unknown. */
static int64_t storage_created_at(const struct cluster_state *state)
{
	int64_t oldest_at = 0;

	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		const struct kube_claim *claim = data_volume_claim(state, server);
		const enum data_volume_kind kind = data_volume_of(state, server).kind;
		const int64_t created_at = claim ? claim->created_at : server->pod.created_at;

		if (!claim && kind != DATA_VOLUME_POD && kind != DATA_VOLUME_CONTAINER)
			return 0;
		if (oldest_at == 0 || created_at < oldest_at)
			oldest_at = created_at;
	}
	return oldest_at;
}

const char *acl_denial_compare_ages(const struct diagnosis *diagnosis, const char *event, int64_t at,
                                    struct finding *finding)
{
	const struct cluster_state *state = diagnosis->state;
	const struct {
		int64_t at;
		int64_t margin_s; /* An installation creates its Secrets and clients shortly before its volumes. */
		const char *change, *reason;
	} changes[] = {
		{ state->diagnostics.restored_at, 0, "a snapshot was restored",
		  "the restored snapshot does not contain the token" },
		{ storage_created_at(state), STARTING_S, "the servers' oldest storage was created",
		  "the token belongs to an earlier installation, or to data that was lost" },
	};

	for (size_t i = 0; at > 0 && i < ARRAY_SIZE(changes); i++) {
		_cleanup_free_ char *age = diagnosis_age(diagnosis, at),
		                    *change_age = diagnosis_age(diagnosis, changes[i].at);

		if (changes[i].at <= at + changes[i].margin_s)
			continue;
		finding_add_evidence(finding, EVIDENCE_CHANGE, "%s %s ago, and %s later, %s ago", event, age,
		                     changes[i].change, change_age);
		return changes[i].reason;
	}
	return NULL;
}
