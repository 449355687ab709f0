/* This file builds the pod in which Consul validates a configuration, and runs the check in a server or in that pod. */
#include "tasks/deploy/validate.h"

#include <string.h>

#include "consul/agent/pod_command.h"
#include "consul/manifest/manifest.h"
#include "consul/manifest/pod.h"
#include "consul/manifest/user_config.h"
#include "consul/manifest/values.h"
#include "consul/model/owners/injector.h"
#include "consul/model/labels.h"
#include "consul/observe/diagnostics/not_ready_reason.h"
#include "consul/run/poller.h"
#include "kube/objects/containers.h"
#include "kube/objects/objects.h"
#include "kube/objects/sidecar.h"
#include "kube/rest/resource.h"
#include "kube/rest/patch.h"
#include "util/buf.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/random.h"
#include "util/str.h"

#define CHECK_CONTAINER "check"
#define CHECK_DIRECTORY "/consul/check"
/*
 * This is the pod's activeDeadlineSeconds. Kubernetes stops the pod after this time, even if the plugin fails to delete
 * it.
 */
#define LIFE_SECONDS 600
#define WORDS_SHOWN  ((size_t)400)
/*
 * These are exit codes of the pod's shell. EXIT_LACKS means that a program for the servers' probe is missing. The other
 * two are the POSIX codes for a program that cannot be executed or was not found.
 */
#define EXIT_LACKS     72
#define EXIT_NOT_RUN   126
#define EXIT_NOT_FOUND 127

/* The output of `consul validate` contains this prefix before the errors. */
#define FAILED "Config validation failed: "

void validation_release(struct validation *validation)
{
	/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): the analyzer misses that the pointer is cleared below */
	free(validation->words);
	*validation = (struct validation)VALIDATION_INIT;
}

/* ------------------------------------------------------------------------------------ configuration */

/* "server" and "bind_addr" are added because the real servers get them as the arguments -server and -bind. */
int validate_files(const cJSON *set, struct validate_files *ret)
{
	_cleanup_json_ cJSON *server = NULL, *extra = NULL;
	_cleanup_err_ struct err unreadable = ERR_INIT;

	if (manifest_configuration(json_at(set, "spec.template"), &server, &extra, &unreadable) < 0 || !server)
		return -1;
	json_set(server, "server", json_bool(true));
	json_set(server, "bind_addr", json_string("127.0.0.1"));
	*ret = (struct validate_files){ .server = json_text(server),
		                        .extra = user_config_text(extra),
		                        .extra_name = user_config_file(extra) };
	return 0;
}

void validate_files_release(struct validate_files *files)
{
	free(files->server);
	free(files->extra);
	*files = (struct validate_files){ 0 };
}

static const char *settings_of(const cJSON *set)
{
	const char *text = json_string_at(set, "spec.template.metadata.annotations|" MANIFEST_ANNOTATION_SETTINGS);

	return text ? text : "{}";
}

bool validate_is_needed(const cJSON *set, const cJSON *live)
{
	const char *image = json_string_at(manifest_consul_container(set), "image");
	const char *former = json_string_at(manifest_consul_container(live), "image");

	return image && (!str_equal(image, former) || !str_equal(settings_of(set), settings_of(live)));
}

/* ------------------------------------------------------------------------------------------ command */

static bool is_shell(const char *program)
{
	static const char *const shells[] = { "sh", "ash", "bash", "dash", NULL };
	const char *slash = program ? strrchr(program, '/') : NULL;

	return program && str_is_one_of(slash ? slash + 1 : program, shells);
}

/*
 * Returns the shell that the container's probes, hooks or command use, or NULL if there is none. The result is borrowed
 * from container.
 */
static const char *shell_of(const cJSON *container)
{
	static const char *const infos[] = { "readinessProbe.exec.command",      "livenessProbe.exec.command",
		                             "startupProbe.exec.command",        "lifecycle.preStop.exec.command",
		                             "lifecycle.postStart.exec.command", "command" };

	for (size_t i = 0; i < ARRAY_SIZE(infos); i++) {
		const char *program = cJSON_GetStringValue(json_first(json_at(container, infos[i])));

		if (is_shell(program))
			return program;
	}
	return NULL;
}

