/* This file starts a run. It reads the files that the options refer to, builds the request, and chooses the mode. */
#include <assert.h>

#include "cmd/screen/health.h"
#include "consul/manifest/managed_config.h"
#include "consul/manifest/user_config.h"
#include "render.h"
#include "result.h"
#include "show.h"
#include "tasks/deploy/effects_kube.h"
#include "tasks/deploy/execute.h"
#include "tasks/deploy/files_run.h"
#include "tasks/deploy/owners.h"
#include "tasks/deploy/secrets_only.h"
#include "tasks/deploy/values.h"
#include "util/file.h"
#include "util/yaml.h"

/* This struct holds the contents of the files that the options refer to. inputs_release wipes the secrets. */
struct inputs {
	struct key_pair authority;
	char *license;
	cJSON *extra;
	cJSON *managed;
};

static void inputs_release(struct inputs *inputs)
{
	key_pair_release(&inputs->authority);
	free_secret(inputs->license);
	cJSON_Delete(inputs->extra);
	cJSON_Delete(inputs->managed);
}

/*
 * Returns whether the value of --set-config is inline settings rather than a path. Settings contain "=" or "{", but a
 * file name can contain these characters as well.
 */
static bool is_settings(const char *value)
{
	return strpbrk(value, "={") && !file_exists(value);
}

static int read_settings(const char *value, struct buf *text, struct err *err)
{
	if (!is_settings(value))
		return file_read_text(str_equal(value, "-") ? "/dev/stdin" : value, text, err);
	if (buf_add(text, value, strlen(value)) < 0)
		return err_set(err, ERR_TOO_LARGE, "larger than %zu bytes", text->max);
	return 0;
}

static int read_extra(const char *value, cJSON **ret_extra, struct err *err)
{
	_cleanup_buf_ struct buf text = { .max = KEY_FILE_MAX };

	if (read_settings(value, &text, err) < 0)
		return err_wrap(err, "--set-config");
	if (strspn(buf_text(&text), " \t\n") == text.len)
		err_set(err, ERR_CONFIG, "the input is empty; to remove the settings: --set-config '{}'");
	else if (user_config_from_text(buf_text(&text), ret_extra, err) == 0)
		return 0;
	return is_settings(value) ? err_wrap(err, "--set-config") : err_wrap(err, "--set-config %s", value);
}

/* Reads the license file, and removes leading and trailing white space, such as the final newline. */
static int read_license(const char *path, char **ret_license, struct err *err)
{
	static const char space[] = " \t\r\n";
	char *text = NULL;
	size_t begin, end;

	if (key_files_read_text("license-file", path, true, &text, err) < 0)
		return -1;
	assert(text);
	begin = strspn(text, space);
	for (end = strlen(text); end > begin && strchr(space, text[end - 1]);)
		end--;
	*ret_license = xstrndup(text + begin, end - begin);
	free_secret(text);
	return end > begin ? 0 : err_set(err, ERR_CONFIG, "--license-file %s: the file contains no license", path);
}

static int read_inputs(const struct deploy_options *options, int64_t now_s, struct inputs *ret, struct err *err)
{
	if (key_files_read_authority(&options->authority, now_s, &ret->authority, err) < 0)
		return -1;
	if (options->license_path && read_license(options->license_path, &ret->license, err) < 0)
		return -1;
	if (options->config_path && read_extra(options->config_path, &ret->extra, err) < 0)
		return -1;
	if (ret->extra && json_get(options->file.values, "config"))
		return err_set(err, ERR_USAGE, "--set-config and \"config\" in the --values file cannot be combined");
	if (ret->extra)
		ret->managed = managed_config_take(&ret->extra);
	return 0;
}

static enum deploy_pause pause_of(const struct deploy_screen *screen)
{
	if (option_was_given(screen->context->words, "pause"))
		return screen->options->pause ? PAUSE_ASKED : PAUSE_NEVER;
	return PAUSE_ONCE;
}

