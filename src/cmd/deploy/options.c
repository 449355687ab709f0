#include "cmd/deploy.h"

#include <assert.h>

#include "cmd/common/snapshot_first.h"
#include "tasks/deploy/files.h"
#include "consul/model/tokens/declaration.h"
#include "util/file.h"

/* The file can be twice as large as the limit for the stored values, because the file can contain comments. */
#define VALUES_FILE_MAX (2 * VALUES_TEXT_MAX)

static const char *const deploy_output_choices[] = { "yaml", "json", "name", NULL };
static const char *const show_choices[] = { "false", "true", "all", NULL };
static const char *const secrets_choices[] = { "all", "none", "only", NULL };

#define DEPLOY_OPTION(...) OPTION(struct deploy_options, __VA_ARGS__)

/*
 * These options describe the wanted cluster. Further options of this kind come from settings_table
 * (consul/manifest/settings.h).
 */
static const struct option cluster_options[] = {
	DEPLOY_OPTION(values_paths, OPTION_LIST, "values", .value_name = "FILE", .complete = COMPLETE_FILE,
	              .help = "Values file (YAML or JSON), or - for standard input. Can be repeated. "
	                      "Options override the files. See `kubectl consul explain values`."),
	CMD_OPTION_FILE(struct deploy_options, config_path, "set-config",
	                "Additional Consul settings in HCL or JSON: a file, - for standard input, or text "
	                "('log_level = \"DEBUG\"'). Replaces all earlier additional settings; {} removes them. "
	                "Consul validates them before any restart."),
	DEPLOY_OPTION(no_tls, OPTION_FLAG, "no-tls", .help = "Do not encrypt RPC and the HTTP API."),
	DEPLOY_OPTION(no_acls, OPTION_FLAG, "no-acls",
	              .help = "Let anyone who can reach the servers read and write all data."),
	DEPLOY_OPTION(no_backups, OPTION_FLAG, "no-backups",
	              .help = "Do not create the daily snapshot schedule. An existing schedule is kept."),
	CMD_OPTION_FILE(struct deploy_options, authority.certificate, "tls-ca-cert",
	                "Certificate (PEM) of your own CA. By default, a new CA is created."),
	CMD_OPTION_FILE(struct deploy_options, authority.key, "tls-ca-key",
	                "Unencrypted private key (PEM) of your own CA. The key is not stored."),
	CMD_OPTION_FILE(struct deploy_options, license_path, "license-file",
	                "Consul Enterprise license file to store in the Secret NAME-license. To renew the "
	                "license, pass the new file. A renewal does not restart the servers."),
	DEPLOY_OPTION(reset_acls, OPTION_FLAG, "reset-acls",
	              .help = "Replace a lost management token by resetting Consul's ACL bootstrap, and revoke the old "
	                      "one. Requires the pods/exec permission."),
	DEPLOY_OPTION(files, OPTION_LIST, "filename", .letter = 'f', .value_name = "FILE", .complete = COMPLETE_FILE,
	              .help = "Apply the objects in this YAML or JSON file or directory instead of the built-in "
	                      "objects, and wait for their Consul servers. Use - for standard input. Can be repeated."),
	DEPLOY_OPTION(recursive, OPTION_FLAG, "recursive", .letter = 'R',
	              .help = "Process the directory used in -f, --filename recursively."),
	DEPLOY_OPTION(force_conflicts, OPTION_FLAG, "force-conflicts",
	              .help = "Overwrite fields that another tool has set, except the replica count."),
	{ 0 },
};

