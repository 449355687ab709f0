#include "consul/manifest/snapshot_pod.h"

#include "consul/manifest/pod.h"
#include "consul/manifest/values.h"
#include "consul/model/owners/injector.h"
#include "consul/model/labels.h"
#include "consul/model/ports.h"
#include "consul/model/tls/client_copy.h"
#include "kube/objects/containers.h"
#include "kube/objects/sidecar.h"
#include "util/json.h"
#include "util/str.h"

#define SAVE_CONTAINER   SNAPSHOT_POD_CONTAINER
#define TOKEN_DIRECTORY  "/consul/token"
#define CLAIM_DIRECTORY  "/snapshots"
#define REMOTE_DIRECTORY "/remote"

/* This annotation records that the user specified the pod's ServiceAccount. */
#define ANNOTATION_ACCOUNT MANIFEST_ANNOTATION_PREFIX "service-account"

/* A temporary pod is stopped after this time, even if the plugin's connection to it still appears to be open. */
enum { TEMPORARY_SECONDS = 24 * 3600 };

const struct keep_period_names keep_period_names[KEEP_PERIODS] = {
	[KEEP_DAILY] = { "daily", "keep-daily", "keepDaily", "KEEP_DAILY" },
	[KEEP_WEEKLY] = { "weekly", "keep-weekly", "keepWeekly", "KEEP_WEEKLY" },
	[KEEP_MONTHLY] = { "monthly", "keep-monthly", "keepMonthly", "KEEP_MONTHLY" },
};

static const char *unless_empty(const char *text)
{
	return str_is_empty(text) ? NULL : text;
}

/*
 * The selectors of Helm charts match servers only by the labels app.kubernetes.io/name and app.kubernetes.io/instance.
 * If deploy did not create the servers, the jobs get a different name label, so that they are not selected as servers.
 */
cJSON *snapshot_pod_labels(const struct schedule_settings *settings)
{
	cJSON *all = manifest_labels_of(settings->name);

	json_set(all, "app.kubernetes.io/component", json_string(SCHEDULE_COMPONENT));
	if (!manifest_is_ours(settings->set))
		json_set(all, "app.kubernetes.io/name", json_string("consul-snapshot"));
	return all;
}

/* Appends to `list` each item of `more` whose name is not in `list` yet. Frees `more`, and returns `list`. */
static cJSON *add_missing(cJSON *list, cJSON *more)
{
	JSON_FOR_EACH (item, more)
		if (!json_named(list, json_string_at(item, "name")))
			cJSON_AddItemToArray(list, cJSON_Duplicate(item, true));
	cJSON_Delete(more);
	return list;
}

/* The functions below are formatted to resemble the YAML that they produce. */
/* clang-format off */

static cJSON *shell_command(cJSON *script)
{
	return json_array(json_string("/bin/sh"), json_string("-c"), script);
}

static cJSON *common_environment(bool has_claim)
{
	return json_array(pod_env("TMPDIR", json_string("/tmp")),
			  pod_env("MESSAGE_FILE", json_string("/dev/termination-log")),
			  pod_env("CLAIM", has_claim ? json_string(CLAIM_DIRECTORY) : NULL));
}

/*
 * The addresses name no namespace, so that a copy of the CronJob in another namespace cannot reach these servers. A
 * certificate from another issuer may lack the short name, so it is verified against the Service's full name.
 */
static cJSON *way_to_servers(const struct schedule_settings *settings)
{
	const bool needs_full_name = settings->https && settings->publishes_ca != TRISTATE_YES;

	if (settings->environment)
		return cJSON_Duplicate(settings->environment, true);
	return json_array(
		pod_env("CONSUL_HTTP_ADDR", json_stringf("%s://%s-client:%d", settings->https ? "https" : "http",
							  settings->name, settings->https ? PORT_HTTPS : PORT_HTTP)),
		pod_env("SERVER_DOMAIN", json_string(settings->name)),
		pod_env("CONSUL_TLS_SERVER_NAME", needs_full_name
			? json_stringf("%s-client.%s.svc", settings->name, settings->namespace_name) : NULL),
		pod_env("CONSUL_CACERT", settings->https
			? json_string(SNAPSHOT_TLS_DIRECTORY "/" MANIFEST_KEY_AUTHORITY) : NULL));
}

/*
 * Returns the name of the volume with the TLS files, or NULL. The ConfigMap's volume has a different name, because
 * server-side apply cannot change the type of a volume that another field manager also owns.
 */
