/* Findings 2xx report failures to query the servers. Each kind of failure has its own fix. */
#include "consul/health/evidence/acl_denial.h"
#include "consul/health/remedies/remedy.h"
#include "consul/health/remedies/render.h"
#include "consul/model/errors/exec_error.h"
#include "consul/model/errors/permission_error.h"
#include "kube/rest/status.h"

#include <inttypes.h>

#include "util/mem.h"

/*
 * This enum classifies why a server could not be queried. The same failure has different messages in Kubernetes,
 * Consul, Go, curl and OpenSSL, so failure_of maps the messages to these values.
 */
enum failure {
	FAILURE_NONE,
	FAILURE_PROXY,
	FAILURE_ACL,
	FAILURE_EXEC_DENIED,
	FAILURE_FORWARD_DENIED,
	FAILURE_CERTIFICATE, /* Consul requires a client certificate. */
	FAILURE_TLS,
	FAILURE_OTHER_AGENT,
	FAILURE_SILENT
};

static enum failure failure_of(const struct err *err)
{
	static const char *const tls_words[] = { "HTTP request to an HTTPS server",
		                                 "HTTP response to HTTPS client",
		                                 "wrong version number",
		                                 "SSL",
		                                 "x509",
		                                 "certificate",
		                                 "tls: ",
		                                 NULL };
	/*
	 * These TLS 1.3 and TLS 1.2 alerts mean that the server requires a valid client certificate. The texts come
	 * from OpenSSL and Go.
	 */
	static const char *const certificate_words[] = { "certificate required", "alert bad certificate",
		                                         "tls: bad certificate", NULL };
	const char *message = err->message ? err->message : "";

	if (!err_is_set(err))
		return FAILURE_NONE;
	if (kube_status_is_of_proxy(err))
		return FAILURE_PROXY;
	if (err->kind == ERR_FORBIDDEN && strstr(message, "pods/portforward"))
		return FAILURE_FORWARD_DENIED;
	/*
	 * One error can combine an ACL denial through the tunnel with a failure of the exec fallback. The ACL denial
	 * takes precedence.
	 */
	if (permission_error_is_acl(err))
		return FAILURE_ACL;
	if (err->kind == ERR_FORBIDDEN)
		return FAILURE_EXEC_DENIED;
	if (str_has_any_nocase(message, certificate_words))
		return FAILURE_CERTIFICATE;
	return str_has_any_nocase(message, tls_words) ? FAILURE_TLS : FAILURE_SILENT;
}

/*
 * Returns the failure of a server that is running but responded to no query. Returns FAILURE_NONE for any other server.
 */
static enum failure total_failure(const struct server_info *info)
{
	const struct err *err = agent_view_first_err(&info->server->view);

	if (info->explained || !info->running || info->answered)
		return FAILURE_NONE;
	if (info->server->view.is_other_agent)
		return FAILURE_OTHER_AGENT;
	return err ? failure_of(err) : FAILURE_SILENT;
}

static bool lacks_only_permission(const struct diagnosis *diagnosis, const struct group *group)
{
	for (size_t i = 0; i < group->count; i++)
		if (!acl_denial_explains_silence(diagnosis, group->infos[i]))
			return false;
	return true;
}

/*
 * Adds one finding for all servers that have this failure, because they share a cause. Sets *ret_err to the error of
 * the first such server. If with_error is true, the message quotes that error. Returns NULL if no server has the
 * failure.
 */
static struct finding *add_together(struct diagnosis *diagnosis, enum failure failure, enum finding_id kind,
                                    const char *what, bool with_error, const struct err **ret_err)
{
	_cleanup_group_ struct group group = GROUP_INIT;
	_cleanup_free_ char *words = NULL;
	struct finding *finding;

	*ret_err = NULL;
	FOR_EACH_SERVER (info, diagnosis) {
		if (total_failure(info) != failure)
			continue;
		*ret_err = *ret_err ? *ret_err : agent_view_first_err(&info->server->view);
		group_add(&group, info);
	}
	if (!*ret_err)
		return NULL;
	words = permission_error_message(*ret_err);
	finding = diagnosis_add(diagnosis, kind, NULL, "%s %s%s%s", what, group_names(&group), with_error ? ": " : "",
	                        with_error ? words : "");
	finding->server = group.count == 1 ? xstrdup(server_name(group.infos[0])) : NULL;
	finding->is_denial = lacks_only_permission(diagnosis, &group);
	group_mark(&group, finding, true);
	return finding;
}