static const struct option run_options[] = {
	DEPLOY_OPTION(preflight, OPTION_FLAG, "preflight",
	              .help = "Only run the preflight checks. A new image is tested in a temporary pod."),
	DEPLOY_OPTION(skip_preflight, OPTION_FLAG, "skip-preflight", .help = "Skip the preflight checks."),
	CMD_OPTION_DRY_RUN(struct deploy_options, dry_run),
	DEPLOY_OPTION(output, OPTION_CHOICE, "output", .letter = 'o', .choices = deploy_output_choices,
	              .wrong_choice = CMD_WRONG_OUTPUT("json,name,yaml"),
	              .help = "Only print the objects, as yaml, json, or name. See also --secrets."),
	DEPLOY_OPTION(secrets, OPTION_CHOICE, "secrets", .choices = secrets_choices,
	              .help = "-o prints Secrets only with \"all\". For GitOps, \"none\" reads no cluster, and "
	                      "\"only\" creates just the Secrets."),
	DEPLOY_OPTION(wait, OPTION_FLAG, "wait", .default_text = "true",
	              .help = "Wait until all servers are voters, then show their health. Without --timeout, wait as "
	                      "long as the servers make progress. Replacing running servers requires --wait."),
	CMD_OPTION_FILE(struct deploy_options, undo.file, "snapshot",
	                "Save a snapshot, with all of Consul's secrets, to this new file first."),
	DEPLOY_OPTION_NO_UNDO,
	DEPLOY_OPTION(yes, OPTION_FLAG, "yes", .letter = 'y',
	              .help = "Do not ask for confirmation, for example before removing servers."),
	DEPLOY_OPTION_PAUSE,
	DEPLOY_OPTION(show_values, OPTION_CHOICE, "show-values", .choices = show_choices, .default_text = "false",
	              .bare_text = "true",
	              .help = "Only print the cluster's values, as a file for --values. With \"all\", include the "
	                      "replicas, image, TLS, ACLs, volumes and snapshot schedule."),
	DEPLOY_OPTION(values_schema, OPTION_FLAG, "values-schema",
	              .help = "Only print the JSON schema of a values file, for editors."),
	DEPLOY_OPTION(via_versions, OPTION_FLAG, "via-versions",
	              .help = "Upgrade through intermediate versions if a direct upgrade is refused."),
	DEPLOY_OPTION(force, OPTION_FLAG, "force",
	              .help = "Proceed even if Consul does not support the upgrade or downgrade."),
	{ 0 },
};

static const struct option diff_options[] = {
	DEPLOY_OPTION(
	    via_versions, OPTION_FLAG, "via-versions",
	    .help = "Show an upgrade through intermediate versions, as `upgrade --via-versions` would perform it."),
	DEPLOY_OPTION(force, OPTION_FLAG, "force",
	              .help = "Show the differences even if Consul does not support the upgrade or downgrade."),
	DEPLOY_OPTION(skip_preflight, OPTION_FLAG, "skip-preflight", .help = "Skip the preflight checks."),
	DEPLOY_OPTION_NO_UNDO,
	{ 0 },
};

const struct option_group deploy_option_groups[] = {
	{ "Common options", "replicas image values dry-run" },
	{ "Settings and storage",
	  "datacenter mesh metrics set-config storage-size storage-class no-backups show-values values-schema" },
	{ "Security", "acls no-acls acl-default-policy tls no-tls tls-ca-cert tls-ca-key cluster-domain reset-acls" },
	{ "How the command runs",
	  "yes snapshot no-undo wait pause preflight skip-preflight force-conflicts via-versions force" },
	{ "Manifests and GitOps", "output secrets filename recursive" },
	{ "Consul Enterprise", "license-file license-secret" },
	{ 0 },
};

struct option deploy_option_table[DEPLOY_OPTIONS_MAX], diff_option_table[DEPLOY_OPTIONS_MAX];

static struct option *append(struct option *next, const struct option *options)
{
	while (options->name)
		*next++ = *options++;
	return next;
}

static void fill_table(struct option *table, const struct option *own)
{
	struct option *next = table;

	FOR_EACH_OPTION_SETTING (setting) {
		*next = *setting->field.option;
		next->offset += offsetof(struct deploy_options, given);
		if (str_equal(next->name, "replicas"))
			next->complete = COMPLETE_SIZE;
		if (str_equal(next->name, "storage-class"))
			next->complete = COMPLETE_STORAGE_CLASS;
		next++;
	}
	next = append(append(next, cluster_options), own);
	assert(next < table + DEPLOY_OPTIONS_MAX);
}

/* The tables are filled at startup, because C cannot concatenate arrays at compile time. */
__attribute__((constructor)) static void fill_tables(void)
{
	fill_table(deploy_option_table, run_options);
	fill_table(diff_option_table, diff_options);
}

const struct values_options deploy_file_options[] = {
	{ .table = schedule_option_table,
	  .group = SCHEDULE_KEY,
	  .help = "Save snapshots regularly, as with `kubectl consul snapshot schedule`." },
	{ 0 },
};

/* ------------------------------------------------------------------------------- combinations */