/*
 * Returns the Consul executable as the server's command specifies it, for example "/opt/consul". The default is
 * "consul".
 */
static const char *consul_of(const cJSON *container)
{
	const char *program = cJSON_GetStringValue(json_first(json_get(container, "command")));

	return program && str_ends_with(program, "/consul") ? program : "consul";
}

/*
 * Returns a shell script that checks for the required programs. The script prints the first missing program (for
 * example "curl or wget") and exits. If none is missing, it executes its arguments.
 */
static char *script(const char *const *programs)
{
	struct buf text = BUF_TEXT;

	buf_addf(&text,
	         "need() {\n"
	         "  for program; do command -v \"$program\" >/dev/null && return; done\n"
	         "  echo \"$1${2:+ or $2}\"\n"
	         "  exit %d\n"
	         "}\n",
	         EXIT_LACKS);
	for (size_t i = 0; programs && programs[i]; i++)
		buf_addf(&text, "need %s\n", programs[i]);
	buf_adds(&text, "exec \"$0\" \"$@\"\n");
	return buf_detach(&text);
}

/*
 * Returns the pod's command, which runs `consul validate`. has_config is false for servers that deploy did not create,
 * because their configuration is stored elsewhere. In that case, the command only runs `consul version`.
 */
static cJSON *command(const cJSON *set, bool has_config)
{
	const cJSON *of_server = manifest_consul_container(set);
	const char *shell = shell_of(of_server);
	_cleanup_free_ char *text = script(manifest_probe_needs(set));
	cJSON *words =
	    shell ? json_array(json_string(shell), json_string("-c"), json_string(text)) : cJSON_CreateArray();

	cJSON_AddItemToArray(words, json_string(consul_of(of_server)));
	cJSON_AddItemToArray(words, json_string(has_config ? "validate" : "version"));
	if (has_config)
		cJSON_AddItemToArray(words, json_string(CHECK_DIRECTORY));
	return words;
}

/* ---------------------------------------------------------------------------------------------- pod */

/* The following functions are formatted like the YAML that they produce. */
/* clang-format off */

static cJSON *check_volume(const struct validate_files *files)
{
	return json_object(
		"name", json_string("check"),
		"downwardAPI", json_object(
			"items", json_array(pod_annotation_file(MANIFEST_ANNOTATION_SERVER, MANIFEST_SERVER_FILE),
					    pod_annotation_file(MANIFEST_ANNOTATION_SETTINGS, files->extra_name)),
			NULL),
		NULL);
}

static cJSON *container(const cJSON *set, bool has_config)
{
	const cJSON *of_server = manifest_consul_container(set);

	return json_object("name", json_string(CHECK_CONTAINER),
			   "image", json_copy_at(of_server, "image"),
			   "imagePullPolicy", json_copy_at(of_server, "imagePullPolicy"),
			   "command", command(set, has_config),
			   "terminationMessagePolicy", json_string("FallbackToLogsOnError"),
			   "volumeMounts", json_array(has_config ? pod_mount("check", CHECK_DIRECTORY, false) : NULL, pod_mount("tmp", "/tmp", false)),
			   NULL);
}

/* The pod must not have the servers' labels, because their Services and PodDisruptionBudget would select it. */
static cJSON *metadata(const struct validate_pod_options *options, const char *name, const struct validate_files *files)
{
	return json_object(
		"name", json_string(name),
		"namespace", json_string(options->namespace_name),
		"labels", json_object("app.kubernetes.io/name", json_string("consul-check"),
				      "app.kubernetes.io/instance", json_string(options->set_name),
				      "app.kubernetes.io/managed-by", json_string(MANIFEST_MANAGED_BY),
				      NULL),
		"annotations", files ? json_object(MANIFEST_ANNOTATION_SERVER, json_string(files->server),
						   MANIFEST_ANNOTATION_SETTINGS, json_string(files->extra),
						   NULL)
				     : NULL,
		NULL);
}

