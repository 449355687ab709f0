/* See tokens.h: Kubernetes and Consul, as a rotation sees them. */
#include "tokens.h"
#include "view.h"

enum { FAULT_PERMILLE = 15 };

static int begin_call(struct tokens *tokens, struct err *err)
{
	if (tokens->is_killed)
		return err_set(err, ERR_INTERRUPTED, "killed");
	if (tokens->has_faults && random_chance(&tokens->random, FAULT_PERMILLE))
		return err_set(err, ERR_UNAVAILABLE, "the request has failed");
	return 0;
}

/* The chart's management token is not simulated. */
static int begin_acl_call(struct tokens *tokens, struct err *err)
{
	if (!tokens->year->keys.is_chart && !tokens_is_management(tokens_find(tokens, tokens->caller)))
		rules_violation(tokens->year->model->rules, "management", "the run uses a token that it has revoked");
	return begin_call(tokens, err);
}

/* A write can take effect although its response is lost. */
static int end_write(struct tokens *tokens, struct err *err)
{
	if (!tokens->has_checked_lease)
		rules_violation(tokens->year->model->rules, "lease",
		                "a rotation of the tokens writes without the Lease");
	tokens_check(tokens);
	tokens->is_killed = ++tokens->writes == tokens->last_write;
	return begin_call(tokens, err);
}

static int check_lease(void *context, struct err *err)
{
	(void)err;
	((struct tokens *)context)->has_checked_lease = true;
	return 0;
}

/* --------------------------------------------------------------------------------------------- Kubernetes */

static int observe_cluster(void *context, bool wants_clients, struct cluster_state *ret_state, struct err *err)
{
	struct tokens *tokens = context;
	struct year *year = tokens->year;

	(void)wants_clients;
	if (year->model->set.is_deleted)
		return view_no_set(err);
	view_at_once(year->model, ret_state);
	keys_view(&year->keys, ret_state);
	view_tokens(year->model, ret_state);
	strv_add_once(&ret_state->set.secrets, "consul-acl");
	ret_state->taken_at = tokens_now_s(tokens);
	ARRAY_FOR_EACH (server, ret_state->servers, ret_state->server_count) {
		server->view.self.acls_enabled = 1;
		server->view.self.datacenters = 1;
	}
	return 0;
}

static int new_secret(void *context, char **ret_uuid, struct err *err)
{
	(void)err;
	*ret_uuid = tokens_new_uuid(context);
	return 0;
}

static int annotate(void *context, const char *mark, struct err *err)
{
	struct tokens *tokens = context;

	if (begin_call(tokens, err) < 0)
		return -1;
	replace_string(&tokens->year->keys.token_mark, xstrdup_null(mark));
	return end_write(tokens, err);
}

static int read_record(void *context, cJSON **ret_data, cJSON **ret_tokens, struct err *err)
{
	struct tokens *tokens = context;

	tokens->has_checked_lease = false;
	if (begin_acl_call(tokens, err) < 0)
		return -1;
	*ret_data = cJSON_Duplicate(tokens->record, true);
	*ret_tokens = cJSON_Duplicate(tokens->consul, true);
	return 0;
}

static int save_record(void *context, const cJSON *data, struct err *err)
{
	struct tokens *tokens = context;

	if (begin_call(tokens, err) < 0)
		return -1;
	if (tokens->has_faults && random_chance(&tokens->random, 100))
		return err_set(err, ERR_CONFLICT, "the object has been modified");
	cJSON_Delete(tokens->record);
	tokens->record = cJSON_Duplicate(data, true);
	return end_write(tokens, err);
}

static int read_secrets(void *context, struct holders *holders, struct err *err)
{
	struct tokens *tokens = context;

	ARRAY_FOR_EACH (holder, holders->items, holders->count) {
		if (holder->secret_name)
			holder->secret = cJSON_Duplicate(json_get(tokens->secrets, holder->secret_name), true);
		if (holder->own == OWN_RECOVERY)
			holder->copy_secret = cJSON_Duplicate(json_get(tokens->secrets, "consul-acl-bootstrap"), true);
	}
	return begin_call(tokens, err);
}

