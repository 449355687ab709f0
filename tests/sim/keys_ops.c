/* See keys.h: the operations of tasks/rotate/ops.h. Each call can fail, and each write can be the run's last. */
#include "consul/model/labels.h"
#include "consul/observe/observe.h"
#include "keys.h"
#include "rules.h"
#include "view.h"

enum { FAILURE_PERMILLE = 6, RESTART_PERMILLE = 40 };

/* The chart's servers mount their files as this template says. */
static const char chart_template[] =
    "{\"spec\":{\"volumes\":[{\"name\":\"ca\",\"secret\":{\"secretName\":\"consul-ca-cert\"}},"
    "{\"name\":\"server\",\"secret\":{\"secretName\":\"consul-server-cert\"}}],"
    "\"containers\":[{\"name\":\"consul\",\"volumeMounts\":[{\"name\":\"ca\",\"mountPath\":\"/consul/tls/ca\"},"
    "{\"name\":\"server\",\"mountPath\":\"/consul/tls/server\"}],\"env\":[{\"name\":\"GOSSIP_KEY\","
    "\"valueFrom\":{\"secretKeyRef\":{\"name\":\"consul-gossip\",\"key\":\"key\"}}}]}]}}";

/* ------------------------------------------------------------------------------------------------- faults */

static bool has_fault(struct keys *keys, int permille)
{
	return keys->has_faults && random_chance(&keys->random, permille);
}

/* With the default policy "allow", the model's ACLs hide nothing. */
static bool denies_plugin(const struct model *model)
{
	return model->lacks_management_token && model->set.denies[model->set.template];
}

static int begin_call(struct keys *keys, struct err *err)
{
	const int ordinal = random_int(&keys->random, 0, keys->model->set.replicas - 1);

	if (keys->is_killed)
		return err_set(err, ERR_INTERRUPTED, "killed");
	/* A container that restarts, or a Consul with auto_reload_config, loads its files unasked. */
	if (has_fault(keys, RESTART_PERMILLE) && keys->servers[ordinal].uid) {
		keys_update_files(keys, ordinal, 500);
		keys_reload(keys, ordinal);
	}
	return has_fault(keys, FAILURE_PERMILLE) ? err_set(err, ERR_UNAVAILABLE, "internal error") : 0;
}

static int begin_write(struct keys *keys, const char *what, struct err *err)
{
	if (!keys->has_checked_lease)
		rules_violation(keys->model->rules, "lease", "%s is written without a check of the Lease", what);
	keys->has_checked_lease = false;
	if (begin_call(keys, err) < 0)
		return -1;
	trace(keys->model, "order: write %s", what);
	return 0;
}

static int end_write(struct keys *keys, struct err *err)
{
	/* A request for a pause counts as soon as the run has written anything. */
	if (keys->request->pause != TRISTATE_UNSET && keys->writes == 0 && !keys->is_paused)
		keys->owes_pause = keys->request->pause == TRISTATE_YES;
	if (++keys->writes == keys->last_write) {
		trace(keys->model, "the tool is killed after write %d", keys->writes);
		keys->is_killed = true;
		return err_set(err, ERR_INTERRUPTED, "killed");
	}
	return has_fault(keys, FAILURE_PERMILLE) ? err_set(err, ERR_TIMEOUT, "no answer in time") : 0;
}

static int check_lease(void *context, struct err *err)
{
	struct keys *keys = context;

	keys->has_checked_lease = true;
	return keys->is_killed ? err_set(err, ERR_INTERRUPTED, "killed") : 0;
}

static int64_t now_ms(void *context)
{
	return ((const struct keys *)context)->now_ms;
}

static int64_t now_s(void *context)
{
	return ((const struct keys *)context)->real_s;
}