static void check_connection_limit(struct diagnosis *diagnosis)
{
	_cleanup_group_ struct group group = GROUP_INIT;
	_cleanup_free_ char *number = NULL;
	struct finding *finding;
	int64_t limit = 0;

	FOR_EACH_SERVER (info, diagnosis) {
		if (!info->server->view.at_connection_limit)
			continue;
		group_add(&group, info);
		info->explained |= !info->answered;
		if (info->server->view.self.connections_max > limit)
			limit = info->server->view.self.connections_max;
	}
	if (group.count == 0)
		return;
	finding = diagnosis_add(diagnosis, FINDING_TOO_MANY_CONNECTIONS, group_single(&group),
	                        "%s refuse%s connections from the pod's loopback address", group_names(&group),
	                        group.count == 1 ? "s" : "");
	group_mark(&group, finding, false);
	number = limit > 0 ? xasprintf(" (%" PRId64 ")", limit) : xstrdup("");
	finding_guess(finding,
	              "clients that run in the pod, or that connect through a proxy in the pod, have reached the "
	              "connection limit http_max_conns_per_client%s",
	              number);
	remedy_connections(diagnosis, limit, finding);
}

/*
 * Reports a proxy that blocks exec and port-forward. The API server itself must be reachable, because the state could
 * be read.
 */
static void check_proxy(struct diagnosis *diagnosis)
{
	const struct err *err;
	struct finding *finding = add_together(diagnosis, FAILURE_PROXY, FINDING_PROXY_BLOCKS,
	                                       "exec and port-forward do not reach", false, &err);
	const struct err *of_proxy;

	if (!finding)
		return;
	of_proxy = err_with_cause(err, ERR_CAUSE_PROXY);
	if (of_proxy)
		finding_set_cause(finding, "%s", of_proxy->detail);
	else
		finding_guess(finding, "a proxy or load balancer in front of the API server closes the connection "
		                       "instead of upgrading it to a WebSocket");
	/* This command shows the API server and the proxy that kubectl and the plugin use. */
	finding_set_lookup(finding, "kubectl config view --minify {context}");
}

/*
 * Returns the user that Kubernetes denied, as the error spells it, for example: user "jane". The caller frees the
 * string.
 */
static char *refused_user(const struct err *err)
{
	_cleanup_free_ char *name = permission_error_user(err);

	return name ? xasprintf("user \"%s\"", name) : xstrdup("your Kubernetes user");
}

static void check_exec_denied(struct diagnosis *diagnosis)
{
	_cleanup_free_ char *user = NULL, *right = NULL;
	const struct err *err;
	struct finding *finding = add_together(diagnosis, FAILURE_EXEC_DENIED, FINDING_EXEC_DENIED,
	                                       "permission denied for exec into", false, &err);

	if (!finding)
		return;
	user = refused_user(err);
	right = permission_error_right(err, "pods/exec");
	finding_set_cause(finding, "%s is missing the permission %s in namespace %s", user, right,
	                  diagnosis->state->namespace_name);
	remedy_grant_stream(diagnosis, err, "exec", finding);
}

/*
 * Reports that permission for port forwarding was denied. If exec was tried as a fallback and also failed, the
 * finding's cause includes the missing exec permission or the exec error.
 */
static void check_portforward_denied(struct diagnosis *diagnosis)
{
	_cleanup_free_ char *user = NULL, *forward = NULL, *exec = NULL;
	const struct err *err;
	struct finding *finding = add_together(diagnosis, FAILURE_FORWARD_DENIED, FINDING_PORTFORWARD_DENIED,
	                                       "permission denied for port forwarding to", false, &err);

	if (!finding)
		return;
	user = refused_user(err);
	forward = permission_error_right(err, "pods/portforward");
	exec = permission_error_right(err, "pods/exec");
	if (strstr(err->message, "pods/exec"))
		finding_set_cause(finding, "%s is missing the permissions %s and %s in namespace %s", user, forward,
		                  exec, diagnosis->state->namespace_name);
	else
		finding_set_cause(finding, "%s is missing the permission %s in namespace %s%s%s", user, forward,
		                  diagnosis->state->namespace_name, err->parts ? "; exec also failed: " : "",
		                  err->parts ? err->parts[PART_EXEC].message : "");
	remedy_grant_stream(diagnosis, err, "portforward", finding);
}

