#include "cmd/deploy.h"

#include <assert.h>
#include <string.h>

#include "cmd/common/snapshot_first.h"
#include "consul/manifest/manifest.h"
#include "consul/manifest/user_config.h"
#include "consul/model/labels.h"
#include "run.h"
#include "util/file.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

static const char *const deploy_output_choices[] = { "yaml", "json", "name", NULL };
static const char *const show_choices[] = { "false", "true", "all", NULL };
static const char *const secrets_choices[] = { "all", "none", "only", NULL };
static const char *const policy_choices[] = { "allow", "deny", NULL };
const char *const deploy_client_choices[] = { "agent", "dataplane", "helm", NULL };

#define DEPLOY_OPTION(...) OPTION(struct deploy_options, __VA_ARGS__)

const struct option deploy_option_table[] = {
	DEPLOY_OPTION(values_path, OPTION_STRING, "values", .value_name = "FILE", .complete = COMPLETE_FILE,
	              .help = "Values file (YAML or JSON), or - for standard input. Options override the file. See "
	                      "`kubectl consul explain values`."),
	DEPLOY_OPTION(replicas, OPTION_INT, "replicas", .key = "replicas", .min = 1, .max = MANIFEST_REPLICAS_MAX,
	              .value_name = "N", .complete = COMPLETE_SIZE,
	              .help =
	                  "Number of servers, usually 3 (the default) or 5. An existing cluster is scaled after all "
	                  "other changes, as by `kubectl consul scale`."),
	DEPLOY_OPTION(image, OPTION_STRING, "image", .key = "image", .value_name = "IMAGE",
	              .help =
	                  "Container image of the servers, or only a version such as 1.21. Defaults to " MANIFEST_IMAGE
	                  " for a new cluster."),
	DEPLOY_OPTION(acls, OPTION_FLAG, "acls", .key = "acls",
	              .help = "Enable ACLs. The management token is stored in the Secret NAME-acl-bootstrap, where "
	                      "other commands read it. An existing cluster allows requests without a token until you "
	                      "set --acl-default-policy deny."),
	DEPLOY_OPTION(mesh, OPTION_FLAG, "mesh", .key = "mesh",
	              .help = "Enable the service mesh: Consul's CA for services and client agents, and gRPC ports for "
	                      "consul-dataplane. A change restarts the servers."),
	DEPLOY_OPTION(metrics, OPTION_FLAG, "metrics", .key = "metrics",
	              .help = "Enable metrics for Prometheus. A change restarts the servers. See `kubectl consul "
	                      "explain monitoring`."),
	DEPLOY_OPTION(
	    storage_size, OPTION_STRING, "storage-size", .key = "storageSize", .value_name = "SIZE",
	    .help = "Size of each server's volume, " MANIFEST_STORAGE_SIZE
	            " by default. Existing volumes are expanded if possible, or else replaced. Volumes cannot shrink."),
	DEPLOY_OPTION(storage_class, OPTION_STRING, "storage-class", .key = "storageClass", .value_name = "NAME",
	              .complete = COMPLETE_STORAGE_CLASS,
	              .help = "StorageClass of the volumes. Defaults to the default StorageClass. A change replaces "
	                      "the existing volumes, one at a time."),
	DEPLOY_OPTION(preflight, OPTION_FLAG, "preflight",
	              .help = "Only run the preflight checks. A new image is tested in a temporary pod."),
	CMD_OPTION_DRY_RUN(struct deploy_options, dry_run),
	DEPLOY_OPTION(output, OPTION_CHOICE, "output", .letter = 'o', .choices = deploy_output_choices,
	              .wrong_choice = CMD_WRONG_OUTPUT("json,name,yaml"),
	              .help = "Only print the objects, as yaml, json, or name. For a new cluster, the output includes "
	                      "its keys and tokens. Existing Secrets are omitted."),
	DEPLOY_OPTION(secrets, OPTION_CHOICE, "secrets", .choices = secrets_choices, .default_text = "all",
	              .help = "For GitOps. \"none\" makes -o print reproducible objects without keys. \"only\" creates "
	                      "and renews the keys. See `kubectl consul explain gitops`."),
	DEPLOY_OPTION(wait, OPTION_FLAG, "wait", .default_text = "true",
	              .help = "Wait until all servers are voters, then show their health. Without --timeout, wait as "
	                      "long as the servers make progress. Replacing running servers requires --wait."),
	DEPLOY_OPTION(snapshot_path, OPTION_STRING, "snapshot", .value_name = "FILE", .complete = COMPLETE_FILE,
	              .help = "Save a snapshot to this new file before changing an existing cluster. The file contains "
	                      "all secrets stored in Consul."),

	DEPLOY_OPTION(tls, OPTION_FLAG, "tls", .key = "tls", .heading = "TLS, keys and tokens",
	              .help = "Encrypt RPC and the HTTP API (the default for a new cluster). Enabling TLS in an "
	                      "existing cluster restarts each server three times."),
	DEPLOY_OPTION(no_tls, OPTION_FLAG, "no-tls", .help = "Do not encrypt RPC and the HTTP API."),
	DEPLOY_OPTION(acl_default_policy, OPTION_CHOICE, "acl-default-policy", .key = "aclDefaultPolicy",
	              .choices = policy_choices,
	              .help = "Policy for requests that no ACL rule covers: deny (the default for a new cluster) or "
	                      "allow. Implies --acls. A change restarts the servers."),
	DEPLOY_OPTION(reset_acls, OPTION_FLAG, "reset-acls",
	              .help = "Replace a lost management token by resetting Consul's ACL bootstrap. Requires the "
	                      "pods/exec permission. Other tokens remain valid."),
	DEPLOY_OPTION(authority.certificate, OPTION_STRING, "tls-ca-cert", .value_name = "FILE",
	              .complete = COMPLETE_FILE,
	              .help = "Certificate (PEM) of your own CA. By default, a new CA is created."),
	DEPLOY_OPTION(authority.key, OPTION_STRING, "tls-ca-key", .value_name = "FILE", .complete = COMPLETE_FILE,
	              .help = "Unencrypted private key (PEM) of your own CA. The key is not stored."),
	DEPLOY_OPTION(cluster_domain, OPTION_STRING, "cluster-domain", .key = "clusterDomain", .value_name = "DOMAIN",
	              .help = "Kubernetes DNS domain for the names in the server certificate, " CERTIFICATE_DOMAIN
	                      " by default. To change it later, use `rotate certs`."),

	DEPLOY_OPTION(files, OPTION_LIST, "filename", .heading = "Custom manifests and other options", .letter = 'f',
	              .value_name = "FILE", .complete = COMPLETE_FILE,
	              .help = "Apply the objects in this YAML or JSON file or directory instead of the built-in "
	                      "objects, and wait for their Consul servers. Use - for standard input. Can be repeated."),
	DEPLOY_OPTION(recursive, OPTION_FLAG, "recursive", .letter = 'R',
	              .help = "Process the directory used in -f, --filename recursively."),
	DEPLOY_OPTION(config_path, OPTION_STRING, "set-config", .value_name = "FILE", .complete = COMPLETE_FILE,
	              .help = "Additional Consul settings in HCL or JSON: a file, - for standard input, or text "
	                      "('log_level = \"DEBUG\"'). Replaces earlier additional settings; {} removes them. "
	                      "Consul validates the settings before servers restart."),
	DEPLOY_OPTION(show_values, OPTION_CHOICE, "show-values", .choices = show_choices, .default_text = "false",
	              .bare_text = "true",
	              .help = "Only print the cluster's values, as a file for --values. With =all, include the number "
	                      "of servers, image, TLS, ACLs, volumes and schedule."),
	DEPLOY_OPTION(values_schema, OPTION_FLAG, "values-schema",
	              .help = "Only print the JSON schema of a values file, for editors."),
	DEPLOY_OPTION(yes, OPTION_FLAG, "yes", .letter = 'y',
	              .help = "Do not ask for confirmation, for example before removing servers or settings made by "
	                      "users and other tools."),
	DEPLOY_OPTION(datacenter, OPTION_STRING, "datacenter", .key = "datacenter", .value_name = "NAME",
	              .help =
	                  "Name of the Consul datacenter. Default: " MANIFEST_DATACENTER ". Cannot be changed later."),
	DEPLOY_OPTION(license_path, OPTION_STRING, "license-file", .value_name = "FILE", .complete = COMPLETE_FILE,
	              .help = "Consul Enterprise license file to store in the Secret NAME-license. To renew the "
	                      "license, pass the new file. No server restarts for a renewal."),
	DEPLOY_OPTION(license_secret, OPTION_STRING, "license-secret", .key = "licenseSecret", .value_name = "NAME",
	              .help = "Existing Secret with the Enterprise license in the key \"" MANIFEST_KEY_LICENSE "\"."),
	DEPLOY_OPTION(force_conflicts, OPTION_FLAG, "force-conflicts",
	              .help = "Overwrite fields that another tool has set to other values. The number of servers is "
	                      "never overwritten."),
	DEPLOY_OPTION(skip_preflight, OPTION_FLAG, "skip-preflight",
	              .help = "Skip the preflight checks, for example if nodes will be added later."),

	/* Other commands do these jobs: src/manual/compatibility.md lists them. */
	DEPLOY_OPTION(diff, OPTION_FLAG, "diff", .hidden = true),
	DEPLOY_OPTION(print_client, OPTION_CHOICE, "print-client", .choices = deploy_client_choices, .hidden = true),
	DEPLOY_OPTION(rollback, OPTION_FLAG, "rollback", .hidden = true),
	DEPLOY_OPTION(via_versions, OPTION_FLAG, "via-versions", .hidden = true),
	DEPLOY_OPTION(force, OPTION_FLAG, "force", .hidden = true),
	DEPLOY_OPTION(rotate_certs, OPTION_FLAG, "rotate-certs", .hidden = true),
	DEPLOY_OPTION(rotate_authority, OPTION_FLAG, "rotate-ca", .hidden = true),
	DEPLOY_OPTION(rotate_gossip_key, OPTION_FLAG, "rotate-gossip-key", .hidden = true),
	DEPLOY_OPTION(key_in_use_path, OPTION_STRING, "tls-ca-key-in-use", .complete = COMPLETE_FILE, .hidden = true),
	{ 0 },
};