static int sleep_for(void *context, int64_t milliseconds, struct err *err)
{
	struct keys *keys = context;

	keys->now_ms += milliseconds;
	for (int i = 0; i < keys->model->set.replicas; i++)
		keys_update_files(keys, i, 500);
	return keys->is_killed ? err_set(err, ERR_INTERRUPTED, "killed") : 0;
}

static void notify(void *context, const char *line)
{
	trace(((const struct keys *)context)->model, "tool: %s", line);
}

/* --------------------------------------------------------------------------------------------- Kubernetes */

static int observe_cluster(void *context, unsigned wants, struct cluster_state *ret_state, struct err *err)
{
	struct keys *keys = context;

	if (begin_call(keys, err) < 0)
		return -1;
	if (keys->model->set.is_deleted)
		return view_no_set(err);
	view_at_once(keys->model, ret_state);
	keys_view(keys, ret_state);
	view_tokens(keys->model, ret_state);
	ret_state->taken_at = keys_tick(keys);
	if (wants & OBSERVE_HOLDERS)
		keys_view_clients(keys, ret_state);
	return 0;
}

static int read_members(void *context, struct cluster_state *state, struct err *err)
{
	(void)state;
	return begin_call(context, err);
}

static int read_chart(void *context, const struct cluster_state *state, struct chart_secrets *ret, struct err *err)
{
	struct chart_secret *const wanted[] = { &ret->gossip_key, &ret->certificate, &ret->ca, &ret->ca_key };
	_cleanup_json_ cJSON *template = cJSON_Parse(chart_template);

	chart_secrets_locate(state, template, ret);
	for (size_t i = 0; i < ARRAY_SIZE(wanted); i++)
		chart_secrets_take(ret, wanted[i], keys_secret(context, wanted[i]->source.name));
	ret->next_ca = keys_text(context, "consul-ca-key", CHART_CA_NEXT ".crt");
	return begin_call(context, err);
}

static int read_secret(void *context, const char *name, cJSON **ret_secret, struct err *err)
{
	const cJSON *secret = keys_secret(context, name);

	if (begin_call(context, err) < 0)
		return -1;
	if (!secret)
		return err_set(err, ERR_NOT_FOUND, "secret/%s: not found", name);
	*ret_secret = cJSON_Duplicate(secret, true);
	return 0;
}

static int patch_secret(void *context, cJSON **secret, const struct secret_change *changes, size_t count,
                        struct err *err)
{
	struct keys *keys = context;
	cJSON *stored = keys_secret(keys, json_string_at(*secret, "metadata.name"));

	if (begin_write(keys, json_string_at(stored, "metadata.name"), err) < 0)
		return -1;
	ARRAY_FOR_EACH (change, changes, count)
		keys_put(keys, stored, change->key, change->text);
	cJSON_Delete(*secret);
	*secret = cJSON_Duplicate(stored, true);
	if (rotation_changes_tls(keys->request))
		keys_check_pause(keys);
	return end_write(keys, err);
}

static int annotate(void *context, enum kube_resource resource, const char *name, const char *annotation,
                    const char *value, struct err *err)
{
	struct keys *keys = context;
	int status;

	if (begin_write(keys, annotation, err) < 0)
		return -1;
	if (resource == KUBE_STATEFULSETS)
		json_set(keys->marks, annotation, json_string(value));
	if (resource == KUBE_SECRETS)
		json_set(json_member(json_member(keys_secret(keys, name), "metadata"), "annotations"), annotation,
		         json_string(value));
	if (resource == KUBE_CLAIMS)
		keys->servers[view_claim_ordinal(name)].marked_claim =
		    keys->model->servers[view_claim_ordinal(name)].claim.uid;
	if (resource == KUBE_PODS)
		keys_update_files(keys, view_ordinal(name), 600);
	status = end_write(keys, err);
	if (resource == KUBE_STATEFULSETS && str_equal(value, MANIFEST_ROTATION_PAUSED)) {
		keys->owes_pause = false;
		keys->is_paused = true;
	} else if (resource == KUBE_STATEFULSETS && keys->request->authority) {
		keys->is_paused = false;
	}
	return status;
}