static const char *tls_volume_name(const struct schedule_settings *settings)
{
	if (settings->https && settings->publishes_ca == TRISTATE_YES)
		return SCHEDULE_CA_VOLUME;
	return settings->https || settings->files ? "tls" : NULL;
}

/*
 * Returns an environment variable with the container's memory limit. If the container has no limit, Kubernetes sets the
 * variable to the node's memory.
 */
static cJSON *variable_of_memory(void)
{
	return json_object("name", json_string("MEMORY_KIB"),
			   "valueFrom", json_object("resourceFieldRef", json_object("resource", json_string("limits.memory"),
										    "divisor", json_string("1Ki"), NULL), NULL),
			   NULL);
}

static cJSON *variable_of_holds(int64_t max_holds)
{
	return pod_env(SCHEDULE_MAX_HOLDS_VARIABLE,
		       max_holds == SCHEDULE_HOLDS_UNLIMITED ? json_string("all") : json_stringf("%lld", (long long)max_holds));
}

static cJSON *variable_of_series(const struct schedule_settings *settings, const char *name, const char *key)
{
	cJSON *source = json_object("name", json_stringf("%s" SERIES_SUFFIX, settings->name),
				    "key", json_stringf("%s%s", key, settings->namespace_name),
				    "optional", json_bool(true), NULL);

	return json_object("name", json_string(name), "valueFrom", json_object("configMapKeyRef", source, NULL), NULL);
}

/* This function takes ownership of script, environment and mounts. */
static cJSON *container(const struct schedule_settings *settings, const char *name, const char *image, cJSON *script,
			cJSON *environment, cJSON *mounts)
{
	cJSON *of_job = json_array(pod_env("CLUSTER", json_string(settings->name)),
				   pod_env("SERIES", str_is_empty(settings->remote.path) ? NULL : json_string(settings->series)),
				   pod_env("KEEP", json_stringf("%lld", (long long)settings->keep)),
				   variable_of_holds(settings->max_holds),
				   pod_field_env("JOB", "metadata.labels['controller-uid']"),
				   pod_field_env("RELEASED", "metadata.annotations['" SCHEDULE_ANNOTATION_RELEASED "']"),
				   pod_field_env("RESTORED", "metadata.annotations['" SCHEDULE_ANNOTATION_RESTORED "']"));

	if (settings->shares_series)
		add_missing(of_job, json_array(pod_env("SHARES_SERIES", json_string("true")),
					       variable_of_series(settings, "OWN_SERIES", SERIES_KEY_OWN),
					       variable_of_series(settings, "FORMER_SERIES", SERIES_KEY_FORMER)));
	else if (!str_is_empty(settings->remote.path) && settings->series)
		add_missing(of_job, json_array(pod_env("SERIES_NAMESPACE", json_string(settings->namespace_name)),
					       pod_field_env("POD_NAMESPACE", "metadata.namespace")));
	for (enum keep_period period = 0; period < KEEP_PERIODS; period++)
		if (settings->periods[period] > 0)
			cJSON_AddItemToArray(of_job, pod_env(keep_period_names[period].variable,
							     json_stringf("%lld", (long long)settings->periods[period])));
	return json_object(
		"name", json_string(name),
		"image", json_string(image),
		"command", shell_command(script),
		"env", add_missing(add_missing(of_job, environment), common_environment(settings->has_claim)),
		"securityContext", settings->set ? NULL : pod_container_security(),
		"resources", cJSON_Duplicate(settings->resources, true),
		"terminationMessagePolicy", json_string("FallbackToLogsOnError"),
		"volumeMounts", add_missing(json_array(settings->has_claim ? pod_mount("snapshots", CLAIM_DIRECTORY, false) : NULL,
						       pod_mount("tmp", "/tmp", false)),
					    mounts),
		NULL);
}

