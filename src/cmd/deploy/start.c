/* This file starts a run. It reads the files that the options refer to, builds the request, and chooses the mode. */
#include <assert.h>

#include "cmd/common/owner_notes.h"
#include "consul/manifest/managed_config.h"
#include "consul/manifest/user_config.h"
#include "modes.h"
#include "util/file.h"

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

static enum deploy_pause pause_of(const struct deploy_run *run)
{
	if (option_was_given(run->context->words, "pause"))
		return run->options->pause ? PAUSE_ASKED : PAUSE_NEVER;
	return PAUSE_ONCE;
}

static struct deploy_request request_of(const struct deploy_run *run, const struct inputs *inputs, int64_t now_s)
{
	const struct deploy_options *options = run->options;

	return (struct deploy_request){
		.connection = run->cluster->client ? cluster_target(run->cluster).connection : NULL,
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
		.does_not_wait = !options->wait && !deploy_only_shows(options),
		.pause = pause_of(run),
		.accepts_exposure = options->yes,
		.only_compares = options->mode == DEPLOY_DIFF,
		.only_renders = options->mode == DEPLOY_PRINT,
	};
}

static int choose_path(struct deploy_run *run, struct err *err)
{
	const struct deploy_options *options = run->options;
	const bool only_shows = deploy_only_shows(options);

	if (options->files.count > 0)
		return deploy_run_files(run, err);
	if (options->mode == DEPLOY_SHOW_VALUES)
		return deploy_show_values(run, err);
	if (deploy_check(&run->request, err) < 0)
		return -1;
	strv_add(&run->sets, run->request.name);
	if (options->mode == DEPLOY_PRINT)
		return deploy_print_render(run, err);
	if (options->secrets == DEPLOY_SECRETS_ONLY)
		return deploy_secrets_only(run, err);
	/* `upgrade` has already warned about the tool that manages the StatefulSet. */
	if (!options->is_upgrade &&
	    owner_before_deploy(run->context, &run->owner, &run->request.is_second_cluster, err) < 0)
		return -1;
	return only_shows ? deploy_show_stages(run, err) : deploy_run_stages(run, err);
}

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

static void run_release(struct deploy_run *run)
{
	struct strv *const lists[] = { &run->sets,      &run->history.steps, &run->said,        &run->validated,
		                       &run->unchecked, &run->written,       &run->client_steps };

	for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
		strv_release(lists[i]);
	strv_release(&run->saved_sets);
	strv_release(&run->access_steps);
	declaration_release(&run->clients);
	apply_list_release(&run->files);
	owner_release(&run->owner);
	free(run->asked_secret);
	cJSON_Delete(run->sent_set);
}

/*
 * Connects to Kubernetes, and sets run->cluster. In two cases, the run works offline and run->cluster stays unchanged:
 * with --secrets=none, and when there is no kubeconfig but the run only prints objects that need no API server.
 */
static int connect_run(struct deploy_run *run, const char *set_name, struct err *err)
{
	struct consul_cluster *cluster;

	if (run->options->secrets == DEPLOY_SECRETS_NONE)
		return 0;
	if (connect_open(run->context, &cluster, err) == 0)
		run->cluster = connect_set(run->context, set_name);
	else if (deploy_prints_on_client(run->options) && err->cause == ERR_CAUSE_NO_KUBECONFIG)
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
	_cleanup_(run_release) struct deploy_run run = { .context = context, .options = options, .cluster = &nowhere };
	const int64_t now_s = clock_wall_s();

	if (read_inputs(options, now_s, &inputs, err) < 0 || connect_run(&run, set_name, err) < 0)
		return -1;
	run.request = request_of(&run, &inputs, now_s);
	if (declaration_of_values(json_get(options->file.keys, DECLARATION_KEY), run.request.namespace_name,
	                          &run.clients, err) < 0)
		return err_wrap(err, "--values");
	if (choose_path(&run, err) < 0) {
		hint_key(options, err);
		return save_hint_undo(context, run.cluster, err);
	}
	*ret_exit_code = run.exit_code;
	return 0;
}