const struct values_options deploy_file_options[] = {
	{ .table = deploy_option_table },
	{ .table = schedule_option_table,
	  .group = SCHEDULE_KEY,
	  .help = "Save snapshots regularly, as with `kubectl consul snapshot schedule`." },
	{ 0 },
};

/* ------------------------------------------------------------------------------- combinations */

/* The first of names that was given; NULL: none. */
static const char *first_given(const struct cmd_context *context, const char *const *names, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (option_was_given(context->words, names[i]))
			return names[i];
	return NULL;
}

/* Pairs that exclude each other. */
static const struct {
	const char *one;
	const char *other;
} exclusive[] = {
	{ "preflight", "skip-preflight" },    { "tls", "no-tls" },
	{ "tls-ca-cert", "no-tls" },          { "via-versions", "force" },
	{ "license-file", "license-secret" }, { "rollback", "rotate-certs" },
	{ "rollback", "rotate-ca" },          { "rollback", "rotate-gossip-key" },
	{ "print-client", "rollback" },       { "print-client", "rotate-certs" },
	{ "print-client", "rotate-ca" },      { "print-client", "rotate-gossip-key" },
	{ "print-client", "output" },         { "print-client", "diff" },
	{ "print-client", "dry-run" },        { "print-client", "preflight" },
};