static cJSON *save_container(const struct schedule_settings *settings, bool stores)
{
	const char *tls = tls_volume_name(settings);

	return container(
		settings, SAVE_CONTAINER, settings->image,
		json_stringf("%s%s%s%s%s%ssave\n%s", snapshot_script_common, snapshot_script_rehearsal, snapshot_script_content,
			     snapshot_script_save, stores ? snapshot_script_retention : "",
			     stores ? snapshot_script_store : "", stores ? "store\n" : ""),
		add_missing(way_to_servers(settings), json_array(
			pod_env("CONSUL_HTTP_TOKEN_FILE", settings->acls ? json_string(TOKEN_DIRECTORY "/" MANIFEST_KEY_TOKEN) : NULL),
			pod_env("VERIFY", json_string(settings->verifies ? "true" : "false")),
			variable_of_memory(),
			pod_env("REHEARSAL_PORT", json_stringf("%d", REHEARSAL_PORT)))),
		json_array(tls ? pod_mount(tls, SNAPSHOT_TLS_DIRECTORY, true) : NULL,
			   settings->acls ? pod_mount("token", TOKEN_DIRECTORY, true) : NULL));
}

static cJSON *upload_container(const struct schedule_settings *settings)
{
	const struct snapshot_remote *remote = &settings->remote;
	const char *secret = unless_empty(remote->secret);
	cJSON *json = container(
		settings, SCHEDULE_UPLOAD, str_is_empty(remote->image) ? RCLONE_IMAGE : remote->image,
		json_stringf("%s%s%s%sstore\n", snapshot_script_common, snapshot_script_retention, snapshot_script_remote,
			     snapshot_script_store),
		json_array(pod_env("REMOTE", json_string(remote->path)),
			   pod_env("REMOTE_SETTINGS", json_string(REMOTE_DIRECTORY)),
			   pod_env("PRUNE_REMOTE", settings->spares_remote ? json_string("false") : NULL),
			   pod_env("HOME", json_string("/tmp"))),
		json_array(secret ? pod_mount("remote", REMOTE_DIRECTORY, true) : NULL));

	if (secret)
		json_set(json, "envFrom", json_array(json_object("secretRef", json_object("name", json_string(secret), NULL), NULL)));
	return json;
}

/*
 * Returns a volume with one key of a Secret. If the pod has an fsGroup, only the file's owner and group may read the
 * file. Without an fsGroup, the file keeps the default mode, because the pod's user is not in the file's group and
 * could not read it otherwise.
 */
static cJSON *secret_volume(const struct schedule_settings *settings, const char *name, const char *secret, const char *key)
{
	bool has_group = manifest_is_ours(settings->set) || json_at(settings->set, "spec.template.spec.securityContext.fsGroup");

	return json_object(
		"name", json_string(name),
		"secret", json_object(
			"secretName", json_string(secret),
			"defaultMode", has_group ? json_int(MODE_GROUP_READ) : NULL,
			"items", json_array(pod_key_file(key, key)),
			NULL),
		NULL);
}

static cJSON *authority_volume(const struct schedule_settings *settings)
{
	_cleanup_json_ cJSON *values = values_of(settings->set);
	_cleanup_free_ char *secret = values_tls_secret(values, settings->name);

	if (settings->publishes_ca != TRISTATE_YES)
		return secret_volume(settings, "tls", secret, MANIFEST_KEY_AUTHORITY);
	return json_object(
		"name", json_string(SCHEDULE_CA_VOLUME),
		"configMap", json_object("name", json_stringf("%s" AUTHORITY_CONFIGMAP_SUFFIX, settings->name), NULL),
		NULL);
}

/*
 * The volume for the remote storage's Secret is marked as optional, although the Secret is required. The reason is that
 * a failed mount does not appear in the pod's status. With an optional volume, a missing Secret makes envFrom fail
 * instead, and the pod's status shows that error.
 */
static cJSON *volumes(const struct schedule_settings *settings, const char *remote_secret)
{
	_cleanup_free_ char *of_token = xasprintf("%s-snapshot", settings->name);

	return json_array(
		settings->has_claim ? json_object("name", json_string("snapshots"),
						  "persistentVolumeClaim", json_object(
							"claimName", json_stringf("%s-snapshots", settings->name), NULL),
						  NULL) : NULL,
		pod_empty_dir("tmp"),
		settings->https ? authority_volume(settings) : NULL,
		settings->files ? json_object("name", json_string("tls"),
					      "projected", json_object("sources", cJSON_Duplicate(settings->files, true), NULL),
					      NULL) : NULL,
		settings->acls ? secret_volume(settings, "token", of_token, MANIFEST_KEY_TOKEN) : NULL,
		remote_secret ? json_object("name", json_string("remote"),
					    "secret", json_object("secretName", json_string(remote_secret),
								  "optional", json_bool(true), NULL),
					    NULL) : NULL);
}

/*
 * Returns the basic pod template of a job. If the user has specified a ServiceAccount, the pod gets the label
 * azure.workload.identity/use, because Azure gives a pod the identity of its ServiceAccount only with that label.
 */
