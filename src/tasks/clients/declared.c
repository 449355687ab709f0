#include "declared_parts.h"

#include "consul/model/labels.h"
#include "consul/run/server_choice.h"
#include "kube/rest/resource.h"
#include "util/clock.h"

void declared_free(struct declared *declared)
{
	if (!declared)
		return;
	for (size_t i = 0; declared->run.targets && i < declared->plan.client_count; i++)
		free_secret(declared->run.targets[i].token);
	free(declared->run.targets);
	access_run_release(&declared->run);
	access_plan_release(&declared->plan);
	declaration_release(&declared->stored);
	err_release(&declared->unread);
	cluster_state_release(&declared->state);
	cluster_state_release(&declared->holders);
	client_endpoint_release(&declared->endpoint);
	cJSON_Delete(declared->texts);
	strv_release(&declared->names);
	str_index_release(&declared->unread_secrets);
	strv_release(&declared->steps);
	apply_list_release(&declared->agents.objects);
	free(declared);
}

const struct access_plan *declared_access(const struct declared *declared)
{
	return &declared->plan;
}

const struct err *declared_unread(const struct declared *declared)
{
	return &declared->unread;
}

struct apply_list *declared_agent_objects(struct declared *declared)
{
	return &declared->agents.objects;
}

/* ---------------------------------------------------------------------------------------------- reading */

int declared_read_stored(const struct consul_cluster *cluster, int64_t deadline_ms, struct declaration *ret,
                         struct err *err)
{
	_cleanup_free_ char *name = xasprintf("%s" CLIENTS_SUFFIX, cluster_name(cluster));
	_cleanup_free_ char *path = kube_object_path(KUBE_CONFIGMAPS, cluster->namespace_name, name);
	_cleanup_json_ cJSON *record = NULL;

	if (kube_client_get(cluster->client, path, deadline_ms, &record, err) < 0 && err_ignore(err, ERR_NOT_FOUND) < 0)
		return err_wrap(err, "cannot read the declared clients in configmap/%s", name);
	if (!manifest_is_ours(record) ||
	    declaration_decode(json_get(record, "data"), cluster->namespace_name, ret, err) == 0)
		return 0;
	err_wrap(err, "the key \"" TOKEN_RECORD_DECLARED "\" of configmap/%s is damaged", name);
	return err_hint(err, "run deploy with your values file to store the declaration again");
}

/* An unknown declaration revokes nothing. A file replaces a damaged one, and a Role of an earlier release needs none.
 */
static int read_stored(struct declared *declared, struct err *err)
{
	const struct declared_request *request = &declared->request;
	const bool is_in_file = request->wanted && request->wanted->exists;

	if (declared_read_stored(request->cluster, request->deadline_ms, &declared->stored, err) == 0)
		return 0;
	if (err->kind == ERR_CONFIG ? !is_in_file : is_in_file || err->kind != ERR_FORBIDDEN)
		return -1;
	progress_notify(request->progress, "Warning: not checked: which clients were declared before (%s)",
	                err->message);
	declaration_release(&declared->stored);
	err_release(err);
	return 0;
}

static int check_request(const struct declared *declared, struct err *err)
{
	const struct declaration *wanted = declared->facts.wanted;

	if (declared->request.has_blank_file && declared->stored.count > 0) {
		err_set(err, ERR_CONFIG,
		        "--values: the file is empty, so applying it would revoke all declared clients");
		return err_hint(err, "to revoke them, write {} in the file");
	}
	ARRAY_FOR_EACH (client, wanted->clients, wanted->count) {
		if (client->kind != DECLARED_TOKEN || declared->request.has_acls)
			continue;
		err_set(err, ERR_REFUSED, DECLARATION_KEY ".tokens: cannot create a token, because ACLs are disabled");
		return err_hint(err, "to enable ACLs, see: kubectl consul explain security");
	}
	return 0;
}

static int find_leader(struct declared *declared, struct err *err)
{
	struct consul_cluster *cluster = declared->request.cluster;
	const struct server *leader;

	if (cluster_observe(cluster, 0, CLUSTER_OBSERVE_MS, &declared->state, err) < 0)
		return -1;
	leader = cluster_state_claimed_leader(&declared->state);
	if (!leader)
		return server_fail_no_leader(&declared->state, err);
	if (leader->view.self.acls_enabled < 0 || !leader->view.self.datacenter ||
	    !leader->view.self.network.dns_domain) {
		err_set(err, ERR_REFUSED, "could not read the settings of %s", leader->name);
		return err_hint(err, "declared clients need pods/portforward, and do not work with --via exec");
	}
	declared->caller.server = leader;
	declared->cluster.has_token = leader->view.self.acls_enabled;
	if (declared->request.has_acls && !declared->cluster.has_token)
		return err_set(err, ERR_UNAVAILABLE, "ACLs are not enabled yet");
	return 0;
}

/* Without access to their Secret, a comparison checks the agents' newest token. */
static const cJSON *find_agents_token(struct declared *declared)
{
	const struct client_entry *agents = declared_agents_entry(declared);

	if (!agents || !declaration_find(declared->facts.wanted, DECLARED_AGENTS_KEY))
		return NULL;
	if (agents->status == CLIENT_NOT_CHECKED && declared->request.only_compares) {
		str_index_set(&declared->unread_secrets, DECLARED_AGENTS_KEY, 0);
		return agents->token;
	}
	return agents->status == CLIENT_OK && agents->held ? agents->token : NULL;
}

