/* Another version of Consul for servers that run. */

#include "cmd/common/snapshot_first.h"
#include "run.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

/* A snapshot of some gigabytes takes minutes. */
#define SAVE_TIMEOUT_MS ((int64_t)10 * 60 * 1000)

static const char *image_of(const cJSON *set)
{
	return json_string_at(manifest_consul_container(set), "image");
}

/* ------------------------------------------------------------------------------------------- judging */

static int observe_and_judge(struct deploy_run *run, const char *set_name, const char *image,
                             struct upgrade *ret_upgrade, struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;

	if (cluster_observe(deploy_cluster(run, set_name), OBSERVE_PROXIES, CLUSTER_OBSERVE_MS, &state, err) < 0)
		return -1;
	upgrade_judge(&state, image, ret_upgrade);
	return 0;
}

/* If the servers do not answer, this is an error only for --via-versions. */
static int judge_if_possible(struct deploy_run *run, const char *set_name, const char *image,
                             struct upgrade *ret_upgrade, struct err *err)
{
	_cleanup_err_ struct err failure = ERR_INIT;

	if (observe_and_judge(run, set_name, image, ret_upgrade, &failure) == 0)
		return 0;
	if (failure.kind == ERR_INTERRUPTED || run->options->via_versions)
		return err_move(err, &failure);
	ret_upgrade->warning = xasprintf("the servers' versions are unknown: %s", failure.message);
	return 0;
}

bool deploy_can_go_back(struct deploy_run *run, const struct deploy_plan *plan)
{
	const char *image = image_of(deploy_plan_set(plan)->live);
	_cleanup_(upgrade_release) struct upgrade back = UPGRADE_INIT;
	_cleanup_err_ struct err failure = ERR_INIT;

	if (!image)
		return true;
	/* A continued upgrade finds the new image in the StatefulSet: then the servers are of two minor versions. */
	return observe_and_judge(run, plan->sets.items[0], image, &back, &failure) == 0 && !back.refusal && !back.mixed;
}

/* --via-versions: the set gets the image of the next step. */
static int take_step(struct deploy_run *run, struct deploy_plan *plan, struct apply_object *set,
                     const struct upgrade *upgrade, struct err *err)
{
	const char *step = upgrade->images.count > 0 ? upgrade->images.items[0] : NULL;
	_cleanup_free_ char *key = NULL;

	if (!step) {
		err_set(err, ERR_REFUSED, "--via-versions: the steps to \"%s\" are not known", image_of(set->json));
		return err_hint(err, "%s", upgrade->warning ? upgrade->warning : "no server reports its version");
	}
	key = xasprintf("%s %s", set->resource, step);
	/* Otherwise deploy would repeat the same step for ever. */
	if (run->has_begun && strv_contains(&run->steps, key)) {
		err_set(err, ERR_FAILED, "all servers run the image \"%s\", and still report Consul %s", step,
		        upgrade->from);
		return err_hint(err, "check which version your registry has under this tag");
	}
	if (run->has_begun && upgrade->before.count > 0) {
		_cleanup_free_ char *reasons = strv_join(&upgrade->before, "; ", "; and ");

		return err_set(err, ERR_REFUSED, "stopped at Consul %s: %s", upgrade->from, reasons);
	}
	strv_add(&run->steps, key);
	if (upgrade->images.count > 1) {
		plan->unfinished = true;
		manifest_set_image(set->json, step);
	}
	return 0;
}

/* With several clusters the first refusal counts, or else the first upgrade. */
static void keep_upgrade(struct deploy_run *run, struct upgrade *upgrade)
{
	if (run->upgrade.refusal || (run->upgrade.from && !upgrade->refusal)) {
		upgrade_release(upgrade);
		return;
	}
	upgrade_release(&run->upgrade);
	run->upgrade = *upgrade;
}

/* With --force, and with options that only show the change, a refusal is a warning. */
static void add_warnings(const struct deploy_options *options, struct upgrade *upgrade, struct strv *warnings)
{
	const bool only_shows = (options->mode == DEPLOY_DIFF && !options->is_diff) || options->mode == DEPLOY_PRINT;

	if (upgrade->refusal && (options->force || only_shows)) {
		strv_addf(warnings, "%s%s", upgrade->refusal,
		          options->force ? " (--force: it is deployed anyway)" : ": deploy refuses this");
		if (options->force && upgrade->risk)
			strv_add(warnings, upgrade->risk);
		replace_string(&upgrade->refusal, NULL);
		strv_release(&upgrade->images);
		strv_release(&upgrade->versions);
	}
	upgrade_warnings(upgrade, warnings);
}