/* clang-format on */

/*
 * Returns the pod's spec. It omits everything that only servers need: their data, keys, other containers, and
 * anti-affinity.
 */
static cJSON *pod_spec(const struct validate_pod_options *options, const struct validate_files *files)
{
	/*
	 * These fields are copied explicitly from the servers' pod spec. A values file cannot set them, but other tools
	 * can.
	 */
	static const char *const kept[] = { "schedulerName", "os", "enableServiceLinks" };
	const cJSON *of_servers = json_at(options->set, "spec.template.spec");
	cJSON *spec = json_object("restartPolicy", json_string("Never"), "activeDeadlineSeconds",
	                          json_int(LIFE_SECONDS), "terminationGracePeriodSeconds", json_int(1),
	                          "automountServiceAccountToken", json_bool(false), NULL);

	for (size_t i = 0; i < ARRAY_SIZE(kept); i++)
		json_set(spec, kept[i], json_copy_at(of_servers, kept[i]));
	if (options->has_account)
		json_set(spec, "serviceAccountName", json_copy_at(of_servers, "serviceAccountName"));
	json_set(spec, "containers", json_array(container(options->set, files != NULL)));
	json_set(spec, "volumes", json_array(files ? check_volume(files) : NULL, pod_empty_dir("tmp")));
	return spec;
}

cJSON *validate_pod(const struct validate_pod_options *options, const char *name)
{
	_cleanup_(validate_files_release) struct validate_files files = { 0 };
	const struct validate_files *found = validate_files(options->set, &files) == 0 ? &files : NULL;
	cJSON *own = kube_without_sidecars(metadata(options, name, found));
	cJSON *pod = json_object("apiVersion", json_string("v1"), "kind", json_string("Pod"), "metadata", own, "spec",
	                         pod_spec(options, found), NULL);

	if (injector_shares_label(options->set))
		injector_add_label(own);
	values_add_to_pod(options->set, SETTING_IMAGE_CHECK, pod);
	return pod;
}

/* ------------------------------------------------------------------------------------------- result */

/*
 * Extracts the error messages from Consul's output, as a new string. Consul prints "failed to parse FILE: 1 error
 * occurred:", followed by one line starting with "*" for each error. The first line is dropped, because FILE is only a
 * temporary file and its name would not help the user.
 */
char *validate_message(const char *text)
{
	const char *begin = strstr(text, FAILED);
	_cleanup_strv_ struct strv lines = STRV_INIT, errors = STRV_INIT;
	_cleanup_free_ char *joined = NULL;

	begin = begin ? begin + strlen(FAILED) : text;
	strv_split(&lines, begin, '\n');
	for (size_t i = 0; i < lines.count; i++) {
		const char *line = lines.items[i] + strspn(lines.items[i], " \t");

		if (str_starts_with(line, "* "))
			strv_take(&errors, str_trim(line + 2, strlen(line + 2)));
	}
	joined = errors.count > 0 ? strv_join(&errors, "; ", "; ") : str_one_line(begin, strlen(begin));
	return str_visible(joined, WORDS_SHOWN);
}

static void set(struct validation *validation, enum validate_outcome outcome, char *words)
{
	validation->outcome = outcome;
	replace_string(&validation->words, words);
}

static void set_unfit(struct validation *validation, const char *program)
{
	_cleanup_free_ char *shown = str_visible(program, WORDS_SHOWN);

	set(validation, VALIDATE_UNFIT, xasprintf("it has no %s, which the servers' probes need", shown));
}

static const cJSON *command_of(const cJSON *pod)
{
	return json_get(kube_named_container(pod, CHECK_CONTAINER), "command");
}

/*
 * Returns the shell in the pod's command if message reports that the container runtime did not find it. Otherwise,
 * returns NULL. The result is borrowed from pod.
 */