/* ------------------------------------------------------------------------------------------- certificates */

static int read_certificate(void *context, const struct server *server, char **ret_pem, struct err *err)
{
	struct keys *keys = context;

	if (begin_call(keys, err) < 0)
		return -1;
	*ret_pem = xstrdup_null(keys->servers[server->ordinal].loaded.certificate);
	return 0;
}

static int read_ca_file(void *context, const struct server *server, const char *path, char **ret_pem, struct err *err)
{
	struct keys *keys = context;

	(void)path;
	if (begin_call(keys, err) < 0)
		return -1;
	*ret_pem = xstrdup(keys->servers[server->ordinal].mounted.bundle);
	return 0;
}

static int reload(void *context, const struct server *server, struct err *err)
{
	struct keys *keys = context;
	const struct key_server *truth = &keys->servers[server->ordinal];
	const bool changes = !str_equal(truth->mounted.bundle, truth->loaded.bundle) ||
	                     !str_equal(truth->mounted.certificate, truth->loaded.certificate);

	if (begin_write(keys, server->name, err) < 0)
		return -1;
	if (denies_plugin(keys->model))
		return err_set(err, ERR_FORBIDDEN, "ACL not found");
	keys_reload(keys, (int)server->ordinal);
	return changes ? end_write(keys, err) : 0;
}

static int publish_config_map(void *context, const struct cluster_state *state, const char *bundle,
                              bool *ret_is_skipped, struct err *err)
{
	struct keys *keys = context;
	cJSON *config_map = json_member(keys->api->objects, "/api/v1/namespaces/sim/configmaps/consul-ca");

	(void)state;
	*ret_is_skipped = !config_map;
	if (!config_map || str_equal(keys->published, bundle))
		return begin_call(keys, err);
	if (begin_write(keys, "configmap/consul-ca", err) < 0)
		return -1;
	json_set(json_member(config_map, "data"), MANIFEST_KEY_AUTHORITY, json_string(bundle));
	keys_notice_starts(keys, false);
	return end_write(keys, err);
}

/* This stands in for consul/security/client_copies.h, which checks the Lease itself, as the next two operations do. */
static int publish_to_clients(void *context, const struct cluster_state *state, const char *bundle, struct err *err)
{
	struct keys *keys = context;

	(void)state;
	for (enum key_client_id id = 0; id < KEY_CLIENTS; id++) {
		if (!keys->clients[id].exists || (id != KEY_CLIENT_DIRECT && id != KEY_CLIENT_OF_AGENT))
			continue;
		if (check_lease(keys, err) < 0 || begin_write(keys, "the Secret of a client", err) < 0)
			return -1;
		keys_publish_to_clients(keys, id, bundle);
		if (end_write(keys, err) < 0)
			return -1;
	}
	return 0;
}

static int record_ca(void *context, const struct cluster_state *state, const char *new_ca, int64_t changed_at,
                     struct err *err)
{
	struct keys *keys = context;
	_cleanup_free_ char *text = ca_change_text(changed_at, new_ca);
	cJSON *annotations;

	(void)state;
	if (check_lease(keys, err) < 0 || begin_write(keys, CA_CHANGE_ANNOTATION, err) < 0)
		return -1;
	annotations = json_object(CA_CHANGE_ANNOTATION, json_string(text), NULL);
	json_set(keys->objects, CA_CHANGE_ANNOTATION,
	         json_object("metadata", json_object("annotations", annotations, NULL), NULL));
	keys->now_ms += SECONDS(4);
	return end_write(keys, err);
}