static int judge_set(struct deploy_run *run, struct deploy_plan *plan, struct apply_object *set, struct strv *warnings,
                     struct err *err)
{
	const struct deploy_options *options = run->options;
	struct upgrade upgrade = UPGRADE_INIT;

	if (judge_if_possible(run, json_string_at(set->json, "metadata.name"), image_of(set->json), &upgrade, err) < 0)
		return -1;
	if (options->via_versions && (!upgrade.refusal || upgrade.images.count > 1)) {
		replace_string(&upgrade.refusal, NULL);
		if (take_step(run, plan, set, &upgrade, err) < 0) {
			upgrade_release(&upgrade);
			return -1;
		}
	}
	add_warnings(options, &upgrade, warnings);
	keep_upgrade(run, &upgrade);
	return 0;
}

/* The built-in objects may depend on the version: they are planned again with the image of the step. */
static int plan_step(struct deploy_run *run, struct deploy_plan *plan, struct err *err)
{
	_cleanup_free_ char *image = xstrdup(image_of(deploy_plan_set(plan)->json));
	struct deploy_request request = run->request;

	request.image = image;
	deploy_plan_release(plan);
	if (deploy_plan(run->cluster->client, &request, deploy_deadline_ms(run), plan, err) < 0)
		return -1;
	plan->unfinished = true;
	return 0;
}

/* With --via-versions the servers start with their former image, and the next round takes the steps. */
static void judge_data(struct deploy_run *run, const struct deploy_recreate *former, struct strv *warnings)
{
	const struct deploy_options *options = run->options;
	struct upgrade *upgrade = &run->upgrade;

	if (!former->image || !former->wanted_image || str_equal(former->image, former->wanted_image))
		return;
	upgrade_judge_data(former->image, former->wanted_image, upgrade);
	if (options->via_versions && upgrade->images.count > 0) {
		upgrade_release(upgrade);
		return;
	}
	if (upgrade->refusal)
		replace_string(&upgrade->refusal, xasprintf("the data of cluster \"%s\" is of Consul %s: %s",
		                                            run->request.name, upgrade->from, upgrade->refusal));
	add_warnings(options, upgrade, warnings);
}

int deploy_judge_image(struct deploy_run *run, struct deploy_plan *plan, struct err *err)
{
	_cleanup_strv_ struct strv warnings = STRV_INIT;

	upgrade_release(&run->upgrade);
	judge_data(run, &plan->former, &warnings);
	ARRAY_FOR_EACH (object, plan->objects.items, plan->objects.count) {
		const char *image = deploy_is_cluster(plan, object) ? image_of(object->json) : NULL;

		if (image && !str_equal(image, image_of(object->live)) &&
		    judge_set(run, plan, object, &warnings, err) < 0)
			return -1;
	}
	if (run->options->via_versions && run->options->files.count == 0 && run->upgrade.images.count > 1 &&
	    plan_step(run, plan, err) < 0)
		return -1;
	strv_add_all(&plan->warnings, &warnings);
	return 0;
}

/* ------------------------------------------------------------------------------------------ refusing */

char *deploy_image_arguments(const struct deploy_options *options, const char *image)
{
	_cleanup_free_ char *image_word = image ? shell_quote(image) : NULL;
	struct buf words = BUF_TEXT;

	if (options->rollback)
		return xstrdup("upgrade --rollback");
	if (options->files.count == 0)
		return xasprintf(options->replicas ? "deploy --image %s" : "upgrade %s", image_word);
	buf_adds(&words, "deploy");
	for (size_t i = 0; i < options->files.count; i++) {
		_cleanup_free_ char *word = shell_quote(options->files.items[i]);

		buf_addf(&words, " -f %s", word);
	}
	return buf_detach(&words);
}