static const char *missing_shell(const cJSON *pod, const char *message)
{
	const char *program = cJSON_GetStringValue(json_first(command_of(pod)));

	if (!is_shell(program) || !message || !strstr(message, program))
		return NULL;
	return strstr(message, "not found") || strcasestr(message, "no such file") ? program : NULL;
}

/*
 * Returns whether the pod runs `consul version` instead of `consul validate`, as it does for servers that deploy did
 * not create. The plugin does not know how such servers start Consul, so a failure of the command does not prove that
 * the image is unusable.
 */
static bool only_starts(const cJSON *pod)
{
	const cJSON *words = command_of(pod);

	return str_equal(cJSON_GetStringValue(cJSON_GetArrayItem(words, cJSON_GetArraySize(words) - 1)), "version");
}

static void read_end(const cJSON *pod, const cJSON *terminated, struct validation *ret_validation)
{
	const char *message = json_string_at(terminated, "message"), *reason = json_string_at(terminated, "reason");
	_cleanup_free_ char *line = str_one_line(message ? message : "", message ? strlen(message) : 0);
	bool did_not_start = str_equal(reason, "StartError") || str_equal(reason, "ContainerCannotRun");
	int64_t exit_code = json_int_at(terminated, "exitCode", 1);

	if (exit_code == 0)
		set(ret_validation, VALIDATE_ACCEPTED, NULL);
	else if (message && strstr(message, FAILED))
		set(ret_validation, VALIDATE_REFUSED, validate_message(message));
	else if (did_not_start && missing_shell(pod, message))
		set_unfit(ret_validation, missing_shell(pod, message));
	else if (exit_code == EXIT_LACKS && *line)
		set_unfit(ret_validation, line);
	else if (did_not_start || exit_code == EXIT_NOT_FOUND || exit_code == EXIT_NOT_RUN)
		set(ret_validation, only_starts(pod) ? VALIDATE_UNKNOWN : VALIDATE_NO_IMAGE,
		    *line ? str_visible(not_ready_cause(line), WORDS_SHOWN) : xstrdup("it cannot run consul"));
	else
		set(ret_validation, VALIDATE_UNKNOWN,
		    *line ? str_visible(line, WORDS_SHOWN)
		          : str_visible(reason ? reason : "the container was terminated", WORDS_SHOWN));
}

static void read_waiting(const cJSON *waiting, struct validation *ret_validation)
{
	const char *reason = json_string_at(waiting, "reason"), *told = json_string_at(waiting, "message");
	const char *message = told ? told : reason;
	enum not_ready_kind kind = not_ready_kind_of(reason);
	_cleanup_free_ char *cause = str_visible(not_ready_cause(message ? message : ""), WORDS_SHOWN);

	if (kind == NOT_READY_STARTING || kind == NOT_READY_OTHER)
		return;
	set(ret_validation, VALIDATE_NO_IMAGE,
	    xasprintf("%s%s", kind == NOT_READY_PULL ? "a node cannot pull it: " : "", cause));
}

void validate_read_pod(const cJSON *pod, struct validation *ret_validation)
{
	const cJSON *status = json_named(kube_container_statuses(pod), CHECK_CONTAINER);
	const cJSON *terminated = json_at(status, "state.terminated");
	_cleanup_(kube_pod_release) struct kube_pod decoded = KUBE_POD_INIT;
	_cleanup_err_ struct err unreadable = ERR_INIT;

	if (terminated) {
		read_end(pod, terminated, ret_validation);
	} else if (kube_pod_decode(pod, &decoded, &unreadable) < 0) {
		set(ret_validation, VALIDATE_UNKNOWN, str_visible(unreadable.message, WORDS_SHOWN));
	} else if (decoded.deleting || str_equal(decoded.phase, "Failed")) {
		set(ret_validation, VALIDATE_UNKNOWN,
		    str_visible(decoded.status_reason ? decoded.status_reason : "its pod was deleted", WORDS_SHOWN));
	} else if (decoded.unscheduled_message) {
		set(ret_validation, VALIDATE_RUNNING, str_visible(decoded.unscheduled_message, WORDS_SHOWN));
	} else if (status) {
		read_waiting(json_at(status, "state.waiting"), ret_validation);
	}
}