/* --tls=false is not. */
static bool is_on(const struct cmd_context *context, const char *name)
{
	const struct option *option = option_find(deploy_option_table, name, 0);

	return option_was_given(context->words, name) &&
	       (option->kind != OPTION_FLAG || *((const bool *)context->options + option->offset));
}

/* --tls=false is --no-tls. */
static enum tristate tls_wanted(const struct cmd_context *context)
{
	const struct deploy_options *options = context->options;

	if (options->tls)
		return DEPLOY_YES;
	return options->no_tls || option_was_given(context->words, "tls") ? DEPLOY_NO : TRISTATE_UNSET;
}

static int check_pairs(const struct cmd_context *context, struct err *err)
{
	for (size_t i = 0; i < ARRAY_SIZE(exclusive); i++)
		if (is_on(context, exclusive[i].one) && is_on(context, exclusive[i].other))
			return err_set(err, ERR_USAGE, "--%s and --%s cannot be combined", exclusive[i].one,
			               exclusive[i].other);
	if (is_on(context, "tls-ca-cert") && tls_wanted(context) == DEPLOY_NO)
		return err_set(err, ERR_USAGE, "--tls-ca-cert and --tls=false cannot be combined");
	if (option_was_given(context->words, "acl-default-policy") && option_was_given(context->words, "acls") &&
	    !is_on(context, "acls"))
		return err_set(err, ERR_USAGE, "--acl-default-policy and --acls=false cannot be combined");
	return 0;
}

