#include "tasks/rotate/token_ops_kube.h"

#include "tasks/clients/record.h"
#include "consul/model/labels.h"
#include "consul/observe/observe.h"
#include "consul/run/state_annotations.h"
#include "consul/security/acl_lists.h"
#include "consul/security/acl_edits.h"
#include "consul/security/acl_lookup.h"
#include "consul/security/client_agents.h"
#include "consul/security/token_batch.h"
#include "kube/objects/secret.h"
#include "kube/rest/batch.h"
#include "util/random.h"

void token_rotation_kube_release(struct token_rotation_kube *kube)
{
	cJSON_Delete(TAKE(kube->record));
}

/* The server forwards the requests if it has lost its leadership meanwhile. */
static struct acl_caller caller_of(const struct token_rotation_kube *kube)
{
	struct consul_cluster *cluster = kube->cluster;

	return (struct acl_caller){ cluster->client, cluster_state_claimed_leader(kube->state), &cluster->access,
		                    kube->deadline_ms, kube->progress.lease };
}

static int64_t request_deadline(const struct token_rotation_kube *kube)
{
	return kube_deadline(kube->cluster->client, REQUEST_REQUIRED, kube->deadline_ms);
}

/* --------------------------------------------------------------------------------------------- Kubernetes */

static int observe_cluster(void *context, bool wants_clients, struct cluster_state *ret_state, struct err *err)
{
	struct token_rotation_kube *kube = context;

	kube->state = ret_state;
	return cluster_observe(kube->cluster, wants_clients ? OBSERVE_HOLDERS : 0, CLUSTER_OBSERVE_MS, ret_state, err);
}

static int new_secret(void *context, char **ret_uuid, struct err *err)
{
	(void)context;
	return random_uuid(ret_uuid, err);
}

static int annotate(void *context, const char *mark, struct err *err)
{
	const struct token_rotation_kube *kube = context;
	const char *name = kube->state->set.name;
	_cleanup_free_ char *path = kube_object_path(KUBE_STATEFULSETS, kube->state->namespace_name, name);

	if (state_annotation_set(kube->cluster->client, path, MANIFEST_ANNOTATION_ROTATES_TOKENS, mark,
	                         request_deadline(kube), err) < 0)
		return err_wrap(err, "statefulset.apps/%s", name);
	return 0;
}

static int read_record(void *context, cJSON **ret_data, cJSON **ret_tokens, struct err *err)
{
	struct token_rotation_kube *kube = context;
	const struct acl_caller caller = caller_of(kube);
	const struct client_secret cluster = { .caller = &caller, .state = kube->state };

	if (!caller.server)
		return err_set(err, ERR_UNAVAILABLE, "the servers have no leader");
	cJSON_Delete(TAKE(kube->record));
	if (client_record_read(&(struct client_record){ &cluster, CLIENTS_SUFFIX, false }, &kube->record, err) < 0)
		return err_wrap(err, "configmap/%s" CLIENTS_SUFFIX, kube->state->set.name);
	*ret_data = json_copy_at(kube->record, "data");
	return token_batch_list(&caller, ret_tokens, err);
}

static int save_record(void *context, const cJSON *data, struct err *err)
{
	const struct token_rotation_kube *kube = context;
	const struct acl_caller caller = caller_of(kube);
	const struct client_secret cluster = { .caller = &caller, .state = kube->state };

	if (client_record_replace(&(struct client_record){ &cluster, CLIENTS_SUFFIX, false }, kube->record, data, err) <
	    0)
		return err_wrap(err, "configmap/%s" CLIENTS_SUFFIX, kube->state->set.name);
	return 0;
}

static int take_secret(struct kube_call *call, const char *namespace_name, cJSON **ret_secret, struct err *err)
{
	if (call->err.kind == ERR_NOT_FOUND)
		return 0;
	if (!err_is_set(&call->err)) {
		*ret_secret = TAKE(call->json);
		return 0;
	}
	(void)err_move(err, &call->err);
	return err_wrap(err, "cannot read secret/%s in namespace %s", strrchr(call->path, '/') + 1, namespace_name);
}