static int read_consul(struct declared *declared, struct err *err)
{
	_cleanup_strv_ struct strv policies = STRV_INIT;
	struct client_list *list = &declared->run.list;
	struct token_record *record = NULL;
	struct access_facts facts = declared->facts;
	struct token_ops ops;

	if (find_leader(declared, err) < 0)
		return -1;
	ops = access_run_ops(&declared->run);
	if (ops.read(ops.context, &record, err) < 0 || err_move(err, &list->unread_record) < 0)
		return -1;
	facts.record = record;
	facts.without_acls = !declared->cluster.has_token;
	access_plan_list_policies(&facts, &policies);
	if (client_list_read_policies(list, &policies, err) < 0)
		return -1;
	facts.agents_token = find_agents_token(declared);
	declared->facts = facts;
	return 0;
}

/* An earlier stage may repair the servers or their tokens, so a failure only makes the plan incomplete. */
static int observe_clients(struct declared *declared, struct err *err)
{
	const struct consul_cluster *cluster = declared->request.cluster;

	if (declared->request.has_servers && read_consul(declared, err) == 0)
		return 0;
	if (err->kind == ERR_INTERRUPTED)
		return -1;
	err_move(&declared->unread, err);
	client_list_release(&declared->run.list);
	cluster_state_release(&declared->state);
	declared->caller.server = NULL;
	declared->state = (struct cluster_state)CLUSTER_STATE_INIT;
	declared->state.namespace_name = xstrdup(cluster->namespace_name);
	declared->state.set.name = xstrdup(cluster_name(cluster));
	declared->state.connection = cluster_target(cluster).connection;
	return 0;
}

static struct declared *declared_new(const struct declared_request *request)
{
	static const struct progress silent;
	struct declared *declared = xcalloc(1, sizeof(*declared));
	struct consul_cluster *cluster = request->cluster;

	*declared = (struct declared){
		.request = *request,
		.facts = { .wanted = request->wanted ? request->wanted : &declared->stored,
		           .stored = &declared->stored,
		           .user = request->user },
		.state = CLUSTER_STATE_INIT,
		.holders = CLUSTER_STATE_INIT,
		.caller = { cluster->client, NULL, &cluster->access, request->deadline_ms, request->progress->lease },
		/* The plan has told the user of every change. */
		.cluster = { .caller = &declared->caller,
		             .state = &declared->state,
		             .progress = &silent,
		             .user = request->user },
		.run = { .list.client = &declared->cluster, .reads_secrets = true },
		.texts = cJSON_CreateArray(),
	};
	return declared;
}

int declared_plan(const struct declared_request *request, struct declared **ret, struct err *err)
{
	_cleanup_(declared_free_pointer) struct declared *declared = declared_new(request);

	if (read_stored(declared, err) < 0)
		return -1;
	if (!declared->facts.wanted->exists && !declared->stored.exists)
		return 0;
	declared->request.deadline_ms +=
	    request->per_client_ms * (int64_t)(declared->facts.wanted->count + declared->stored.count);
	declared->caller.deadline_ms = declared->request.deadline_ms;
	if (check_request(declared, err) < 0 || observe_clients(declared, err) < 0)
		return -1;
	if (access_plan_make(&declared->facts, &declared->plan, err) < 0 || declared_secrets_check(declared, err) < 0)
		return -1;
	if (declared_agents_plan(declared, err) < 0 || declared_secrets_plan(declared, err) < 0)
		return -1;
	if (declared_secrets_name_users(declared, err) < 0)
		return -1;
	access_plan_finish(&declared->facts, &declared->plan);
	*ret = TAKE(declared);
	return 0;
}

/* --------------------------------------------------------------------------------------------- changing */

static int check_recorded(struct declared *declared, struct err *err)
{
	return err_move(err, &declared->run.unsaved);
}

static int revoke_leaving(struct declared *declared, struct err *err)
{
	const struct token_ops ops = access_run_ops(&declared->run);
	const struct strv *leaving = &declared->plan.leaving;
	_cleanup_strv_ struct strv clients = STRV_INIT, revoked = STRV_INIT;

	ARRAY_FOR_EACH (key, leaving->items, leaving->count)
		if (client_key_is_valid(*key))
			strv_add(&clients, *key);
	if (clients.count > 0 && token_changes_revoke(&ops, &clients, declared->request.user, &revoked, err) < 0)
		return -1;
	if (check_recorded(declared, err) < 0 || declared_secrets_remove(declared, err) < 0)
		return -1;
	return strv_contains(leaving, DECLARED_AGENTS_KEY) ? declared_agents_remove(declared, err) : 0;
}

int declared_apply(struct declared *declared, struct strv *ret_steps, struct err *err)
{
	const struct token_ops ops = access_run_ops(&declared->run);

	if (revoke_leaving(declared, err) < 0)
		return -1;
	if (token_changes_declare(&ops, &declared->plan, err) < 0 || check_recorded(declared, err) < 0)
		return -1;
	strv_add_all(ret_steps, &declared->steps);
	if (declared_agents_apply(declared, err) < 0)
		return -1;
	return declared_agents_finish(declared, err);
}