/* Options for the built-in objects. */
static const char *const built_in[] = {
	"replicas",       "image",  "storage-size", "storage-class",      "datacenter",  "set-config", "tls",
	"no-tls",         "acls",   "reset-acls",   "cluster-domain",     "tls-ca-cert", "tls-ca-key", "license-file",
	"license-secret", "values", "mesh",         "acl-default-policy", "metrics",     "secrets"
};
/* Options that do one thing only. */
static const char *const alone[] = { "rollback",    "rotate-certs",  "rotate-ca",   "rotate-gossip-key",
	                             "show-values", "values-schema", "print-client" };

static int check_alone(const struct cmd_context *context, struct err *err)
{
	const struct deploy_options *options = context->options;
	const char *one = first_given(context, alone, ARRAY_SIZE(alone));
	bool rotates = options->rotate_certs || options->rotate_authority || options->rotate_gossip_key;

	for (size_t i = 0; one && i < ARRAY_SIZE(built_in); i++) {
		bool signs =
		    ((options->rotate_certs || str_equal(one, "print-client")) &&
		     str_starts_with(built_in[i], "tls-ca-")) ||
		    ((options->rotate_certs || options->rotate_authority) && str_equal(built_in[i], "cluster-domain"));

		if (option_was_given(context->words, built_in[i]) && !signs)
			return err_set(err, ERR_USAGE, "--%s cannot be used with --%s, which changes nothing else",
			               built_in[i], one);
	}
	if (options->key_in_use_path && !options->rotate_certs && !options->rotate_authority)
		return err_set(err, ERR_USAGE, "--tls-ca-key-in-use needs --rotate-certs or --rotate-ca");
	if (rotates && options->snapshot_path)
		return err_set(err, ERR_USAGE, "--%s does not change Consul's data: it cannot be used with --snapshot",
		               one);
	if (rotates && (options->preflight || options->diff || options->dry_run != CMD_DRY_RUN_NONE ||
	                option_was_given(context->words, "output")))
		return err_set(err, ERR_USAGE, "--%s cannot be used with --preflight, --diff, --dry-run or -o", one);
	return 0;
}

/* A render depends on its command and its file alone, also not on the namespace of a kubeconfig. */
static int check_secrets(const struct cmd_context *context, struct err *err)
{
	const struct deploy_options *options = context->options;

	if (options->secrets == DEPLOY_SECRETS_ONLY && (options->mode != DEPLOY_APPLY || options->snapshot_path))
		return err_set(err, ERR_USAGE,
		               "--secrets=only cannot be used with -o, --preflight, --diff or --snapshot");
	if (options->secrets != DEPLOY_SECRETS_NONE)
		return 0;
	if (options->mode != DEPLOY_PRINT || options->dry_run == CMD_DRY_RUN_SERVER || !context->global->namespace_name)
		return err_set(err, ERR_USAGE,
		               "--secrets=none prints objects and asks no cluster: give -o yaml and -n NAMESPACE, and "
		               "no --dry-run=server");
	if (options->file.is_blank)
		return err_set(err, ERR_CONFIG,
		               "--values: the file is empty; for a cluster with only the defaults, write {} into it");
	return 0;
}