static int patch_secret(void *context, cJSON **secret, const cJSON *texts, struct err *err)
{
	struct tokens *tokens = context;
	cJSON *stored = json_member(tokens->secrets, json_string_at(*secret, "metadata.name"));

	if (begin_call(tokens, err) < 0)
		return -1;
	if (json_int_at(stored, "metadata.generation", 0) != json_int_at(*secret, "metadata.generation", 0))
		return err_set(err, ERR_CONFLICT, "the object has been modified");
	tokens_patch(stored, texts);
	cJSON_Delete(*secret);
	*secret = cJSON_Duplicate(stored, true);
	return end_write(tokens, err);
}

/* ------------------------------------------------------------------------------------------------- Consul */

static int read_acls(void *context, struct acl_set *ret, struct err *err)
{
	struct tokens *tokens = context;

	tokens_encode(tokens->consul, ret);
	return begin_acl_call(tokens, err);
}

static int write_tokens(void *context, const cJSON *requests, struct err *err)
{
	struct tokens *tokens = context;

	JSON_FOR_EACH (request, requests) {
		if (begin_acl_call(tokens, err) < 0)
			return -1;
		tokens_check_creation(tokens, request);
		tokens_write(tokens, cJSON_Duplicate(request, true));
		if (end_write(tokens, err) < 0)
			return -1;
	}
	return 0;
}

static int try_tokens(void *context, const struct strv *secrets, struct strv *ret_accessors, struct err *err)
{
	struct tokens *tokens = context;

	ARRAY_FOR_EACH (secret, secrets->items, secrets->count)
		strv_add(ret_accessors, json_string_or(tokens_find(tokens, *secret), "AccessorID", ""));
	return begin_call(tokens, err);
}

static int delete_tokens(void *context, const struct strv *accessors, struct err *err)
{
	struct tokens *tokens = context;

	ARRAY_FOR_EACH (accessor, accessors->items, accessors->count) {
		const cJSON *token = json_find(tokens->consul, "AccessorID", *accessor);

		if (begin_acl_call(tokens, err) < 0)
			return -1;
		/* Consul gives the same response if it does not know the caller's token for a moment. */
		if (!token || (tokens->has_faults && random_chance(&tokens->random, 50)))
			continue;
		trace(tokens->year->model, "tokens: %.8s is revoked", json_string_at(token, "SecretID"));
		tokens_check_deletion(tokens, token);
		strv_add(&tokens->revoked, json_string_at(token, "SecretID"));
		tokens_delete(tokens, *accessor);
		if (end_write(tokens, err) < 0)
			return -1;
	}
	return 0;
}

static void use_token(void *context, const char *secret)
{
	replace_string(&((struct tokens *)context)->caller, xstrdup(secret));
}

static int load_servers(void *context, const struct server_tokens *wanted, struct err *err)
{
	struct tokens *tokens = context;

	if (begin_acl_call(tokens, err) < 0)
		return -1;
	replace_string(&tokens->loaded[OWN_SERVERS], xstrdup_null(wanted->agent));
	replace_string(&tokens->loaded[OWN_PROBE], xstrdup_null(wanted->probe));
	replace_string(&tokens->loaded[OWN_RECOVERY], xstrdup_null(wanted->recovery));
	return end_write(tokens, err);
}

static int load_agents(void *context, const char *token, struct err *err)
{
	struct tokens *tokens = context;

	if (begin_call(tokens, err) < 0)
		return -1;
	replace_string(&tokens->loaded[OWN_AGENT], xstrdup(token));
	return end_write(tokens, err);
}

static int64_t now_ms(void *context)
{
	return ((const struct tokens *)context)->now_ms;
}

static int sleep_ms(void *context, int64_t milliseconds, struct err *err)
{
	(void)err;
	((struct tokens *)context)->now_ms += milliseconds;
	return 0;
}

struct token_rotation_ops tokens_ops(struct tokens *tokens)
{
	return (struct token_rotation_ops){
		.context = tokens,
		.progress.lease = { check_lease, tokens },
		.clock = { tokens, now_ms, sleep_ms },
		.deadline_ms = tokens->now_ms + MINUTES(15),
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