static struct deploy_request request_of(const struct deploy_screen *screen, const struct inputs *inputs, int64_t now_s)
{
	const struct deploy_options *options = screen->options;
	const struct deploy_run *run = screen->run;

	return (struct deploy_request){
		.connection = cluster_target(run->cluster).connection,
		.namespace_name = run->cluster->namespace_name,
		.name = run->cluster->name,
		.now_s = now_s,
		.given = options->given,
		.extra = inputs->extra,
		.managed = inputs->extra ? inputs->managed : options->file.managed,
		.values = options->file.values,
		.keys = options->file.keys,
		.license = inputs->license,
		.authority = inputs->authority.certificate ? &inputs->authority : NULL,
		.has_blank_file = options->file.is_blank,
		.has_schedule = options->schedule.request.is_of_file,
		.backups = tristate_of(!options->no_backups),
		.rollback = options->rollback,
		.reset_acls = options->reset_acls,
		.must_exist = options->is_upgrade,
		.overwrites = options->force_conflicts,
		.forces_image = options->force,
		.via_versions = options->via_versions,
		.undo = options->undo,
		.unchecked = options->skip_preflight,
		.does_not_wait = !options->wait && !deploy_only_shows(run),
		.pause = pause_of(screen),
		.accepts_exposure = options->yes,
		.only_compares = options->mode == DEPLOY_DIFF,
		.only_renders = options->mode == DEPLOY_PRINT,
	};
}

static const char *label_of(const struct deploy_screen *screen)
{
	if (screen->options->files.count > 0)
		return "deploy -f";
	if (screen->options->secrets == DEPLOY_SECRETS_ONLY)
		return "deploy --secrets=only";
	return screen->context->command->name;
}

/* Translates the options into screen->run, whose cluster must be set. */
static int fill_run(struct deploy_screen *screen, const struct inputs *inputs, int64_t now_s, struct err *err)
{
	static const enum apply_mode modes[] = { [CMD_DRY_RUN_NONE] = APPLY_FOR_REAL,
		                                 [CMD_DRY_RUN_CLIENT] = APPLY_ON_CLIENT,
		                                 [CMD_DRY_RUN_SERVER] = APPLY_ON_SERVER };
	const struct deploy_options *options = screen->options;
	struct deploy_run *run = screen->run;

	run->mode = options->mode;
	run->apply_mode = modes[options->dry_run];
	run->secrets = options->secrets;
	run->waits = options->wait;
	run->label = label_of(screen);
	run->paths = options->files;
	run->schedule = options->schedule.request;
	run->removes_schedule = options->schedule.remove;
	run->request = request_of(screen, inputs, now_s);
	run->user = deploy_screen_user(screen);
	deploy_use_kube(run);
	if (declaration_of_values(json_get(options->file.keys, DECLARATION_KEY), run->request.namespace_name,
	                          &run->clients, err) < 0)
		return err_wrap(err, "--values");
	return 0;
}

/* ----------------------------------------------------------------------------------------------------- the modes */

static int run_files(struct deploy_screen *screen, struct err *err)
{
	struct deploy_run *run = screen->run;

	if (deploy_files_read(&run->paths, screen->options->recursive, run->request.namespace_name, &run->files, err) <
	    0)
		return -1;
	if (deploy_only_shows(run))
		return deploy_show_files(screen, err);
	if (deploy_run_files(run, err) < 0)
		return -1;
	if (!run->waits)
		deploy_print_wait_commands(screen);
	return 0;
}

static int print_values(const struct deploy_screen *screen, struct err *err)
{
	_cleanup_json_ cJSON *file = NULL;
	_cleanup_free_ char *text = NULL;

	if (deploy_read_values(screen->run, screen->options->show_values == DEPLOY_SHOW_ALL, &file, err) < 0)
		return -1;
	text = yaml_text(file);
	fputs(text, screen->context->output);
	return 0;
}

static int run_secrets_only(const struct deploy_screen *screen, struct err *err)
{
	_cleanup_(deploy_round_release) struct deploy_round round = { 0 };

	if (deploy_secrets_only(screen->run, &round, err) < 0)
		return -1;
	return deploy_only_shows(screen->run) ? 0 : deploy_print_secrets_result(screen, &round, err);
}

