#include "render.h"

#include "cmd/common/resume.h"
#include "tasks/deploy/printed_objects.h"
#include "tasks/deploy/run/apply.h"
#include "tasks/deploy/run/upgrade_hints.h"
#include "tasks/deploy/stages/gossip_key.h"
#include "tasks/deploy/want/open_access.h"
#include "util/yaml.h"

int deploy_print_objects(struct deploy_screen *screen, struct deploy_objects *objects, struct err *err)
{
	const enum deploy_output format = screen->options->output;
	FILE *output = screen->context->output;
	cJSON *items = cJSON_CreateArray();
	_cleanup_json_ cJSON *list =
	    json_object("apiVersion", json_string("v1"), "kind", json_string("List"), "items", items, NULL);
	_cleanup_secret_ char *json = NULL;

	if (screen->options->dry_run == CMD_DRY_RUN_SERVER && deploy_apply(screen->run, objects, err) < 0)
		return -1;
	ARRAY_FOR_EACH (object, objects->applied.items, objects->applied.count) {
		/* A Secret that already exists is never applied, so it is omitted from YAML and JSON output. */
		const bool is_applied = !(object->create_only && object->live);
		_cleanup_secret_ char *yaml = yaml_text(object->json);

		if (format == DEPLOY_OUTPUT_NAME)
			fprintf(output, "%s\n", object->resource);
		else if (is_applied && format == DEPLOY_OUTPUT_YAML)
			fprintf(output, "---\n%s", yaml);
		else if (is_applied)
			cJSON_AddItemReferenceToArray(items, object->json);
	}
	if (format == DEPLOY_OUTPUT_JSON) {
		json = json_text_pretty(list);
		fputs(json, output);
	}
	return 0;
}

static void warn_of_secrets(const struct deploy_screen *screen, const struct deploy_round *round)
{
	const struct cmd_context *context = screen->context;
	const bool has_keys = round->wanted.secrets.any;

	if (has_keys)
		cmd_notify(context, "Warning: keep the output secret, because it contains newly generated keys");
	if (round->wanted.sets_up_acls && round->observed.existing.state != DEPLOY_LIVE)
		cmd_notify(context, "Warning: after you apply these objects, run deploy again to set up the ACLs");
	cmd_notify(
	    context, "Warning: %s. For GitOps, use --secrets=none; see: kubectl consul explain gitops",
	    has_keys ? "each run generates new keys, so syncing the output of a later run would replace the keys in use"
	             : "the output omits existing Secrets, so a GitOps sync with pruning enabled may delete them");
}

/* Running servers need their new Secrets before they restart. The ACL setup of any cluster follows the apply. */
static void advise_secrets(const struct deploy_screen *screen, const struct deploy_round *round)
{
	static const char *const omitted[] = { "output", "dry-run", "snapshot", "preflight", "diff", NULL };
	_cleanup_free_ char *words = resume_arguments_with(screen->context, omitted, "--secrets=only");
	_cleanup_free_ char *command = printed_command(deploy_target(&screen->run->request), words);

	cmd_notify(screen->context, "The output contains no Secrets. %s you apply it, run:",
	           round->observed.existing.state == DEPLOY_LIVE ? "Before and after" : "After");
	cmd_notify(screen->context, "  %s", command);
}

static void explain_render(const struct deploy_screen *screen, const struct deploy_round *round)
{
	const struct deploy_options *options = screen->options;

	if (options->output == DEPLOY_OUTPUT_NAME)
		return;
	if (options->secrets == DEPLOY_SECRETS_ALL)
		warn_of_secrets(screen, round);
	else if (options->secrets == DEPLOY_SECRETS_OMITTED)
		advise_secrets(screen, round);
	else if (options->secrets == DEPLOY_SECRETS_NONE && !screen->run->request.given.image)
		cmd_notify(screen->context, "Warning: no image is specified, so a different version of this plugin may "
		                            "print a different image");
}

int deploy_print_render(struct deploy_screen *screen, struct err *err)
{
	_cleanup_(deploy_round_release) struct deploy_round round = { 0 };
	struct deploy_objects *objects;

	if (deploy_select_objects(screen->run, &round, &objects, err) < 0)
		return -1;
	deploy_print_warnings(screen, &round);
	if (deploy_must_replace_key(&round.observed.existing, round.wanted.settings.acls))
		deploy_advise_gossip_key(screen->run);
	deploy_warn_of_image(screen->run, &round.plan.upgrade);
	explain_render(screen, &round);
	return deploy_print_objects(screen, objects, err);
}