static int read_secrets(void *context, struct holders *holders, struct err *err)
{
	const struct token_rotation_kube *kube = context;
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(kube->cluster->client, kube->deadline_ms);
	_cleanup_free_ char *copy_name =
	    xasprintf("%s%s", kube->state->set.name, own_token_kinds[OWN_MANAGEMENT].suffix);
	struct holder *recovery = holders_find_own(holders, OWN_RECOVERY);
	size_t position = 0;

	ARRAY_FOR_EACH (holder, holders->items, holders->count)
		if (holder->secret_name)
			kube_batch_get(&batch,
			               kube_object_path(KUBE_SECRETS, holder->namespace_name, holder->secret_name));
	if (recovery)
		kube_batch_get(&batch, kube_object_path(KUBE_SECRETS, recovery->namespace_name, copy_name));
	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	ARRAY_FOR_EACH (holder, holders->items, holders->count)
		if (holder->secret_name &&
		    take_secret(batch.calls[position++], holder->namespace_name, &holder->secret, err) < 0)
			return -1;
	return recovery ? take_secret(batch.calls[position], recovery->namespace_name, &recovery->copy_secret, err) : 0;
}

static int patch_secret(void *context, cJSON **secret, const cJSON *texts, struct err *err)
{
	const struct token_rotation_kube *kube = context;

	return secret_patch_texts(kube->cluster->client, MANIFEST_MANAGED_BY, secret, texts, request_deadline(kube),
	                          err);
}

/* ------------------------------------------------------------------------------------------------- Consul */

static int read_acls(void *context, struct acl_set *ret, struct err *err)
{
	const struct acl_caller caller = caller_of(context);
	_cleanup_(acl_lists_release) struct acl_lists lists = { 0 };

	if (acl_lists_read(&caller, &lists, err) < 0)
		return -1;
	acl_set_release(ret);
	*ret = lists.set;
	lists.set = (struct acl_set){ 0 };
	return 0;
}

static int write_tokens(void *context, const cJSON *tokens, struct err *err)
{
	const struct acl_caller caller = caller_of(context);

	return token_batch_write(&caller, tokens, err);
}

static int try_tokens(void *context, const struct strv *secrets, struct strv *ret_accessors, struct err *err)
{
	const struct acl_caller caller = caller_of(context);

	return acl_lookup_accessors(&caller, secrets, ret_accessors, err);
}

static int delete_tokens(void *context, const struct strv *accessors, struct err *err)
{
	const struct acl_caller caller = caller_of(context);

	return acl_edits_delete(&caller, accessors, err);
}

static void use_token(void *context, const char *secret)
{
	const struct token_rotation_kube *kube = context;

	kube->cluster->access.given = NULL;
	access_take(&kube->cluster->access, xstrdup(secret));
}

/* The servers are observed again, because a pod that has started meanwhile can have the old files. */
static int load_servers(void *context, const struct server_tokens *tokens, struct err *err)
{
	const struct token_rotation_kube *kube = context;
	const struct acl_caller caller = caller_of(kube);
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;

	if (cluster_observe(kube->cluster, 0, CLUSTER_OBSERVE_MS, &state, err) < 0)
		return -1;
	if (server_tokens_load(&caller, &state, tokens, &kube->progress, err) < 0)
		return -1;
	access_take_recovery(&kube->cluster->access, xstrdup_null(tokens->recovery));
	return 0;
}

static int load_agents(void *context, const char *token, struct err *err)
{
	const struct token_rotation_kube *kube = context;

	return client_agents_load_token(kube->cluster->client, kube->state, token, &kube->progress, err);
}

struct token_rotation_ops token_rotation_ops_kube(struct token_rotation_kube *kube)
{
	return (struct token_rotation_ops){
		.context = kube,
		.progress = kube->progress,
		.clock.context = kube->cluster->client,
		.deadline_ms = kube->deadline_ms,
		.observe = observe_cluster,
		.new_secret = new_secret,
		.annotate = annotate,
		.read_record = read_record,
		.save_record = save_record,
		.read_acls = read_acls,
		.read_secrets = read_secrets,
		.patch_secret = patch_secret,
		.write_tokens = write_tokens,
		.try_tokens = try_tokens,
		.delete_tokens = delete_tokens,
		.use_token = use_token,
		.load_servers = load_servers,
		.load_agents = load_agents,
	};
}
