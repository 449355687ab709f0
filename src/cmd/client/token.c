/* Implements `kubectl consul client token`, which prints an ACL token for a person or a pipeline. */
#include "consul/model/parse.h"
#include "run.h"
#include "util/clock.h"

/* Consul's limits are in agent/consul/config.go. Release 1.16 removed the maximum (hashicorp/consul, pull request
 * 17066). */
enum { LIFETIME_MIN_S = 60, OLD_LIFETIME_MAX_S = 24 * 60 * 60, UNLIMITED_MINOR = 16 };

static const struct option token_option_table[] = {
	CLIENT_OPTIONS_GRANTS,
	CLIENT_OPTION(grants.is_read_only, OPTION_FLAG, "read-only",
	              .help = "Allow the token to read all keys, services and nodes, and what health needs: Raft, and "
	                      "the agents' settings and logs. It cannot read other tokens. With "
	                      "--read-prefix, only those keys are readable."),
	CLIENT_OPTION(expires, OPTION_STRING, "expires", .value_name = "DURATION",
	              .help = "Lifetime of a new token, such as 8h or 30d. The minimum is 1m. Before Consul 1.16, the "
	                      "maximum is usually 24h. Defaults to the lifetime recorded for this name. Without one, "
	                      "the token does not expire."),
	CLIENT_OPTION(remove, OPTION_FLAG, "remove", .help = "Revoke the token, and forget its options."),
	CLIENT_OPTION_DRY_RUN,
	{ 0 },
};

/* Consul itself enforces the maximum lifetime, because a patch release may have removed the limit. */
static int give_token(struct client_run *run, const struct grants *given, struct err *err)
{
	if (!run->session.secret.has_token) {
		err_set(err, ERR_REFUSED, "cannot create a token: ACLs are disabled in %s",
		        run->session.state.set.name);
		return err_hint(err, "to enable ACLs, see: kubectl consul explain security");
	}
	if (given->lifetime_s > OLD_LIFETIME_MAX_S && parse_version_minor(run->session.self->version) < UNLIMITED_MINOR)
		cmd_notify(run->context, "Warning: before version 1.%d, Consul usually allows at most --expires 24h.",
		           UNLIMITED_MINOR);
	if (client_give(run, given, NULL, NULL, err) < 0)
		return -1;
	if (run->session.grants.is_read_only && client_check_read_only(&run->session, err) < 0)
		return -1;
	if (client_tell_grants(&run->session, err) < 0)
		return -1;
	if (run->session.token)
		fprintf(run->context->output, "%s\n", run->session.token);
	return 0;
}

static int run_token(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct client_options *options = context->options;
	const char *name = context->words->operands.items[0];
	_cleanup_(client_release) struct client_run run = { .context = context,
		                                            .session.may_lack_servers = options->remove };
	struct grants given = options->grants;

	(void)ret_exit_code;
	given.lifetime_s = options->expires ? clock_parse_period_ms(options->expires) / 1000 : 0;
	if (options->expires && given.lifetime_s < LIFETIME_MIN_S)
		return err_set(err, ERR_USAGE, "--expires must be a duration of at least 1m, such as 8h or 30d");
	if (client_check_options(options, "token", name, err) < 0 || client_open(&run, err) < 0)
		return -1;
	run.session.secret.kind = CLIENT_KIND_TOKEN;
	run.session.secret.namespace_name = NULL;
	run.session.secret.grant.service = name;
	return options->remove ? client_access_revoke(&run.session.secret, false, err) : give_token(&run, &given, err);
}

const struct command cmd_client_token = {
	.name = "client token",
	.summary = "Print an ACL token for a person or a pipeline",
	.also = "acl acls tokens",
	.operands = "NAME",
	.operands_min = 1,
	.operands_max = 1,
	.options = token_option_table,
	.options_size = sizeof(struct client_options),
	.changes = cmd_always,
	.run = run_token,
};