static int check(const struct cmd_context *context, struct err *err)
{
	const struct deploy_options *options = context->options;
	const char *given = first_given(context, built_in, ARRAY_SIZE(built_in));

	if (!given)
		given = first_given(context, alone, ARRAY_SIZE(alone));
	if (!given && option_was_given(context->words, "name"))
		given = "name";
	if (options->files.count > 0 && given)
		return err_set(err, ERR_USAGE, "--%s cannot be used with -f: set it in the files%s", given,
		               options->values_path ? "" : ". " DEPLOY_FILES_HINT);
	if (check_pairs(context, err) < 0)
		return -1;
	if (!options->authority.certificate != !options->authority.key)
		return err_set(err, ERR_USAGE, "--tls-ca-cert and --tls-ca-key must be used together");
	if (options->authority.certificate && options->rotate_authority)
		return err_set(err, ERR_USAGE,
		               "--rotate-ca creates a CA: to change to the one in --tls-ca-cert, use --rotate-certs");
	if (options->via_versions && !options->image && options->files.count == 0 &&
	    context->words->operands.count == 0)
		return err_set(err, ERR_USAGE, "--via-versions needs --image or -f");
	if (options->via_versions && !options->wait && option_was_given(context->words, "wait"))
		return err_set(err, ERR_USAGE, "--via-versions waits for each version: omit --wait=false");
	if (options->snapshot_path && save_check_path(options->snapshot_path, err) < 0)
		return -1;
	return check_alone(context, err) < 0 ? -1 : check_secrets(context, err);
}

static enum deploy_acls wanted_acls(const struct cmd_context *context)
{
	static const enum deploy_acls policies[] = { DEPLOY_ACLS_ALLOW, DEPLOY_ACLS_DENY };
	const struct deploy_options *options = context->options;

	if (option_was_given(context->words, "acl-default-policy"))
		return policies[options->acl_default_policy];
	if (!option_was_given(context->words, "acls"))
		return DEPLOY_ACLS_AS_IS;
	return options->acls ? DEPLOY_ACLS_ON : DEPLOY_ACLS_OFF;
}

static enum tristate wanted_flag(const struct cmd_context *context, const char *name)
{
	if (!option_was_given(context->words, name))
		return TRISTATE_UNSET;
	return is_on(context, name) ? DEPLOY_YES : DEPLOY_NO;
}

static enum deploy_mode mode_of(const struct cmd_context *context)
{
	const struct deploy_options *options = context->options;

	if (options->values_schema)
		return DEPLOY_SCHEMA;
	if (options->show_values)
		return DEPLOY_SHOW_VALUES;
	if (option_was_given(context->words, "print-client"))
		return DEPLOY_PRINT_CLIENT;
	if (options->rotate_certs || options->rotate_authority || options->rotate_gossip_key)
		return DEPLOY_ROTATE;
	if (option_was_given(context->words, "output"))
		return DEPLOY_PRINT;
	if (options->diff)
		return DEPLOY_DIFF;
	return options->preflight ? DEPLOY_PREFLIGHT : DEPLOY_APPLY;
}

/* Whether the command line says what this option would. */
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

/* Gives the file's keys as options. Those that are overruled are removed from it. */
static int take_file(const struct cmd_context *context, struct deploy_options *options, struct option_words *words,
                     struct err *err)
{
	_cleanup_(option_words_release) struct option_words of_schedule = OPTION_WORDS_INIT;
	const cJSON *schedule;

	if (deploy_read_values(options->values_path, &options->file, err) < 0)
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
	schedule = json_get(options->file.keys, SCHEDULE_KEY);
	options->schedule.request.is_of_file = schedule;
	for (const struct option *option = schedule_option_table; option->name; option++) {
		const char *text = option->key ? json_string_at(schedule, option->key) : NULL;

		if (text && option_give(option, &options->schedule, text, &of_schedule, err) < 0)
			return -1;
	}
	schedule_note_given(&options->schedule.request, &of_schedule);
	return schedule_check_options(&options->schedule, err) < 0 ? err_wrap(err, "--values: " SCHEDULE_KEY) : 0;
}

