#include "run.h"

#include "cmd/common/connect.h"
#include "cmd/common/confirm.h"
#include "cmd/common/live_progress.h"
#include "consul/model/inventory/client_secrets.h"
#include "consul/model/labels.h"
#include "kube/rest/resource.h"
#include "util/clock.h"
#include "util/json.h"

#define CHART_SUFFIX "-server"
#define TIMEOUT_MS   ((int64_t)60 * 1000)

static void prepare(struct client_run *run, const struct server *leader)
{
	run->caller = (struct acl_caller){
		.client = run->cluster->client,
		.server = leader,
		.access = &run->cluster->access,
		.deadline_ms = cmd_deadline_ms(run->context, TIMEOUT_MS),
	};
	run->progress = plain_progress(run->context, run->cluster);
	run->user = connect_user(run->context);
	run->secret = (struct client_secret){
		.user = run->user,
		.caller = &run->caller,
		.state = &run->state,
		.progress = &run->progress,
		.namespace_name =
		    run->options->namespace_name ? run->options->namespace_name : run->state.namespace_name,
		.has_token = leader && leader->view.self.acls_enabled,
		.dry_run = run->options->dry_run != CHANGE_DRY_RUN_NONE,
	};
}

/* `err` says that no servers were found. The error stays if a server pod still runs without its StatefulSet. */
static int open_without_servers(struct client_run *run, struct err *err)
{
	const struct consul_cluster *cluster = run->cluster;
	_cleanup_free_ char *pod = xasprintf("%s-0", cluster_name(cluster));
	_cleanup_free_ char *path = kube_object_path(KUBE_PODS, cluster->namespace_name, pod);
	_cleanup_err_ struct err failure = ERR_INIT;
	_cleanup_json_ cJSON *json = NULL;

	replace_string(&run->state.namespace_name, xstrdup(cluster->namespace_name));
	replace_string(&run->state.set.name, xstrdup(cluster_name(cluster)));
	run->state.connection = cluster_target(cluster).connection;
	run->state.taken_at = clock_wall_s();
	prepare(run, NULL);
	if (kube_client_get(cluster->client, path, run->caller.deadline_ms, &json, &failure) == 0 ||
	    failure.kind != ERR_NOT_FOUND)
		return -1;
	err_move(&run->no_servers, err);
	if (cluster_check_format(cluster, err) < 0)
		return -1;
	cmd_notify(run->context, "Found no servers named %s in namespace %s, so tokens are not checked.",
	           run->state.set.name, cluster->namespace_name);
	return 0;
}

/* The namespace becomes a part of the client's key. */
int client_check_namespace(const char *name, struct err *err)
{
	_cleanup_free_ char *key = client_key(CLIENT_KIND_UI, NULL, name);

	if (client_key_is_valid(key))
		return 0;
	return err_set(err, ERR_USAGE,
	               "--to-namespace must be the name of a namespace: lower-case letters, digits and -");
}

int client_open(struct client_run *run, struct err *err)
{
	const struct cmd_context *context = run->context;
	const struct server *leader = NULL;

	if (!run->options)
		run->options = context->options;
	run->state = (struct cluster_state)CLUSTER_STATE_INIT;
	if (run->options->namespace_name && client_check_namespace(run->options->namespace_name, err) < 0)
		return -1;
	if (connect_open(context, &run->cluster, err) < 0)
		return -1;
	if (connect_server(context, SERVER_ANY, &run->state, &leader, err) < 0)
		return run->may_lack_servers && err->kind == ERR_NOT_FOUND ? open_without_servers(run, err) : -1;
	run->self = &leader->view.self;
	if (run->self->role != RAFT_LEADER) {
		err_set(err, ERR_UNAVAILABLE, "none of the responding servers is the leader");
		return printed_hint_command(err, cluster_target(run->cluster), "to see why", "health");
	}
	if (run->self->acls_enabled < 0 || !run->self->datacenter || !run->self->network.dns_domain) {
		err_set(err, ERR_REFUSED, "could not read the settings of %s", leader->name);
		return err_hint(err, "this command needs pods/portforward, and does not work with --via exec");
	}
	prepare(run, leader);
	run->endpoint = client_endpoint_of(&run->state, leader);
	run->values = json_object("namespace", json_string(run->state.namespace_name), "secret_namespace",
	                          json_string(run->secret.namespace_name), NULL);
	json_set(run->values, "token", run->self->acls_enabled ? json_bool(true) : NULL);
	json_set(run->values, "scheme", json_string(run->endpoint.uses_tls ? "https" : "http"));
	return 0;
}

