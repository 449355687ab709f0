#include "tasks/clients/session.h"

#include "consul/run/server_choice.h"
#include "kube/rest/resource.h"
#include "util/clock.h"
#include "util/json.h"

#define CHART_SUFFIX "-server"
#define TIMEOUT_MS   ((int64_t)60 * 1000)

static void prepare(struct client_session *session, const struct server *leader)
{
	session->caller = (struct acl_caller){
		.client = session->cluster->client,
		.server = leader,
		.access = &session->cluster->access,
		.deadline_ms = cluster_timeout_end(session->cluster, TIMEOUT_MS),
	};
	session->secret = (struct client_secret){
		.user = session->user,
		.caller = &session->caller,
		.state = &session->state,
		.progress = &session->progress,
		.namespace_name = session->namespace_name ? session->namespace_name : session->state.namespace_name,
		.has_token = leader && leader->view.self.acls_enabled,
		.dry_run = session->is_dry_run,
	};
}

/* `err` says that no servers were found. The error stays if a server pod still runs without its StatefulSet. */
static int open_without_servers(struct client_session *session, struct err *err)
{
	const struct consul_cluster *cluster = session->cluster;
	_cleanup_free_ char *pod = xasprintf("%s-0", cluster_name(cluster));
	_cleanup_free_ char *path = kube_object_path(KUBE_PODS, cluster->namespace_name, pod);
	_cleanup_err_ struct err failure = ERR_INIT;
	_cleanup_json_ cJSON *json = NULL;

	replace_string(&session->state.namespace_name, xstrdup(cluster->namespace_name));
	replace_string(&session->state.set.name, xstrdup(cluster_name(cluster)));
	session->state.connection = cluster_target(cluster).connection;
	session->state.taken_at = clock_wall_s();
	prepare(session, NULL);
	if (kube_client_get(cluster->client, path, session->caller.deadline_ms, &json, &failure) == 0 ||
	    failure.kind != ERR_NOT_FOUND)
		return -1;
	err_move(&session->no_servers, err);
	if (cluster_check_format(cluster, err) < 0)
		return -1;
	progress_notify(&session->progress, "Found no servers named %s in namespace %s, so tokens are not checked.",
	                session->state.set.name, cluster->namespace_name);
	return 0;
}

int client_session_open(struct client_session *session, struct err *err)
{
	const struct server *leader = NULL;

	session->state = (struct cluster_state)CLUSTER_STATE_INIT;
	if (server_choose(session->cluster, SERVER_ANY, &session->progress, &session->state, &leader, err) < 0)
		return session->may_lack_servers && err->kind == ERR_NOT_FOUND ? open_without_servers(session, err)
		                                                               : -1;
	session->self = &leader->view.self;
	if (session->self->role != RAFT_LEADER)
		return server_fail_no_leader(&session->state, err);
	if (session->self->acls_enabled < 0 || !session->self->datacenter || !session->self->network.dns_domain) {
		err_set(err, ERR_REFUSED, "could not read the settings of %s", leader->name);
		return err_hint(err, "this command needs pods/portforward, and does not work with --via exec");
	}
	prepare(session, leader);
	session->endpoint = client_endpoint_of(&session->state, leader);
	return 0;
}

void client_session_release(struct client_session *session)
{
	cluster_state_release(&session->state);
	client_endpoint_release(&session->endpoint);
	err_release(&session->no_servers);
	grants_release(&session->grants);
	free_secret(session->token);
	free(session->user);
	free(session->secret_name);
}

int client_session_give(struct client_session *session, const struct approval_user *user, const struct grants *given,
                        const cJSON *texts, bool *ret_changed, struct err *err)
{
	struct client_grant grant = { .given = given, .texts = texts, .user = user };
	const int status = client_access_give(&session->secret, &grant, err);

	session->grants = grant.grants;
	session->token = grant.token;
	if (ret_changed)
		*ret_changed = grant.has_changed;
	return status;
}

char *client_chart_name(const struct client_session *session, const char *suffix)
{
	const char *set = session->state.set.name;

	return xasprintf("%.*s%s", (int)(strlen(set) - (str_ends_with(set, CHART_SUFFIX) ? strlen(CHART_SUFFIX) : 0)),
	                 set, suffix);
}