static cJSON *plain_template(const struct schedule_settings *settings)
{
	const bool uploads = !str_is_empty(settings->remote.path);
	const char *account = unless_empty(settings->remote.account);
	const cJSON *of_servers = json_at(settings->set, "spec.template.spec");
	cJSON *labels = snapshot_pod_labels(settings);

	json_set(labels, "azure.workload.identity/use", account ? json_string("true") : NULL);
	return json_object(
		"metadata", kube_without_sidecars(json_object(
			"labels", labels,
			"annotations", account ? json_object(ANNOTATION_ACCOUNT, json_string(account), NULL) : NULL,
			NULL)),
		"spec", json_object(
			"restartPolicy", json_string("Never"),
			"automountServiceAccountToken", json_bool(false),
			"enableServiceLinks", json_bool(false),
			"serviceAccountName", account ? json_string(account) : json_copy_at(of_servers, "serviceAccountName"),
			"securityContext", of_servers ? NULL : pod_security(!settings->assigns_ids),
			"initContainers", uploads ? json_array(save_container(settings, false)) : NULL,
			"containers", json_array(uploads ? upload_container(settings) : save_container(settings, true)),
			"volumes", volumes(settings, uploads ? unless_empty(settings->remote.secret) : NULL),
			NULL),
		NULL);
}

/* clang-format on */

cJSON *snapshot_pod_template(const struct schedule_settings *settings)
{
	cJSON *template = plain_template(settings);

	if (injector_shares_label(settings->set))
		injector_add_label(json_member(template, "metadata"));
	values_add_to_pod(settings->set, SETTING_SNAPSHOT_JOBS, template);
	return template;
}

/* ------------------------------------------------------------------------------------ from a template */

static const char *variable(const cJSON *of_container, const char *name)
{
	return json_string_at(json_named(json_get(of_container, "env"), name), "value");
}

struct schedule_settings snapshot_pod_settings(const cJSON *template)
{
	const cJSON *save = kube_any_named_container(template, SAVE_CONTAINER);
	const cJSON *upload = kube_any_named_container(template, SCHEDULE_UPLOAD);
	const cJSON *all = json_at(template, "spec.volumes");
	const char *address = variable(save, "CONSUL_HTTP_ADDR");
	struct schedule_settings settings = {
		.image = json_string_at(save, "image"),
		.verifies = str_equal(variable(save, "VERIFY"), "true"),
		.is_of_earlier_release = save && !variable(save, "VERIFY"),
		.judges_by_size = save && !json_named(json_get(save, "env"), "RELEASED"),
		.max_holds = manifest_max_holds_of(template),
		.spares_remote = str_equal(variable(upload, "PRUNE_REMOTE"), "false"),
		.series = variable(save, "SERIES"),
		.shares_series = variable(save, "SHARES_SERIES"),
		.has_claim = json_named(all, "snapshots"),
		.acls = json_named(all, "token"),
		.https = address && str_starts_with(address, "https:"),
		.publishes_ca = tristate_of(json_named(all, SCHEDULE_CA_VOLUME)),
		.remote = { .path = manifest_remote_of(template),
		            .secret = json_string_at(json_named(all, "remote"), "secret.secretName"),
		            .account = json_string_at(template, "metadata.annotations|" ANNOTATION_ACCOUNT),
		            .image = json_string_at(upload, "image") },
	};

	if (str_to_int64(variable(save, "KEEP"), &settings.keep) < 0)
		settings.keep = 0;
	for (enum keep_period period = 0; period < KEEP_PERIODS; period++)
		if (str_to_int64(variable(save, keep_period_names[period].variable), &settings.periods[period]) < 0)
			settings.periods[period] = 0;
	return settings;
}

bool snapshot_pod_is_copied(const cJSON *template, const char *namespace_name)
{
	const cJSON *save = kube_any_named_container(template, SAVE_CONTAINER);
	const char *origin = variable(save, "SERIES_NAMESPACE"), *address = variable(save, "CONSUL_HTTP_ADDR");
	_cleanup_free_ char *domain = xasprintf(".%s.svc:", namespace_name);

	if (origin)
		return !str_equal(origin, namespace_name);
	/* The jobs of earlier releases have the namespace in their address. */
	return address && strstr(address, ".svc:") && !strstr(address, domain);
}

