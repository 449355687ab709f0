#include "ui_token.h"

#include "consul/model/inventory/client_secrets.h"
#include "consul/model/labels.h"
#include "run.h"

/* Calls client_open, and sets up run->session.secret for the UI token. */
static int open_run(struct client_run *run, struct err *err)
{
	static const struct client_options defaults;

	run->options = &defaults;
	if (client_open(run, err) < 0)
		return -1;
	run->session.secret.kind = CLIENT_KIND_UI;
	run->session.secret.name = run->session.secret_name =
	    client_secret_name(cluster_state_target(&run->session.state), CLIENT_KIND_UI, NULL);
	run->session.secret.token_key = MANIFEST_KEY_TOKEN;
	return 0;
}

static int check_rights(const struct client_run *run, struct err *err)
{
	struct acl_right rights[] = {
		{ "service", "", "read", false },
		{ "node", "", "read", false },
		{ "key", "", "read", false },
		{ "session", "", "read", false },
	};

	return client_check_rights(
	    &run->session,
	    "The token can read all services, nodes and sessions, and all keys with their values. "
	    "Its policy grants no write access, and no access to ACL tokens.",
	    rights, ARRAY_SIZE(rights), err);
}

/*
 * Prints how to log in. The token itself is printed only to a terminal, never to a pipe or a file. `ui` treats the
 * management token in the same way.
 */
static void print_login(const struct client_run *run)
{
	const struct cmd_context *context = run->context;
	_cleanup_free_ char *command =
	    printed_text(cluster_target(run->session.cluster), "kubectl get secret %s -o %s {namespace}",
	                 run->session.secret.name, "'go-template={{base64decode .data." MANIFEST_KEY_TOKEN "}}'");

	if (context->output_term.is_tty)
		fprintf(context->output, "Log in with the token %s\n", run->session.token);
	else
		fprintf(context->output, "Log in with the token that this command prints:\n  %s\n", command);
}

int ui_token_create(const struct cmd_context *context, struct err *err)
{
	_cleanup_(client_release) struct client_run run = { .context = context };

	if (open_run(&run, err) < 0)
		return -1;
	if (!run.session.secret.has_token) {
		err_set(err, ERR_REFUSED, "cannot create a read-only token: ACLs are disabled in %s",
		        run.session.state.set.name);
		return err_hint(err, "without ACLs, every user of the UI can change all data. To enable ACLs, see:\n"
		                     "kubectl consul explain security");
	}
	if (client_give(&run, NULL, NULL, NULL, err) < 0 || check_rights(&run, err) < 0)
		return -1;
	cmd_notify(context,
	           "The token expires in %d hours. To renew it, repeat this command. For a lasting token, use "
	           "`client token`.",
	           (int)(TOKEN_UI_LIFETIME_S / (60 * 60)));
	print_login(&run);
	return 0;
}

int ui_token_revoke(const struct cmd_context *context, struct err *err)
{
	_cleanup_(client_release) struct client_run run = { .context = context, .session.may_lack_servers = true };

	return open_run(&run, err) < 0 ? -1 : client_access_revoke(&run.session.secret, false, err);
}
