#include "run.h"

#include "cmd/common/connect.h"
#include "cmd/common/confirm.h"
#include "cmd/common/live_progress.h"
#include "consul/model/inventory/client_secrets.h"
#include "consul/model/labels.h"
#include "util/json.h"

/* The namespace becomes a part of the client's key. */
int client_check_namespace(const char *name, struct err *err)
{
	_cleanup_free_ char *key = client_key(CLIENT_KIND_UI, NULL, name);

	if (client_key_is_valid(key))
		return 0;
	return err_set(err, ERR_USAGE,
	               "--to-namespace must be the name of a namespace: lower-case letters, digits and -");
}

enum { CLIENT_NAME_MAX = 63 };

int client_check_options(const struct client_options *options, const char *noun, const char *name, struct err *err)
{
	_cleanup_free_ char *shown = str_visible(name, CLIENT_NAME_MAX);

	if (!grants_is_name(name)) {
		err_set(err, ERR_USAGE, "invalid %s name \"%s\"", noun, shown);
		return err_hint(err, "use " GRANTS_NAME_RULE);
	}
	if (options->remove && (grants_count(&options->grants) > 0 || options->expires ||
	                        options->through != THROUGH_AUTO || options->address_format))
		return err_set(
		    err, ERR_USAGE,
		    "--remove revokes the whole token, and cannot be combined with options that set up the client");
	if (options->grants.is_read_only && grants_may_write(&options->grants))
		return err_set(
		    err, ERR_USAGE,
		    "--read-only cannot be combined with --write-prefix, --key-prefix or --policy, because they "
		    "can grant write access");
	return grants_check(&options->grants, err);
}

int client_open(struct client_run *run, struct err *err)
{
	struct client_session *session = &run->session;

	if (!run->options)
		run->options = run->context->options;
	if (run->options->namespace_name && client_check_namespace(run->options->namespace_name, err) < 0)
		return -1;
	if (connect_open(run->context, &session->cluster, err) < 0)
		return -1;
	session->progress = plain_progress(run->context, session->cluster);
	session->user = connect_user(run->context);
	session->namespace_name = run->options->namespace_name;
	session->is_dry_run = run->options->dry_run != CHANGE_DRY_RUN_NONE;
	if (client_session_open(session, err) < 0)
		return -1;
	if (!session->self)
		return 0;
	run->values = json_object("namespace", json_string(session->state.namespace_name), "secret_namespace",
	                          json_string(session->secret.namespace_name), NULL);
	json_set(run->values, "token", session->self->acls_enabled ? json_bool(true) : NULL);
	json_set(run->values, "scheme", json_string(session->endpoint.uses_tls ? "https" : "http"));
	return 0;
}

void client_release(struct client_run *run)
{
	client_session_release(&run->session);
	cJSON_Delete(run->values);
}

int client_give(struct client_run *run, const struct grants *given, const cJSON *texts, bool *ret_changed,
                struct err *err)
{
	const struct approval_user user = confirm_user(run->context, run->options->yes);

	return client_session_give(&run->session, &user, given, texts, ret_changed, err);
}

void client_add_tls_values(struct client_run *run)
{
	json_set(run->values, "tls", run->session.endpoint.uses_tls ? json_bool(true) : NULL);
	json_set(run->values, "server_name", json_string(run->session.endpoint.server_name));
}
