#include "render.h"

#include "apply.h"
#include "check.h"
#include "cmd/common/resume.h"
#include "tasks/deploy/want/exposure.h"
#include "tasks/deploy/want/open_access.h"
#include "consul/model/labels.h"
#include "gossip_key.h"
#include "kube/objects/sync_marks.h"
#include "modes.h"
#include "observe.h"
#include "upgrade.h"
#include "util/yaml.h"

static bool stays_out_of_git(const struct apply_object *object)
{
	const char *component = json_string_at(object->json, "metadata.labels|app.kubernetes.io/component");

	return apply_is_kind(object, "Secret") || apply_is_kind(object, "PersistentVolumeClaim") ||
	       (apply_is_kind(object, "ConfigMap") && str_equal(component, SCHEDULE_COMPONENT)) ||
	       json_at(object->json, "data|" MANIFEST_KEY_AUTHORITY);
}

void deploy_keep_part(struct deploy_objects *objects, enum deploy_secrets_part part)
{
	struct apply_list kept = APPLY_LIST_INIT;

	ARRAY_FOR_EACH (object, objects->applied.items, objects->applied.count) {
		if (stays_out_of_git(object) != (part == DEPLOY_SECRETS_ONLY))
			continue;
		*apply_list_add(&kept, NULL) = *object;
		*object = (struct apply_object){ 0 };
	}
	deploy_objects_release(objects);
	objects->applied = kept;
}