/* Returns the access method (tunnel or exec) of the first server whose ACLs denied a query, or VIA_NONE. */
static enum agent_via refused_via(const struct diagnosis *diagnosis)
{
	FOR_EACH_SERVER (info, diagnosis) {
		if (permission_error_first(&info->server->view))
			return info->server->view.via;
	}
	return VIA_NONE;
}

static void check_acl_denied(struct diagnosis *diagnosis)
{
	enum agent_via via = refused_via(diagnosis);
	_cleanup_free_ char *cause = NULL;
	const struct err *err;
	struct finding *finding =
	    add_together(diagnosis, FAILURE_ACL, FINDING_ACL_DENIED, "Consul's ACLs deny access to", true, &err);

	if (!finding)
		return;
	cause = acl_denial_cause(diagnosis);
	finding_explain(finding, acl_denial_cure(diagnosis), "%s", cause);
	if (diagnosis->state->token.source == TOKEN_FOUND && acl_denial_is_unknown_token(diagnosis) &&
	    !acl_denial_lacks_leader(diagnosis) && !acl_denial_is_local(diagnosis) &&
	    acl_denial_compare_ages(diagnosis, "the token's Secret was written", diagnosis->state->token.written_at,
	                            finding))
		finding_explain(finding, CURE_ACL_TOKEN_UNKNOWN,
		                "Consul does not recognize the token in the servers' Secret, which is older "
		                "than the servers' storage or the last restore");
	remedy_acl(diagnosis, via, finding);
}

/*
 * Reports servers that require a client certificate. The advice is to use exec, because the consul command then
 * presents the server's own certificate (see agent_cli_environment).
 */
static void check_client_certificate(struct diagnosis *diagnosis)
{
	const struct err *err;
	struct finding *finding = add_together(diagnosis, FAILURE_CERTIFICATE, FINDING_CLIENT_CERTIFICATE,
	                                       "a client certificate is required by", false, &err);

	if (!finding)
		return;
	finding_set_cause(finding,
	                  "verify_incoming is enabled, so clients need a certificate signed by the servers' CA");
	if (cluster_state_server_by_name(diagnosis->state, finding->servers.items[0])->view.via == VIA_EXEC)
		remedy_describe_set(diagnosis, finding);
	else
		remedy_health("--via exec", finding);
}

static void check_other_agent(struct diagnosis *diagnosis)
{
	const struct err *err;
	struct finding *finding = add_together(diagnosis, FAILURE_OTHER_AGENT, FINDING_OTHER_AGENT,
	                                       "a client agent responds instead of", false, &err);

	if (!finding)
		return;
	finding_set_cause(
	    finding,
	    "the pod also runs a client agent, and the plugin cannot determine which port belongs to the server");
	remedy_describe_set(diagnosis, finding);
}

static void check_tls_mismatch(struct diagnosis *diagnosis)
{
	const struct err *err;
	struct finding *finding =
	    add_together(diagnosis, FAILURE_TLS, FINDING_TLS_MISMATCH, "cannot open an HTTP connection to", true, &err);

	if (!finding)
		return;
	finding_guess(finding, "the agent's port uses HTTPS but the plugin tried HTTP, or the reverse; or the agent's "
	                       "certificate is not trusted");
	remedy_health("--via exec", finding);
}

/*
 * Returns whether the process has just exited. In that case Kubernetes finds no container, although the pod's status,
 * which is older, shows it as running.
 */
static bool has_just_ended(const struct err *err)
{
	return err && strcasestr(err->message, "container not found");
}

/*
 * Returns whether the server's node may be unreachable. In that case logs and exec do not work either, because they
 * need the kubelet.
 */
static bool is_out_of_reach(const struct server_info *info, const struct err *err)
{
	return err && info->server->pod.node &&
	       (err->kind == ERR_TIMEOUT || strstr(err->message, "error dialing backend"));
}

/* Returns whether the connection was refused, as reported either by the tunnel or by a program in the container. */
static bool is_refused(const struct err *err)
{
	return err_with_cause(err, ERR_CAUSE_PORT_CLOSED) || strcasestr(err->message, "connection refused");
}