/* ------------------------------------------------------------- validating in a server or in a test pod */

#define POLL_INTERVAL_MS 200
/* The check waits this long for the pod to be scheduled, and for a new namespace to get its ServiceAccount. */
#define GRACE_MS ((int64_t)10 * 1000)

/* --------------------------------------------------------------------------------------- in a server */

/*
 * The script validates the generated configuration and the user's settings as two separate files. Combining them into
 * one file could change the result, because Consul uses different rules to merge separate files. The first line of
 * standard input is the generated configuration. The next $2 bytes are the user's settings, which are written to a file
 * named $1.
 */
static const char validate_script[] = POD_SCRIPT_TO_ITS_END(
    "d=$(mktemp -d) && trap 'rm -rf \"$d\"' EXIT && IFS= read -r server &&\n"
    "printf %s \"$server\" >\"$d/" MANIFEST_SERVER_FILE "\" && head -c \"$2\" >\"$d/$1\" && consul validate \"$d\"\n");

int validate_in_server(struct kube_client *client, const struct server *server, const cJSON *set, int64_t deadline_ms,
                       struct validation *ret_validation, struct err *err)
{
	_cleanup_(validate_files_release) struct validate_files files = { 0 };
	_cleanup_pod_command_ struct pod_command command = pod_script(server, validate_script, NULL);

	ret_validation->outcome = VALIDATE_UNKNOWN;
	if (validate_files(set, &files) < 0)
		return 0;
	strv_add(&command.words, files.extra_name);
	strv_addf(&command.words, "%zu", strlen(files.extra));
	buf_addf(&command.input, "%s\n%s", files.server, files.extra);
	if (pod_run_all(client, &command, 1, deadline_ms, err) < 0)
		return -1;
	if (!err_is_set(&command.err) && command.exit_code == 0) {
		ret_validation->outcome = VALIDATE_ACCEPTED;
	} else if (strstr(buf_text(&command.error_output), FAILED)) {
		ret_validation->outcome = VALIDATE_REFUSED;
		ret_validation->words = validate_message(buf_text(&command.error_output));
	}
	return 0;
}

/* ------------------------------------------------------------------------------------------ in a pod */

/*
 * Deletes the terminated pods that earlier validations left behind. If the pods cannot be listed, they are left in
 * place.
 */
static int delete_old(struct kube_client *client, const char *collection, const char *set_name, struct err *err)
{
	_cleanup_free_ char *path = xasprintf("%s?limit=20&labelSelector=app.kubernetes.io%%2Fname%%3Dconsul-check%%"
	                                      "2Capp.kubernetes.io%%2Finstance%%3D%s",
	                                      collection, set_name);
	_cleanup_json_ cJSON *list = NULL;

	if (kube_get_optional(client, path, kube_deadline(client, REQUEST_LEASED, CLOCK_NEVER), &list, err) < 0)
		return -1;
	JSON_FOR_EACH (pod, json_get(list, "items")) {
		const char *phase = json_string_at(pod, "status.phase"), *name = json_string_at(pod, "metadata.name");
		_cleanup_free_ char *old = name ? xasprintf("%s/%s", collection, name) : NULL;

		if (str_equal(phase, "Failed") || str_equal(phase, "Succeeded"))
			validate_delete_pod(client, old, kube_deadline(client, REQUEST_LEASED, CLOCK_NEVER));
	}
	return 0;
}

/*
 * Creates the pod. If the request fails, stores its error in ret_refusal and still returns 0. Retries for up to
 * GRACE_MS while the ServiceAccount is missing, because Kubernetes needs a moment to create the default ServiceAccount
 * in a new namespace.
 */
static int create(struct kube_client *client, const char *collection, const cJSON *pod, struct err *ret_refusal,
                  struct err *err)
{
	struct poller poller = poller_on_client(client, POLL_INTERVAL_MS, clock_monotonic_ms() + GRACE_MS);