int deploy_options_read(const struct cmd_context *context, struct deploy_options *ret_options, struct err *err)
{
	_cleanup_(option_words_release) struct option_words words = OPTION_WORDS_INIT;
	struct cmd_context whole = *context;

	*ret_options = *(const struct deploy_options *)context->options;
	/* The default of a row that the tables of `upgrade` and `diff` do not have. */
	ret_options->wait |= !option_was_given(context->words, "wait");
	/* Where the file cannot be used, the error is about the options. */
	if (ret_options->values_path && ret_options->files.count == 0 &&
	    !first_given(context, alone, ARRAY_SIZE(alone))) {
		strv_add_all(&words.given, &context->words->given);
		if (take_file(context, ret_options, &words, err) < 0)
			return -1;
		whole.words = &words;
	}
	whole.options = ret_options;
	ret_options->mode = mode_of(&whole);
	ret_options->wants_tls = tls_wanted(&whole);
	ret_options->wants_mesh = wanted_flag(&whole, "mesh");
	ret_options->wants_metrics = wanted_flag(&whole, "metrics");
	ret_options->wants_acls = wanted_acls(&whole);
	return check(&whole, err);
}

/* ------------------------------------------------------------------------------------------- files */

/* The settings themselves have "=" or "{"; a file may have them in its name. */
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
		err_set(err, ERR_CONFIG, "it is empty; to remove the settings: --set-config '{}'");
	else if (user_config_from_text(buf_text(&text), ret_extra, err) == 0)
		return 0;
	return is_settings(value) ? err_wrap(err, "--set-config") : err_wrap(err, "--set-config %s", value);
}

/* Without the white space around it, such as the end of the last line. */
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
	return end > begin ? 0 : err_set(err, ERR_CONFIG, "--license-file %s: there is no license in it", path);
}

int deploy_inputs_read(const struct deploy_options *options, int64_t now_s, struct deploy_inputs *ret, struct err *err)
{
	if (key_files_read_authority(&options->authority, now_s, &ret->authority, err) < 0)
		return -1;
	if (options->license_path && read_license(options->license_path, &ret->license, err) < 0)
		return -1;
	if (options->config_path && read_extra(options->config_path, &ret->extra, err) < 0)
		return -1;
	if (ret->extra && json_get(options->file.values, "config"))
		return err_set(err, ERR_USAGE, "--set-config and \"config\" in the --values file cannot be combined");
	return 0;
}

void deploy_inputs_release(struct deploy_inputs *inputs)
{
	key_pair_release(&inputs->authority);
	free_secret(inputs->license);
	apply_list_release(&inputs->objects);
	cJSON_Delete(inputs->extra);
	*inputs = (struct deploy_inputs)DEPLOY_INPUTS_INIT;
}

void deploy_options_request(struct deploy_run *run, int64_t now_s)
{
	const struct deploy_options *options = run->options;
	const struct deploy_inputs *inputs = &run->inputs;

	run->request = (struct deploy_request){
		.connection = run->cluster->client ? cluster_target(run->cluster).connection : NULL,
		.namespace_name = run->cluster->namespace_name,
		.name = run->cluster->name,
		.image = options->image,
		.datacenter = options->datacenter,
		.storage_size = options->storage_size,
		.storage_class = options->storage_class,
		.replicas = options->replicas,
		.extra = inputs->extra,
		.values = options->file.values,
		.keys = options->file.keys,
		.has_blank_file = options->file.is_blank,
		.overwrites = options->force_conflicts,
		.tls = options->wants_tls,
		.acls = options->wants_acls,
		.mesh = options->wants_mesh,
		.metrics = options->wants_metrics,
		.reset_acls = options->reset_acls,
		.license = inputs->license,
		.license_secret = options->license_secret,
		.authority = inputs->authority.certificate ? &inputs->authority : NULL,
		.cluster_domain = options->cluster_domain,
		.needs_servers = options->via_versions || options->snapshot_path,
		.now_s = now_s,
	};
}