/* Returns the first option in the NULL-terminated list `names` that the user specified, or NULL if there is none. */
static const char *first_given(const struct cmd_context *context, const char *const *names)
{
	while (*names && !option_was_given(context->words, *names))
		names++;
	return *names;
}

/* The two options in each pair are mutually exclusive. */
static const struct {
	const char *one;
	const char *other;
} exclusive[] = {
	{ "preflight", "skip-preflight" },    { "tls", "no-tls" },
	{ "tls-ca-cert", "no-tls" },          { "via-versions", "force" },
	{ "license-file", "license-secret" }, { "acls", "no-acls" },
	{ "acl-default-policy", "no-acls" },
};

/*
 * Returns whether the user specified the option. A flag that was set to false, as in --tls=false, is treated as not
 * specified.
 */
static bool is_on(const struct cmd_context *context, const char *name)
{
	const struct option *option = option_find(deploy_option_table, name, 0);
	const void *member = (const char *)context->options + option->offset;

	if (!option_was_given(context->words, name) || option->kind != OPTION_FLAG)
		return option_was_given(context->words, name);
	return option->key ? *(const enum tristate *)member == TRISTATE_YES : *(const bool *)member;
}

static int check_pairs(const struct cmd_context *context, struct err *err)
{
	for (size_t i = 0; i < ARRAY_SIZE(exclusive); i++)
		if (is_on(context, exclusive[i].one) && is_on(context, exclusive[i].other))
			return err_set(err, ERR_USAGE, "--%s and --%s cannot be combined", exclusive[i].one,
			               exclusive[i].other);
	if (is_on(context, "tls-ca-cert") && option_was_given(context->words, "tls") && !is_on(context, "tls"))
		return err_set(err, ERR_USAGE, "--tls-ca-cert and --tls=false cannot be combined");
	if (option_was_given(context->words, "acl-default-policy") && option_was_given(context->words, "acls") &&
	    !is_on(context, "acls"))
		return err_set(err, ERR_USAGE, "--acl-default-policy and --acls=false cannot be combined");
	return 0;
}

/* Returns whether the option applies only to the objects that the plugin generates, and not to objects from -f. */
static bool is_built_in(const struct option *option)
{
	static const char *const others[] = { "set-config", "no-tls",      "no-acls",    "no-backups",
		                              "reset-acls", "tls-ca-cert", "tls-ca-key", "license-file",
		                              "values",     "secrets",     NULL };

	return option->key || str_is_one_of(option->name, others);
}

/* Each of these options performs one task, and cannot be combined with options that change the cluster's settings. */
static const char *const alone[] = { "show-values", "values-schema", NULL };

static int check_alone(const struct cmd_context *context, struct err *err)
{
	const char *one = first_given(context, alone);

	for (const struct option *option = deploy_option_table; one && option->name; option++)
		if (is_built_in(option) && option_was_given(context->words, option->name))
			return err_set(err, ERR_USAGE, "--%s cannot be used with --%s; run them as separate commands",
			               option->name, one);
	return 0;
}

/*
 * Checks the options that are used with --secrets. The output of --secrets=none must depend only on the command line
 * and the values file, so the namespace must not come from a kubeconfig.
 */
static int check_secrets(const struct cmd_context *context, struct err *err)
{
	const struct deploy_options *options = context->options;

	if (options->secrets == DEPLOY_SECRETS_ONLY && (options->mode != DEPLOY_APPLY || options->undo.file))
		return err_set(err, ERR_USAGE, "--secrets=only cannot be used with -o, --preflight or --snapshot");
	if (options->secrets != DEPLOY_SECRETS_NONE)
		return 0;
	if (options->mode != DEPLOY_PRINT || options->dry_run == CMD_DRY_RUN_SERVER || !context->global->namespace_name)
		return err_set(err, ERR_USAGE,
		               "--secrets=none prints objects without contacting a cluster: specify -o yaml and -n "
		               "NAMESPACE, and omit --dry-run=server");
	if (options->file.is_blank)
		return err_set(err, ERR_CONFIG,
		               "--values: the file is empty; to use only the defaults, write {} in the file");
	return 0;
}