void client_release(struct client_run *run)
{
	cluster_state_release(&run->state);
	client_endpoint_release(&run->endpoint);
	err_release(&run->no_servers);
	grants_release(&run->grants);
	free_secret(run->token);
	free(run->user);
	free(run->secret_name);
	cJSON_Delete(run->values);
}

int client_give(struct client_run *run, const struct grants *given, const cJSON *texts, bool *ret_changed,
                struct err *err)
{
	const struct approval_user user = confirm_user(run->context, run->options->yes);
	struct client_grant grant = { .given = given, .texts = texts, .user = &user };
	const int status = client_access_give(&run->secret, &grant, err);

	run->grants = grant.grants;
	run->token = grant.token;
	if (ret_changed)
		*ret_changed = grant.has_changed;
	return status;
}

int client_read_ca(struct client_run *run, struct err *err)
{
	if (client_endpoint_read_ca(&run->endpoint, &run->caller, &run->state, err) < 0)
		return -1;
	json_set(run->values, "tls", run->endpoint.uses_tls ? json_bool(true) : NULL);
	json_set(run->values, "server_name", json_string(run->endpoint.server_name));
	return 0;
}

void client_tell_rights(const struct client_run *run, const char *rights)
{
	if (!run->self->acls_enabled)
		cmd_notify(run->context,
		           "ACLs are disabled, so there is no token, and every client can read and write all data.");
	else if (run->self->acls_allow == 1)
		cmd_notify(run->context,
		           "The default ACL policy is \"allow\". The following applies only after you change it to "
		           "\"deny\": %s",
		           rights);
	else
		cmd_notify(run->context, "%s", rights);
}

int client_check_rights(const struct client_run *run, const char *sentence, struct acl_right *rights, size_t count,
                        struct err *err)
{
	const struct acl_caller *caller = &run->caller;
	_cleanup_err_ struct err failure = ERR_INIT;
	bool has_all = true;

	if (!run->self->acls_enabled) {
		client_tell_rights(run, sentence);
		return 0;
	}
	if (!run->token || acl_rights_ask(caller->client, caller->server, NULL, run->token, rights, count,
	                                  caller->deadline_ms, &failure) < 0) {
		if (failure.kind == ERR_INTERRUPTED)
			return err_move(err, &failure);
		client_tell_rights(run, sentence);
		cmd_notify(run->context, "These permissions were not checked: %s",
		           run->token ? failure.message : "this is a dry run.");
		return 0;
	}
	ARRAY_FOR_EACH (right, rights, count) {
		has_all &= right->is_granted;
		if (!right->is_granted)
			cmd_notify(run->context,
			           "Warning: the token is denied the permission %s:%s for %s. The token may have been "
			           "edited, or one of its policies denies the permission.",
			           right->resource, right->access, *right->name ? right->name : "all names");
	}
	if (has_all)
		client_tell_rights(run, sentence);
	return 0;
}

char *client_chart_name(const struct client_run *run, const char *suffix)
{
	const char *set = run->state.set.name;

	return xasprintf("%.*s%s", (int)(strlen(set) - (str_ends_with(set, CHART_SUFFIX) ? strlen(CHART_SUFFIX) : 0)),
	                 set, suffix);
}