int deploy_print_objects(struct deploy_run *run, struct deploy_objects *objects, struct err *err)
{
	const enum deploy_output format = run->options->output;
	FILE *output = run->context->output;
	cJSON *items = cJSON_CreateArray();
	_cleanup_json_ cJSON *list =
	    json_object("apiVersion", json_string("v1"), "kind", json_string("List"), "items", items, NULL);
	_cleanup_secret_ char *json = NULL;

	if (run->options->dry_run == CMD_DRY_RUN_SERVER && deploy_apply(run, objects, err) < 0)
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

static void warn_of_secrets(const struct deploy_run *run, const struct deploy_round *round)
{
	const struct cmd_context *context = run->context;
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
static void advise_secrets(const struct deploy_run *run, const struct deploy_round *round)
{
	static const char *const omitted[] = { "output", "dry-run", "snapshot", "preflight", "diff", NULL };
	_cleanup_free_ char *words = resume_arguments_with(run->context, omitted, "--secrets=only");
	_cleanup_free_ char *command = printed_command(deploy_target(&run->request), words);

	cmd_notify(run->context, "The output contains no Secrets. %s you apply it, run:",
	           round->observed.existing.state == DEPLOY_LIVE ? "Before and after" : "After");
	cmd_notify(run->context, "  %s", command);
}

static void explain_render(const struct deploy_run *run, const struct deploy_round *round)
{
	const struct deploy_options *options = run->options;

	if (options->output == DEPLOY_OUTPUT_NAME)
		return;
	if (options->secrets == DEPLOY_SECRETS_ALL)
		warn_of_secrets(run, round);
	else if (options->secrets == DEPLOY_SECRETS_OMITTED)
		advise_secrets(run, round);
	else if (options->secrets == DEPLOY_SECRETS_NONE && !run->request.given.image)
		cmd_notify(run->context, "Warning: no image is specified, so a different version of this plugin may "
		                         "print a different image");
}

/*
 * A render that has read no cluster may be applied to running servers, and another ACL setting would stop them. A
 * render with new keys suits only a new cluster.
 */
static int check_acls_are_stated(const struct deploy_run *run, struct err *err)
{
	if (run->cluster->client || run->options->secrets == DEPLOY_SECRETS_ALL || deploy_names_acls(&run->request))
		return 0;
	err_set(err, ERR_REFUSED,
	        "these manifests are generated without reading the cluster, so you must state whether it has ACLs");
	return err_hint(err, "add one of these lines to the values file, or pass its option:\n"
	                     "\"acls: true\" (--acls) for a new cluster, or one with the default policy deny\n"
	                     "\"aclDefaultPolicy: allow\" (--acl-default-policy allow) for a cluster with that policy\n"
	                     "\"acls: false\" (--no-acls) for a cluster that runs without ACLs");
}

static int prepare(struct deploy_run *run, struct deploy_round *round, struct err *err)
{
	const struct deploy_ops ops = deploy_reading_ops(run);
	const bool is_connected = run->cluster->client != NULL, may_assume = deploy_prints_on_client(run->options);

	if (is_connected && deploy_prepare(&ops, &run->request, &run->history, false, round, err) == 0)
		return 0;
	/*
	 * If the API server is unreachable, do not assume that the Consul cluster is new. The cluster may already
	 * exist, and applying the objects for a new cluster would replace its keys.
	 */
	if (may_assume && err->kind == ERR_UNREACHABLE)
		return err_add_hint(err, "to print the objects of a new cluster", "add --kubeconfig /dev/null");
	if (is_connected && !(may_assume && err->kind == ERR_NOT_FOUND && str_starts_with(err->message, "namespaces ")))
		return deploy_explain_failure(run, round, err);
	err_release(err);
	if (run->options->secrets != DEPLOY_SECRETS_NONE)
		cmd_notify(run->context, "Warning: there is no %s, so these are the objects of a new cluster",
		           is_connected ? "such namespace" : "kubeconfig");
	return deploy_read_wanted(run, true, round, err);
}

static int check_volumes(const struct deploy_round *round, struct err *err)
{
	const struct cluster_settings *definition = &round->wanted.definition;
	const struct volume_spec template = volume_spec_of(deploy_live_claim(round->observed.existing.set));

	if (!template.size ||
	    !volumes_differ(&template, &(struct volume_spec){ definition->storage_size, definition->storage_class }))
		return 0;
	err_set(err, ERR_REFUSED,
	        "the requested volume settings differ from the PVC template of statefulset.apps/%s, and applying a "
	        "manifest cannot change that template",
	        round->wanted.request.name);
	return err_hint(
	    err,
	    "omit -o, so that deploy itself changes the volumes in several steps; to preview the steps, use --dry-run");
}

static bool has_later_change(const struct deploy_plan *plan, const struct deploy_stage *stage)
{
	while (++stage < plan->stages + plan->count)
		if (!stage->is_routine && stage->kind <= STAGE_SCALE)
			return true;
	return false;
}

/*
 * Returns the objects to print, which are those of the first stage that applies any objects. Running servers must pass
 * through the stages in order, so printing the objects of a later stage would make the tool that applies them skip a
 * stage.
 */
static struct deploy_objects *first_objects(struct deploy_round *round)
{
	ARRAY_FOR_EACH (stage, round->plan.stages, round->plan.count) {
		if (stage->objects.applied.count == 0)
			continue;
		if (!stage->is_final && has_later_change(&round->plan, stage))
			strv_addf(&round->plan.warnings,
			          "this change needs several stages, and the output contains only the objects of the "
			          "first stage: %s",
			          stage->title);
		return &stage->objects;
	}
	return &round->wanted.objects;
}

int deploy_print_render(struct deploy_run *run, struct err *err)
{
	_cleanup_(deploy_round_release) struct deploy_round round = { 0 };
	struct deploy_objects *objects;

	if (check_acls_are_stated(run, err) < 0)
		return -1;
	if (prepare(run, &round, err) < 0 || check_volumes(&round, err) < 0)
		return -1;
	/* A render never asks, because its output is usually redirected. */
	if (!run->options->yes && exposure_check(&round.wanted, &round.observed.existing, err) < 0)
		return -1;
	objects = first_objects(&round);
	deploy_print_warnings(run, &round);
	if (deploy_must_replace_key(&round.observed.existing, round.wanted.settings.acls))
		deploy_advise_gossip_key(run);
	deploy_warn_of_image(run, &round.plan.upgrade);
	apply_list_move(&objects->applied, &round.wanted.schedule);
	if (run->options->secrets != DEPLOY_SECRETS_ALL)
		deploy_keep_part(objects, DEPLOY_SECRETS_NONE);
	explain_render(run, &round);
	ARRAY_FOR_EACH (object, objects->applied.items, objects->applied.count)
		sync_marks_disable_substitution(object->json);
	return deploy_print_objects(run, objects, err);
}
