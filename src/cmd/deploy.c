/* `kubectl consul deploy`: creates a cluster, or changes it. */
#include "cmd/deploy.h"

#include "cmd/rotate.h"
#include "consul/manifest/values.h"
#include "util/mem.h"

static int rotate(const struct cmd_context *context, const struct deploy_options *options, int *ret_exit_code,
                  struct err *err)
{
	const struct rotation rotation = {
		.certificates = options->rotate_certs,
		.authority = options->rotate_authority,
		.gossip_key = options->rotate_gossip_key,
		.files = options->authority,
		.key_in_use_path = options->key_in_use_path,
		.cluster_domain = options->cluster_domain,
	};

	return rotate_run(context, &rotation, ret_exit_code, err);
}

static int run_deploy(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	_cleanup_free_ char *schema = NULL;
	struct deploy_options options;

	if (deploy_options_read(context, &options, err) < 0)
		return -1;
	if (options.mode == DEPLOY_ROTATE)
		return rotate(context, &options, ret_exit_code, err);
	if (options.mode != DEPLOY_SCHEMA)
		return deploy_run(context, &options, context->global->name, ret_exit_code, err);
	schema = values_schema();
	fputs(schema, context->output);
	return 0;
}

const struct command cmd_deploy = {
	.name = "deploy",
	.group = "Cluster",
	.summary = "Create or update a cluster of Consul servers",
	.also = "install create apply init",
	.description =
	    "Creates all objects of a cluster of Consul servers, waits until all servers are voting, and shows their "
	    "health. First it checks for problems (permissions, storage, old data, owners, nodes, image), and reports "
	    "all of them at once.\n\n"
	    "Gossip, RPC and the HTTP API are encrypted. Clients use the Service NAME-client: HTTPS on port 8501 with "
	    "the CA certificate in the Secret NAME-tls (ca.crt), DNS on port 8600. Keys, certificates and tokens are "
	    "created once, and stored in Secrets only.\n\n"
	    "Run deploy again to change a cluster: options that you omit keep their values. If servers must be "
	    "replaced, this happens one at a time, the leader last, under the safety rules of `kubectl consul scale`. "
	    "If a server does not start again, deploy stops, and says why. To continue an interrupted run, run the "
	    "same command again; to go back, use `kubectl consul upgrade --rollback`. For another version of Consul "
	    "use `kubectl consul upgrade`, for new certificates `kubectl consul rotate certs`.\n\n"
	    "To enable ACLs in a running cluster, use --acls, give your clients tokens, and then use "
	    "--acl-default-policy deny: no client is refused before that.\n\n"
	    "Exit codes: 0 deployed and HEALTHY; 2 or 3 deployed, but CRITICAL or DEGRADED; 1 failed; 4 refused by a "
	    "safety rule or by the preflight; 124 not all servers were voting in time (the objects stay); 130 "
	    "interrupted.",
	.examples = "# Three servers in namespace consul, with ACLs\n"
	            "kubectl create namespace consul\n"
	            "kubectl consul deploy -n consul --acls\n"
	            "\n"
	            "# Show the objects; check for problems\n"
	            "kubectl consul deploy -n consul -o yaml\n"
	            "kubectl consul deploy -n consul --preflight\n"
	            "\n"
	            "# Turn TLS on: show what would change, and do it\n"
	            "kubectl consul deploy -n consul --tls --diff\n"
	            "kubectl consul deploy -n consul --tls\n"
	            "\n"
	            "# Set resources, nodes, labels and more; see the values of a cluster\n"
	            "kubectl consul deploy -n consul --values values.yaml\n"
	            "kubectl consul deploy -n consul --show-values\n"
	            "\n"
	            "# Apply your own files, and wait for their servers\n"
	            "kubectl consul deploy -n consul -f petset/",
	.options = deploy_option_table,
	.options_size = sizeof(struct deploy_options),
	.run = run_deploy,
};