static char *command_for(struct command_target target, const struct deploy_options *options,
                         const struct upgrade *upgrade, const char *image, const char *option)
{
	_cleanup_free_ char *words = upgrade->of_data ? shell_quote(image) : deploy_image_arguments(options, image);

	if (upgrade->of_data)
		return printed_text(target, "kubectl consul deploy --image %s%s {set}", words, option);
	return printed_text(target, "kubectl consul %s%s {set}", words, option);
}

char *deploy_next_versions(struct command_target target, const struct deploy_options *options,
                           const struct upgrade *upgrade)
{
	const struct strv *images = &upgrade->images;
	_cleanup_free_ char *next = NULL, *all = NULL;

	if (images->count == 0) {
		next = command_for(target, options, upgrade, upgrade->image, " --force");
		if (upgrade->of_data)
			return xasprintf("%s\nomit --image to keep the version\nto do it anyway: %s", upgrade->advice,
			                 next);
		if (upgrade->mixed && options->files.count == 0)
			all = printed_command(target, "deploy");
		return xasprintf("%s%s%s\nto do it anyway: %s", upgrade->advice, all ? "\nto finish the upgrade: " : "",
		                 all ? all : "", next);
	}
	if (options->files.count > 0)
		next = xasprintf("use the image %s in your files", images->items[0]);
	else
		next = command_for(target, options, upgrade, images->items[0], "");
	if (strv_contains(&options->files, "-"))
		return xasprintf("next step: %s", next);
	all = command_for(target, options, upgrade, upgrade->image, " --via-versions");
	return xasprintf("next step: %s\nall %zu steps in turn: %s", next, images->count, all);
}

int deploy_refuse_image(const struct deploy_run *run, struct err *err)
{
	_cleanup_free_ char *next = NULL;

	if (!run->upgrade.refusal)
		return 0;
	next = deploy_next_versions(cluster_target(run->cluster), run->options, &run->upgrade);
	err_set(err, ERR_REFUSED, "%s", run->upgrade.refusal);
	err_set_cause(err, ERR_CAUSE_OPTION, "image");
	return err_hint(err, "%s", next);
}

/* ------------------------------------------------------------------------------------------ beginning */

void deploy_print_upgrade_path(const struct deploy_run *run)
{
	_cleanup_free_ char *way = run->options->via_versions ? upgrade_way(&run->upgrade) : NULL;

	if (way)
		fprintf(run->context->output, "upgrade: %s\n", way);
	fflush(run->context->output);
}

/* In the working directory: "consul-consul-1.8.7-20261219T021500Z.snap", for namespace, StatefulSet, version and time.
 */
static char *default_path(const struct deploy_run *run, const char *set_name)
{
	const char *from = run->upgrade.from;
	_cleanup_free_ char *time = clock_format_rfc3339(clock_wall_s());
	struct buf path = BUF_TEXT;

	buf_addf(&path, "%s-%s-%s%s", run->cluster->namespace_name, set_name, from ? from : "", from ? "-" : "");
	for (const char *at = time; *at; at++)
		if (*at != ':' && *at != '-')
			buf_addc(&path, *at);
	buf_adds(&path, ".snap");
	return buf_detach(&path);
}

static int save(struct deploy_run *run, const char *set_name, struct err *err)
{
	const char *given = run->options->snapshot_path;
	_cleanup_free_ char *path = given ? xstrdup(given) : default_path(run, set_name);

	if (save_from_leader(run->context, deploy_cluster(run, set_name), path,
	                     clock_monotonic_ms() + global_timeout_ms(run->context->global, SAVE_TIMEOUT_MS), err) == 0)
		return 0;
	return err->kind == ERR_CONFIG && !given ? err_hint(err, "choose another file with --snapshot") : -1;
}

int deploy_begin_version(struct deploy_run *run, const struct deploy_plan *plan, bool restarts, struct err *err)
{
	const struct deploy_options *options = run->options;
	bool wanted = options->snapshot_path || (options->via_versions && (restarts || run->upgrade.from));

	if (plan->former.summary)
		return 0; /* the next round saves the snapshot */
	for (size_t i = 0; wanted && !run->saved && i < plan->objects.count; i++)
		if (deploy_is_cluster(plan, &plan->objects.items[i]) &&
		    save(run, json_string_at(plan->objects.items[i].json, "metadata.name"), err) < 0)
			return -1;
	run->saved |= wanted;
	deploy_print_upgrade_path(run);
	return 0;
}