static int run_stages(struct deploy_screen *screen, struct err *err)
{
	_cleanup_(deploy_round_release) struct deploy_round round = { 0 };

	if (deploy_execute(screen->run, &round, err) < 0)
		return -1;
	return deploy_print_result(screen, &round, err);
}

static int run_mode(struct deploy_screen *screen, struct err *err)
{
	const struct deploy_options *options = screen->options;
	const bool is_named = option_was_given(screen->context->words, "name");
	struct deploy_run *run = screen->run;

	if (options->files.count > 0)
		return run_files(screen, err);
	if (options->mode == DEPLOY_SHOW_VALUES)
		return print_values(screen, err);
	if (deploy_check(&run->request, err) < 0)
		return -1;
	strv_add(&run->sets, run->request.name);
	if (options->mode == DEPLOY_PRINT)
		return deploy_print_render(screen, err);
	if (options->secrets == DEPLOY_SECRETS_ONLY)
		return run_secrets_only(screen, err);
	/* `upgrade` has already warned about the tool that manages the StatefulSet. */
	if (!options->is_upgrade && deploy_find_owner(run, is_named, &screen->owner, err) < 0)
		return -1;
	return deploy_only_shows(run) ? deploy_show_stages(screen, err) : run_stages(screen, err);
}

/* ------------------------------------------------------------------------------------------------------- the run */

/*
 * If the error is about an option whose value came from the values file, adds a hint with the corresponding key in that
 * file.
 */
static void hint_key(const struct deploy_options *options, struct err *err)
{
	const struct option *option =
	    err->cause == ERR_CAUSE_OPTION ? option_find(deploy_option_table, err->detail, 0) : NULL;
	_cleanup_free_ char *text = NULL;

	if (!option || !option->key || !json_get(options->file.keys, option->key))
		return;
	text = xasprintf("--%s is \"%s\"", option->name, option->key);
	err_add_hint(err, "in the values file", text);
}

/*
 * Connects to Kubernetes, and sets the run's cluster. In two cases, the run works offline and keeps its cluster: with
 * --secrets=none, and when there is no kubeconfig but the run only prints objects that need no API server.
 */
static int connect_run(const struct deploy_screen *screen, const char *set_name, struct err *err)
{
	struct consul_cluster *cluster;

	if (screen->options->secrets == DEPLOY_SECRETS_NONE)
		return 0;
	if (connect_open(screen->context, &cluster, err) == 0)
		screen->run->cluster = connect_set(screen->context, set_name);
	else if (deploy_prints_on_client(screen->options) && err->cause == ERR_CAUSE_NO_KUBECONFIG)
		err_release(err);
	return err_is_set(err) ? -1 : 0;
}

int deploy_run(const struct cmd_context *context, const struct deploy_options *options, const char *set_name,
               int *ret_exit_code, struct err *err)
{
	const char *namespace_name = context->global->namespace_name;
	_cleanup_(cluster_release) struct consul_cluster nowhere =
	    cluster_make(NULL, namespace_name ? namespace_name : "default", set_name, NULL);
	_cleanup_(inputs_release) struct inputs inputs = { 0 };
	_cleanup_(deploy_run_release) struct deploy_run run = { .cluster = &nowhere };
	_cleanup_(deploy_screen_release) struct deploy_screen screen = { .context = context,
		                                                         .options = options,
		                                                         .run = &run };
	const int64_t now_s = clock_wall_s();

	if (read_inputs(options, now_s, &inputs, err) < 0 || connect_run(&screen, set_name, err) < 0)
		return -1;
	if (fill_run(&screen, &inputs, now_s, err) < 0)
		return -1;
	if (run_mode(&screen, err) < 0) {
		hint_key(options, err);
		return save_hint_undo(context, run.cluster, err);
	}
	*ret_exit_code = options->mode == DEPLOY_DIFF ? screen.exit_code : health_exit_code(run.verdict);
	return 0;
}