	while (poller_next(&poller, err)) {
		err_release(ret_refusal);
		if (kube_create(client, collection, pod, kube_deadline(client, REQUEST_LEASED, CLOCK_NEVER), NULL,
		                ret_refusal) == 0)
			return 0;
		if (ret_refusal->kind == ERR_INTERRUPTED)
			return err_move(err, ret_refusal);
		if (!strstr(ret_refusal->message, "error looking up service account") || poller_is_late(&poller))
			return 0;
	}
	return -1;
}

/* Reads the pod once. Most failed requests are ignored, because the next attempt may succeed. */
static int observe_once(struct kube_client *client, const char *path, struct validation *ret_validation,
                        struct err *err)
{
	_cleanup_(kube_call_release) struct kube_call call = { .method = KUBE_GET, .path = path };
	int status = kube_client_try(client, &call, kube_deadline(client, REQUEST_LEASED, CLOCK_NEVER), err);

	validation_release(ret_validation);
	if (status == 0 && !err_is_set(&call.err)) {
		validate_read_pod(call.json, ret_validation);
	} else if (status == 0 && (call.err.kind == ERR_NOT_FOUND || call.err.kind == ERR_FORBIDDEN)) {
		ret_validation->outcome = VALIDATE_UNKNOWN;
		ret_validation->words = str_visible(call.err.message, 0);
	}
	return status;
}

static int wait_for_pod(struct kube_client *client, const struct validate_pod_options *options, const char *path,
                        struct validation *ret_validation, struct err *err)
{
	struct poller poller = poller_on_client(client, POLL_INTERVAL_MS, options->deadline_ms);
	int64_t grace_ms = clock_monotonic_ms() + GRACE_MS;

	poller.lease = options->lease;
	while (poller_next(&poller, err)) {
		options->waiting(options->context);
		if (observe_once(client, path, ret_validation, err) < 0)
			return -1;
		if (ret_validation->outcome == VALIDATE_RUNNING && ret_validation->words &&
		    clock_monotonic_ms() >= grace_ms)
			ret_validation->outcome = VALIDATE_UNKNOWN;
		if (ret_validation->outcome != VALIDATE_RUNNING)
			return 0;
		if (poller_is_late(&poller))
			return err_set(err, ERR_TIMEOUT, "timed out waiting for pod/%s, which checks the image",
			               strrchr(path, '/') + 1);
	}
	return -1;
}

int validate_in_pod(struct kube_client *client, const struct validate_pod_options *options, char **ret_path,
                    struct validation *ret_validation, struct err *err)
{
	_cleanup_free_ char *collection = kube_list_path(KUBE_PODS, options->namespace_name, NULL);
	_cleanup_free_ char *uuid = NULL, *name = NULL;
	_cleanup_json_ cJSON *pod = NULL;
	_cleanup_err_ struct err refusal = ERR_INIT;

	if (random_uuid(&uuid, err) < 0 || delete_old(client, collection, options->set_name, err) < 0)
		return -1;
	name = xasprintf("%s-check-%.8s", options->set_name, uuid);
	pod = validate_pod(options, name);
	*ret_path = xasprintf("%s/%s", collection, name);
	if (create(client, collection, pod, &refusal, err) < 0)
		return -1;
	if (err_is_set(&refusal)) {
		ret_validation->outcome = VALIDATE_UNKNOWN;
		ret_validation->words = str_visible(refusal.message, 0);
		/*
		 * After a transient error, the path is kept, because the pod may have been created even though the
		 * response was lost.
		 */
		if (!err_is_transient(&refusal))
			replace_string(ret_path, NULL);
		return 0;
	}
	return wait_for_pod(client, options, *ret_path, ret_validation, err);
}

void validate_delete_pod(struct kube_client *client, const char *path, int64_t deadline_ms)
{
	_cleanup_(
	    kube_call_release) struct kube_call call = { .method = KUBE_DELETE, .path = path, .is_repeatable = true };
	_cleanup_err_ struct err ignored = ERR_INIT;

	if (path && kube_client_do(client, &call, deadline_ms, &ignored) < 0)
		err_release(&ignored);
}