/*
 * Returns a short text that says why the server does not respond, as a new string. A known cause replaces the full
 * error message, which can report the same problem twice if both the tunnel and exec failed.
 */
static char *silence_of(const struct err *err)
{
	const struct err *closed = err ? err_with_cause(err, ERR_CAUSE_PORT_CLOSED) : NULL;

	if (!err)
		return xstrdup("does not respond");
	if (has_just_ended(err))
		return xstrdup("does not respond: its container has just exited");
	if (closed)
		return xasprintf("does not respond: nothing listens on port %s (connection refused)", closed->detail);
	if (is_refused(err))
		return xstrdup("does not respond: nothing listens on its port (connection refused)");
	return xasprintf("does not respond: %s", err->message);
}

/* Returns the probable reason why a server does not respond, or NULL if there is nothing to add to the error. */
static void guess_silence(const struct err *err, struct finding *finding)
{
	if (!err)
		finding_suspect(finding, CURE_RESULT_INCOMPLETE, "the server was not queried");
	else if (err->kind == ERR_TIMEOUT || strstr(err->message, "error dialing backend"))
		finding_suspect(finding, CURE_AGENT_HUNG,
		                "the process is hung, its disk is stuck, or its node is unreachable");
	else if (has_just_ended(err))
		finding_suspect(finding, CURE_CONTAINER_EXITS,
		                "its process has just exited; Kubernetes will restart it");
	else if (is_refused(err))
		finding_suspect(finding, CURE_AGENT_NOT_LISTENING,
		                "the agent is still starting, or listens on another port or address than expected");
	else if (exec_error_is_no_shell(err) || err_with_cause(err, ERR_CAUSE_NO_CLI))
		finding_suspect(finding, CURE_CANNOT_EXEC,
		                "the consul command or the shell is missing from the image, or is installed in an "
		                "unusual location");
	else if (err->cause == ERR_CAUSE_UNKNOWN_CONTAINER)
		finding_suspect(finding, CURE_CANNOT_EXEC, "the plugin cannot determine which container runs Consul");
}

/*
 * Replaces the finding's probable cause, "the agent is still starting", if the container has run for at least
 * STARTING_S. By then, an agent that starts normally would be listening.
 */
static void explain_long_start(const struct diagnosis *diagnosis, const struct kube_container *container,
                               struct finding *finding)
{
	_cleanup_free_ char *age = diagnosis_age(diagnosis, container->started_at);

	if (container->started_at > 0 && diagnosis->state->taken_at - container->started_at >= STARTING_S)
		finding_suspect(finding, CURE_AGENT_NOT_LISTENING,
		                "its container has been running for %s: Consul or a startup script is waiting for "
		                "something, or Consul listens on an unexpected port or address",
		                age);
}

static bool check_agent_silent(struct diagnosis *diagnosis, struct server_info *info)
{
	const struct err *err = agent_view_first_err(&info->server->view);
	_cleanup_free_ char *silence = silence_of(err);
	struct finding *finding;

	if (total_failure(info) != FAILURE_SILENT)
		return false;
	finding = diagnosis_add(diagnosis, FINDING_AGENT_SILENT, info, "%s %s%s", server_name(info),
	                        has_just_ended(err) ? "" : "is running but ", silence);
	guess_silence(err, finding);
	if (err && is_refused(err) && !has_just_ended(err) && info->server->container)
		explain_long_start(diagnosis, info->server->container, finding);
	if (has_just_ended(err) && !(info->server->container && info->server->container->restarts > 1))
		remedy_health("--wait", finding);
	else if (is_out_of_reach(info, err))
		remedy_describe_node(info, finding);
	else
		remedy_logs(info, false, finding);
	return true;
}

/* ---------------------------------------------------------------------------- answers that are incomplete */

/*
 * Returns whether ACLs limit what the server reports.
 *
 * A server briefly rejects even a valid token while it has no leader, or just after it has found one. If a server
 * rejects the token for its Raft peers, the plugin takes the peers from the server's own state instead. Such a
 * rejection might be temporary, so it counts only if the leader rejected the token in the same way.
 */
static bool is_limited(const struct diagnosis *diagnosis, const struct agent_view *view)
{
	const struct server *leader = diagnosis->assessment->leader;

	if (permission_error_was_bypassed(view))
		return leader && permission_error_was_bypassed(&leader->view);
	return permission_error_first(view) != NULL;
}