/*
 * Returns a copy of a list of volumes or mounts, without the job's PVC, token, TLS files and remote settings. The
 * entries that are named in `wanted` are kept, and "tls" also stands for the CA's ConfigMap. Volumes that users have
 * added are also kept.
 */
static cJSON *only_for(const cJSON *list, const char *const *wanted)
{
	static const char *const of_job[] = { "snapshots", "tls", "token", "remote", NULL };
	cJSON *kept = cJSON_CreateArray();

	JSON_FOR_EACH (item, list) {
		const char *name = json_string_at(item, "name");

		if (str_equal(name, SCHEDULE_CA_VOLUME))
			name = "tls";
		if (str_is_one_of(name, wanted) || !str_is_one_of(name, of_job))
			cJSON_AddItemToArray(kept, cJSON_Duplicate(item, true));
	}
	return kept;
}

static cJSON *temporary_scripts(const char *const *scripts)
{
	_cleanup_buf_ struct buf text = BUF_TEXT;

	buf_addf(&text, "%s%s%s", snapshot_script_common, snapshot_script_temporary, snapshot_script_content);
	for (const char *const *script = scripts; *script; script++)
		buf_adds(&text, *script);
	return json_string(buf_text(&text));
}

cJSON *snapshot_pod_temporary(const cJSON *template, enum snapshot_pod_use use)
{
	static const struct {
		const char *container, *volumes[3], *scripts[5]; /* Both lists end with NULL. */
	} uses[] = {
		[SNAPSHOT_POD_SERVERS] = { SAVE_CONTAINER,
		                           { "tls" },
		                           { snapshot_script_rehearsal, snapshot_script_save } },
		[SNAPSHOT_POD_REHEARSAL] = { SAVE_CONTAINER, { NULL }, { snapshot_script_rehearsal } },
		[SNAPSHOT_POD_CLAIM] = { SAVE_CONTAINER,
		                         { "snapshots" },
		                         { snapshot_script_retention, snapshot_script_store, snapshot_script_undo } },
		[SNAPSHOT_POD_REMOTE] = { SCHEDULE_UPLOAD,
		                          { "remote" },
		                          { snapshot_script_retention, snapshot_script_remote, snapshot_script_undo } },
		[SNAPSHOT_POD_PLACES] = { SCHEDULE_UPLOAD,
		                          { "snapshots", "remote" },
		                          { snapshot_script_retention, snapshot_script_remote, snapshot_script_store,
		                            snapshot_script_undo } },
		[SNAPSHOT_POD_PLAIN] = { SAVE_CONTAINER, { NULL }, { NULL } },
	};
	const cJSON *like = kube_any_named_container(template, uses[use].container);
	cJSON *spec = json_copy_at(template, "spec"), *only = cJSON_Duplicate(like, true);
	cJSON *scripts = temporary_scripts(uses[use].scripts);
	cJSON *environment = add_missing(json_array(pod_env(SNAPSHOT_POD_SCRIPTS, scripts)), json_copy_at(like, "env"));

	/*
	 * A temporary pod that lists snapshots must agree with the schedule's jobs on which snapshots are held
	 * (protected from deletion). Jobs from earlier plugin releases have no variable SCHEDULE_MAX_HOLDS_VARIABLE,
	 * and do not limit the number of holds. If the variable is missing, it is therefore set to
	 * SCHEDULE_HOLDS_UNLIMITED.
	 */
	environment = add_missing(environment, json_array(variable_of_holds(SCHEDULE_HOLDS_UNLIMITED)));
	json_set(only, "name", json_string(SNAPSHOT_POD_CONTAINER));
	json_set(only, "command", shell_command(json_string("eval \"$" SNAPSHOT_POD_SCRIPTS "\"; wait_while_held")));
	json_set(only, "env",
	         add_missing(environment, common_environment(str_is_one_of("snapshots", uses[use].volumes))));
	json_set(only, "volumeMounts", only_for(json_get(like, "volumeMounts"), uses[use].volumes));
	json_set(spec, "initContainers", NULL);
	json_set(spec, "containers", json_array(only));
	json_set(spec, "volumes", only_for(json_at(template, "spec.volumes"), uses[use].volumes));
	json_set(spec, "activeDeadlineSeconds", json_int(TEMPORARY_SECONDS));
	json_set(spec, "terminationGracePeriodSeconds", json_int(1));
	return json_object("metadata", json_copy_at(template, "metadata"), "spec", spec, NULL);
}