static int check(const struct cmd_context *context, struct err *err)
{
	const struct deploy_options *options = context->options;
	const char *given = NULL;

	for (const struct option *option = deploy_option_table; !given && option->name; option++)
		if (is_built_in(option) && option_was_given(context->words, option->name))
			given = option->name;
	if (!given)
		given = first_given(context, alone);
	if (!given && option_was_given(context->words, "name"))
		given = "name";
	if (options->files.count > 0 && given)
		return err_set(err, ERR_USAGE, "--%s cannot be used with -f: set it in the files%s", given,
		               options->values_paths.count > 0 ? "" : ". " DEPLOY_FILES_HINT);
	if (check_pairs(context, err) < 0)
		return -1;
	if (!options->authority.certificate != !options->authority.key)
		return err_set(err, ERR_USAGE, "--tls-ca-cert and --tls-ca-key must be used together");
	if (options->via_versions && !options->given.image && options->files.count == 0 &&
	    context->words->operands.count == 0)
		return err_set(err, ERR_USAGE, "--via-versions needs --image or -f");
	if (options->via_versions && !options->wait && option_was_given(context->words, "wait"))
		return err_set(err, ERR_USAGE,
		               "--via-versions cannot be combined with --wait=false, because each upgrade must finish "
		               "before the next one starts");
	if (save_check_undo(&options->undo, err) < 0)
		return -1;
	return check_alone(context, err) < 0 ? -1 : check_secrets(context, err);
}

static enum deploy_mode mode_of(const struct cmd_context *context)
{
	const struct deploy_options *options = context->options;

	if (options->values_schema)
		return DEPLOY_SCHEMA;
	if (options->show_values)
		return DEPLOY_SHOW_VALUES;
	if (option_was_given(context->words, "output"))
		return DEPLOY_PRINT;
	if (options->diff)
		return DEPLOY_DIFF;
	return options->preflight ? DEPLOY_PREFLIGHT : DEPLOY_APPLY;
}

/* Returns whether the run prints generated manifests, and the user has not said whether they include Secrets. */
static bool omits_secrets(const struct cmd_context *context)
{
	const struct deploy_options *options = context->options;

	if (options->mode != DEPLOY_PRINT || options->output == DEPLOY_OUTPUT_NAME)
		return false;
	return options->files.count == 0 && !option_was_given(context->words, "secrets");
}

/*
 * Returns whether the command line overrides the value that the values file sets for the option `name`, either with the
 * same option or with a conflicting option.
 */
static bool is_overruled(const struct cmd_context *context, const char *name)
{
	const struct option_words *words = context->words;

	for (size_t i = 0; i < ARRAY_SIZE(exclusive); i++)
		if ((str_equal(name, exclusive[i].one) && is_on(context, exclusive[i].other)) ||
		    (str_equal(name, exclusive[i].other) && is_on(context, exclusive[i].one)))
			return true;
	if (str_equal(name, "acl-default-policy") && option_was_given(words, "acls") && !is_on(context, "acls"))
		return true;
	return option_was_given(words, name) ||
	       (str_equal(name, "acls") && option_was_given(words, "acl-default-policy"));
}

static bool is_standard_input(const char *path)
{
	return str_equal(path, "-") || str_equal(path, "/dev/stdin");
}

static int check_standard_input(const struct deploy_options *options, struct err *err)
{
	size_t readers = is_standard_input(options->config_path);

	ARRAY_FOR_EACH (path, options->values_paths.items, options->values_paths.count)
		readers += is_standard_input(*path);
	if (readers > 1)
		return err_set(err, ERR_USAGE,
		               "standard input can be read only once: pass - to only one --values or --set-config");
	return 0;
}

static int read_values(struct deploy_options *options, struct err *err)
{
	_cleanup_strv_ struct strv strings = STRV_INIT;
	_cleanup_free_ struct values_source *sources = NULL;
	size_t count = 0;

	if (check_standard_input(options, err) < 0)
		return -1;
	ARRAY_FOR_EACH (path, options->values_paths.items, options->values_paths.count) {
		_cleanup_buf_ struct buf text = BUF_INIT(VALUES_FILE_MAX);
		char *name, *contents;
		size_t length;

		if (file_read_text(str_equal(*path, "-") ? "/dev/stdin" : *path, &text, err) < 0)
			return err_wrap(err, "--values");
		length = text.len;
		contents = buf_detach(&text);
		name = str_visible(*path, 512);
		*ARRAY_PUSH(sources, count) = (struct values_source){ name, contents, length };
		strv_take(&strings, name);
		strv_take(&strings, contents);
	}
	return values_parse_all(sources, count, deploy_file_options, &options->file, err);
}