/* The Raft peers count as known if they were taken from the server's own state. */
static bool lacks_answers(const struct group *group)
{
	for (size_t i = 0; i < group->count; i++) {
		const struct agent_view *view = &group->infos[i]->server->view;

		if (!view->self_known || !view->members_known || !view->peers_known)
			return true;
	}
	return false;
}

static void check_acl_limited(struct diagnosis *diagnosis)
{
	_cleanup_group_ struct group group = GROUP_INIT;
	_cleanup_free_ char *cause = NULL;
	struct finding *finding;

	FOR_EACH_SERVER (info, diagnosis)
		if (info->answered && is_limited(diagnosis, &info->server->view))
			group_add(&group, info);
	if (group.count == 0)
		return;
	finding = diagnosis_add(diagnosis, FINDING_ACL_LIMITED, NULL, "Consul's ACLs deny some queries to %s: %s",
	                        group_names(&group), permission_error_first(&group.infos[0]->server->view)->message);
	finding->is_denial = lacks_answers(&group);
	group_mark(&group, finding, false);
	cause = acl_denial_cause(diagnosis);
	finding_explain(finding, acl_denial_cure(diagnosis), "%s", cause);
	if (!remedy_create_tokens(diagnosis, finding))
		remedy_acl(diagnosis, refused_via(diagnosis), finding);
}

/*
 * Reports the data that a responding server failed to return, unless ACLs denied the query. A failed query for the Raft
 * peers is also skipped if there is no leader, because it is then expected to fail, or if no server returned its peers,
 * which the finding raft-unknown reports.
 */
static bool check_incomplete(struct diagnosis *diagnosis, struct server_info *info)
{
	const struct agent_view *view = &info->server->view;
	const struct {
		const char *name;
		bool known;
		const struct err *err;
	} planes[] = {
		{ "its own state", view->self_known, &view->self_err },
		{ "its members", view->members_known, &view->members_err },
		{ "its Raft peers", view->peers_known, &view->peers_err },
	};

	for (size_t i = 0; info->answered && i < ARRAY_SIZE(planes); i++) {
		const struct err *err = planes[i].err;
		struct finding *finding;

		if (planes[i].known || !err_is_set(err) || failure_of(err) == FAILURE_ACL ||
		    (err == &view->peers_err && (!diagnosis->peers_of || !diagnosis->leader_address)))
			continue;
		finding = diagnosis_add(diagnosis, FINDING_ANSWER_INCOMPLETE, info, "%s did not report %s: %s",
		                        server_name(info), planes[i].name, err->message);
		remedy_health(view->via == VIA_EXEC ? "--via tunnel" : "--via exec", finding);
	}
	return false;
}

static void check_raft_from_self(struct diagnosis *diagnosis)
{
	_cleanup_group_ struct group group = GROUP_INIT;
	const struct err *err = NULL;
	struct finding *finding;

	FOR_EACH_SERVER (info, diagnosis) {
		const struct agent_view *view = &info->server->view;

		if (!view->peers_known || view->peers_source != PEERS_SELF ||
		    failure_of(&view->peers_err) == FAILURE_ACL)
			continue;
		if (!err && err_is_set(&view->peers_err))
			err = &view->peers_err;
		group_add(&group, info);
	}
	if (group.count == 0 || !diagnosis->leader_address)
		return;
	finding = diagnosis_add(diagnosis, FINDING_RAFT_FROM_SELF, NULL,
	                        "the Raft peers of %s could not be queried directly, and were read from each server's "
	                        "local Raft configuration instead%s%s",
	                        group_names(&group), err ? ": " : "", err ? err->message : "");
	finding_guess(finding,
	              "these servers have no leader, or this Consul version has no command that lists the peers");
}

const struct diagnosis_check agent_api_checks[] = {
	{ .cluster = check_connection_limit },
	{ .cluster = check_proxy },
	{ .cluster = check_exec_denied },
	{ .cluster = check_portforward_denied },
	{ .cluster = check_acl_denied },
	{ .cluster = check_client_certificate },
	{ .cluster = check_other_agent },
	{ .cluster = check_tls_mismatch },
	{ .server = check_agent_silent },
	{ .cluster = check_acl_limited },
	{ .server = check_incomplete },
	{ .cluster = check_raft_from_self },
	{ 0 },
};