static int update_agents(void *context, const struct cluster_state *state,
                         const struct client_credentials_request *request, const char *bundle, struct err *err)
{
	struct keys *keys = context;
	struct tls_files *agents = &keys->clients[KEY_CLIENT_AGENTS].loaded;
	_cleanup_(key_pair_release) struct key_pair pair = KEY_PAIR_INIT;

	(void)state;
	if (!agents->bundle)
		return 0;
	if (check_lease(keys, err) < 0 || begin_write(keys, "the agents' files", err) < 0)
		return -1;
	if (!keys_verifies(keys, agents->certificate, request->bundle)) {
		if (certificate_issue(request->authority,
		                      &(struct certificate_request){ .common_name = "agent", .days = 1 },
		                      request->now_s, &pair, err) < 0)
			return -1;
		replace_string(&agents->certificate, TAKE(pair.certificate));
	}
	replace_string(&agents->bundle, xstrdup(bundle));
	keys_check_trust(keys);
	return end_write(keys, err);
}

/* ------------------------------------------------------------------------------------------------ keyring */

static int read_keyring(void *context, const struct server *server, struct keyring *ret_ring, struct err *err)
{
	struct keys *keys = context;

	(void)server;
	if (denies_plugin(keys->model))
		return err_set(err, ERR_FORBIDDEN, "ACL not found");
	keys_read_keyring(keys, ret_ring);
	return begin_call(keys, err);
}

/* As in Serf, an agent uses only a key that it has, and never removes the key that it uses. */
static int change_keyring(void *context, const struct server *through, enum keyring_order order, const char *key,
                          struct err *err)
{
	struct keys *keys = context;
	const int index = keys_gossip_index(keys, key);
	const uint64_t bit = (uint64_t)1 << index;

	(void)through;
	if (begin_write(keys, "the keyring", err) < 0)
		return -1;
	ARRAY_FOR_EACH (server, keys->servers, ORDINALS) {
		/* The request spreads by gossip, and can miss an agent. */
		if (!server->uid || has_fault(keys, 60))
			continue;
		if (order == KEYRING_INSTALL)
			server->keyring |= bit;
		if (order == KEYRING_USE && (server->keyring & bit))
			server->used_key = index;
		if (order == KEYRING_REMOVE && server->used_key != index)
			server->keyring &= ~bit;
	}
	keys_check_gossip(keys);
	return end_write(keys, err);
}

static int expire_backlog(void *context, const struct cluster_state *state, struct err *err)
{
	(void)state;
	return begin_call(context, err);
}

/* ------------------------------------------------------------------------------------------------ the run */

static struct rotation_ops ops_of(struct keys *keys)
{
	return (struct rotation_ops){
		.context = keys,
		.progress = { .notify = notify, .context = keys, .lease = { check_lease, keys } },
		.clock = { keys, now_ms, sleep_for },
		.deadline_ms = keys->now_ms + MINUTES(15),
		.now_s = now_s,
		.observe = observe_cluster,
		.read_members = read_members,
		.read_chart = read_chart,
		.read_secret = read_secret,
		.patch_secret = patch_secret,
		.annotate = annotate,
		.read_certificate = read_certificate,
		.read_ca_file = read_ca_file,
		.reload = reload,
		.publish_config_map = publish_config_map,
		.publish_to_clients = publish_to_clients,
		.record_ca = record_ca,
		.update_agents = update_agents,
		.read_keyring = read_keyring,
		.change_keyring = change_keyring,
		.expire_backlog = expire_backlog,
	};
}

int keys_rotate(struct keys *keys, const struct rotation_request *request, struct rotation_round *round,
                struct err *err)
{
	const struct rotation_ops ops = ops_of(keys);
	int status;

	keys->request = request;
	keys->writes = 0;
	keys->is_killed = keys->has_checked_lease = false;
	status = rotation_prepare(&ops, request, round, err);
	if (status == 0) {
		keys_note_names(keys, &round->plan.warnings);
		if (round->plan.pauses)
			keys_note_names(keys, &round->plan.steps);
		status = rotation_execute(&ops, round, err);
	}
	if (status == 0)
		keys_check_result(keys, round);
	keys->request = NULL;
	return status;
}