/* Prometheus cannot scrape servers without metrics. */
static int imply_metrics(struct deploy_options *options, struct err *err)
{
	const cJSON *prometheus = json_at(options->file.keys, DECLARATION_KEY ".prometheus");

	if (!prometheus || cJSON_IsFalse(prometheus))
		return 0;
	if (options->given.metrics == TRISTATE_NO)
		return err_set(err, ERR_CONFIG, "--values: \"" DECLARATION_KEY ".prometheus\" needs \"metrics: true\"");
	options->given.metrics = TRISTATE_YES;
	if (!json_get(options->file.keys, "metrics"))
		json_set(options->file.keys, "metrics", json_string("true"));
	return 0;
}

/*
 * Reads the values file, and sets the options that its keys correspond to. Keys that the command line overrides are
 * removed from options->file.keys.
 */
static int take_file(const struct cmd_context *context, struct deploy_options *options, struct option_words *words,
                     struct err *err)
{
	_cleanup_(option_words_release) struct option_words of_schedule = OPTION_WORDS_INIT;
	const cJSON *schedule;

	if (read_values(options, err) < 0)
		return -1;
	for (const struct option *option = deploy_option_table; option->name; option++) {
		const char *text = option->key ? json_string_at(options->file.keys, option->key) : NULL;

		if (text && is_overruled(context, option->name))
			json_set(options->file.keys, option->key, NULL);
		else if (text && option_give(option, options, text, words, err) < 0)
			return -1;
	}
	if (str_equal(json_string_at(options->file.keys, "acls"), "false") &&
	    json_get(options->file.keys, "aclDefaultPolicy"))
		return err_set(err, ERR_CONFIG, "--values: \"aclDefaultPolicy\" needs \"acls: true\"");
	if (imply_metrics(options, err) < 0)
		return -1;
	schedule = json_get(options->file.keys, SCHEDULE_KEY);
	options->schedule.request.is_of_file = schedule;
	for (const struct option *option = schedule_option_table; option->name; option++) {
		const char *text = option->key ? json_string_at(schedule, option->key) : NULL;

		if (text && option_give(option, &options->schedule, text, &of_schedule, err) < 0)
			return -1;
	}
	schedule_note_given(&options->schedule.request, &of_schedule);
	/* Overriding the file would omit the CronJob from a render, and a sync would then delete the schedule. */
	if (options->no_backups && schedule && !options->schedule.remove)
		return err_set(err, ERR_USAGE,
		               "--no-backups and \"" SCHEDULE_KEY "\" in the --values file cannot be combined");
	return schedule_check_options(&options->schedule, err) < 0 ? err_wrap(err, "--values: " SCHEDULE_KEY) : 0;
}

int deploy_options_read(const struct cmd_context *context, struct deploy_options *ret_options, struct err *err)
{
	_cleanup_(option_words_release) struct option_words words = OPTION_WORDS_INIT;
	struct cmd_context whole = *context;

	*ret_options = *(const struct deploy_options *)context->options;
	/*
	 * --wait defaults to true. The default is set here so that it also applies to `upgrade` and `diff`, whose
	 * option tables have no --wait.
	 */
	ret_options->wait |= !option_was_given(context->words, "wait");
	/*
	 * --values cannot be combined with -f or with the options in the array `alone`. If the user has combined them,
	 * do not read the values file, so that an error in the file does not hide the usage error.
	 */
	if (ret_options->values_paths.count > 0 && ret_options->files.count == 0 && !first_given(context, alone)) {
		strv_add_all(&words.given, &context->words->given);
		if (take_file(context, ret_options, &words, err) < 0)
			return -1;
		whole.words = &words;
	}
	whole.options = ret_options;
	ret_options->mode = mode_of(&whole);
	if (check(&whole, err) < 0)
		return -1;
	if (ret_options->no_tls)
		ret_options->given.tls = TRISTATE_NO;
	if (ret_options->no_acls)
		ret_options->given.acls = TRISTATE_NO;
	if (omits_secrets(&whole))
		ret_options->secrets = DEPLOY_SECRETS_OMITTED;
	return 0;
}

bool deploy_prints_on_client(const struct deploy_options *options)
{
	return options->mode == DEPLOY_PRINT && options->dry_run == CMD_DRY_RUN_CLIENT && options->files.count == 0;
}
