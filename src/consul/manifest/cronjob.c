#include "consul/manifest/cronjob.h"

#include "consul/manifest/manifest.h"
#include "consul/manifest/pod.h"
#include "consul/model/labels.h"
#include "consul/model/ports.h"
#include "kube/objects/sidecar.h"
#include "util/json.h"
#include "util/str.h"

/* A job that hangs ends after this time, and is tried again. */
enum { JOB_SECONDS = 1800, JOB_TRIES = 2 };
/* A start that was missed, while no node had room, counts for so long. */
enum { START_SECONDS = 3600 };

/* How long the pod of schedule_reader runs, if it is not deleted; and at most, while a copy is under way. */
enum { READER_SECONDS = 1800, READER_MOST_SECONDS = 24 * 3600 };
#define READER_SCRIPT "sleep %d; while grep -qsx cat /proc/[0-9]*/comm; do sleep 10; done"

#define TLS_DIRECTORY   "/consul/tls"
#define TOKEN_DIRECTORY "/consul/token"
#define DIRECTORY       SCHEDULE_DIRECTORY
#define KEEP_VARIABLE   "KEEP"

/*
 * A snapshot gets its name when consul has checked it. Names sort by time; only those of the cluster are counted. What
 * a job that was killed has left is removed by the next one.
 *
 * If the claim is full, the oldest snapshots make room, but never the newest. "Unexpected response code" is an error of
 * the server, whose own disk may be full.
 */
static const char script[] =
    "set -eu\n"
    "umask 077\n"
    "cd " DIRECTORY "\n"
    "rm -f .part*\n"
    "saved() { ls -r \"$CLUSTER\"-*.snap 2>/dev/null; }\n"
    "keep() { saved | tail -n +$(($1 + 1)) | while read -r old; do rm -f \"$old\"; echo \"removed $old$2\"; done; }\n"
    "keep \"$KEEP\" ''\n"
    "until said=$(consul snapshot save .part 2>&1); do\n"
    "  echo \"$said\"\n"
    "  rm -f .part*\n"
    "  case $said in\n"
    "  *'Unexpected response code'*) exit 1 ;;\n"
    "  *'no space left on device'* | *'disk quota exceeded'*) ;;\n"
    "  *) exit 1 ;;\n"
    "  esac\n"
    "  count=$(saved | wc -l)\n"
    "  [ $count -gt 1 ] || { echo 'error: the claim is too small for a new snapshot'; exit 1; }\n"
    "  keep $((count - 1)) ' to make room'\n"
    "done\n"
    "echo \"$said\"\n"
    "size=$(($(wc -c <.part) / 1024 + 1))\n"
    "mv .part \"$CLUSTER-$(date -u +%Y-%m-%dT%H%M%SZ).snap\"\n"
    "keep \"$KEEP\" ''\n"
    "ls -l\n"
    "room=$({ df -Pk . | awk 'NR == 2 { print $4 }'; du -k \"$CLUSTER\"-*.snap; } |\n"
    "  awk '{ sum += $1 } END { printf \"%.0f\", sum }') || exit 0\n"
    "[ $((room / size)) -ge \"$KEEP\" ] ||\n"
    "  echo \"warning: the claim has room for $((room / size)) snapshots of $size KiB, not for $KEEP\"\n";

static cJSON *copy_at(const cJSON *object, const char *path)
{
	return cJSON_Duplicate(json_at(object, path), true);
}

/* Builders are laid out as the YAML they become. */
/* clang-format off */

static cJSON *labels(const struct schedule_settings *settings)
{
	cJSON *all = manifest_labels_of(settings->name);

	json_set(all, "app.kubernetes.io/component", json_string(SCHEDULE_COMPONENT));
	return all;
}

static cJSON *metadata(const struct schedule_settings *settings, const char *suffix)
{
	return json_object("name", json_stringf("%s%s", settings->name, suffix),
			   "namespace", json_string(settings->namespace_name),
			   "labels", labels(settings),
			   NULL);
}

static cJSON *token_secret(const struct schedule_settings *settings)
{
	if (!settings->token)
		return NULL;
	return json_object("apiVersion", json_string("v1"),
			   "kind", json_string("Secret"),
			   "metadata", metadata(settings, "-snapshot"),
			   "type", json_string("Opaque"),
			   "stringData", json_object(MANIFEST_KEY_TOKEN, json_string(settings->token), NULL),
			   NULL);
}

static cJSON *environment(const struct schedule_settings *settings)
{
	return json_array(
		pod_env("CLUSTER", json_string(settings->name)),
		pod_env(KEEP_VARIABLE, json_stringf("%lld", (long long)settings->keep)),
		pod_env("CONSUL_HTTP_ADDR", json_stringf("%s://%s-client.%s.svc:%d", settings->https ? "https" : "http",
							  settings->name, settings->namespace_name,
							  settings->https ? PORT_HTTPS : PORT_HTTP)),
		pod_env("CONSUL_CACERT", settings->https
			? json_string(TLS_DIRECTORY "/" MANIFEST_KEY_AUTHORITY) : NULL),
		pod_env("CONSUL_HTTP_TOKEN_FILE", settings->acls
			? json_string(TOKEN_DIRECTORY "/" MANIFEST_KEY_TOKEN) : NULL));
}

static cJSON *container(const struct schedule_settings *settings)
{
	return json_object(
		"name", json_string(SCHEDULE_CONTAINER),
		"image", json_string(settings->image),
		"command", json_array(json_string("/bin/sh"), json_string("-c"), json_string(script)),
		"env", environment(settings),
		"securityContext", copy_at(manifest_consul_container(settings->set), "securityContext"),
		"volumeMounts", json_array(pod_mount("snapshots", DIRECTORY, false),
					   pod_mount("tmp", "/tmp", false),
					   settings->https ? pod_mount("tls", TLS_DIRECTORY, true) : NULL,
					   settings->acls ? pod_mount("token", TOKEN_DIRECTORY, true) : NULL),
		NULL);
}

/* One key of a Secret. */
static cJSON *secret_volume(const struct schedule_settings *settings, const char *name, const char *suffix, const char *key)
{
	return json_object(
		"name", json_string(name),
		"secret", json_object(
			"secretName", json_stringf("%s%s", settings->name, suffix),
			"defaultMode", json_int(MODE_GROUP_READ),
			"items", json_array(pod_key_file(key, key)),
			NULL),
		NULL);
}

static cJSON *pod_spec(const struct schedule_settings *settings)
{
	return json_object(
		"restartPolicy", json_string("Never"),
		"automountServiceAccountToken", json_bool(false),
		"enableServiceLinks", json_bool(false),
		"serviceAccountName", copy_at(settings->set, "spec.template.spec.serviceAccountName"),
		"imagePullSecrets", copy_at(settings->set, "spec.template.spec.imagePullSecrets"),
		"securityContext", copy_at(settings->set, "spec.template.spec.securityContext"),
		"containers", json_array(container(settings)),
		"volumes", json_array(
			json_object("name", json_string("snapshots"),
				    "persistentVolumeClaim", json_object(
					"claimName", json_stringf("%s-snapshots", settings->name), NULL),
				    NULL),
			pod_empty_dir("tmp"),
			settings->https ? secret_volume(settings, "tls", "-tls", MANIFEST_KEY_AUTHORITY) : NULL,
			settings->acls ? secret_volume(settings, "token", "-snapshot", MANIFEST_KEY_TOKEN) : NULL),
		NULL);
}

/* Never two at a time: most claims are for one node. A job that a sidecar keeps running gives way to the next. */
static cJSON *cron_job(const struct schedule_settings *settings)
{
	return json_object(
		"apiVersion", json_string("batch/v1"),
		"kind", json_string("CronJob"),
		"metadata", metadata(settings, "-snapshot"),
		"spec", json_object(
			"schedule", json_string(settings->cron),
			"concurrencyPolicy", json_string("Replace"),
			"startingDeadlineSeconds", json_int(START_SECONDS),
			"successfulJobsHistoryLimit", json_int(1),
			"failedJobsHistoryLimit", json_int(1),
			"jobTemplate", json_object(
				"metadata", json_object("labels", labels(settings), NULL),
				"spec", json_object(
					"backoffLimit", json_int(JOB_TRIES),
					"activeDeadlineSeconds", json_int(JOB_SECONDS),
					"template", json_object(
						"metadata", kube_without_sidecars(json_object("labels", labels(settings), NULL)),
						"spec", pod_spec(settings),
						NULL),
					NULL),
				NULL),
			NULL),
		NULL);
}

cJSON *schedule_render(const struct schedule_settings *settings)
{
	return json_array(token_secret(settings),
			  pod_claim(metadata(settings, "-snapshots"), settings->storage_class, settings->storage_size),
			  cron_job(settings));
}

/* clang-format on */

/* Of a list, only the item with this name; a copy. */
static cJSON *only(const cJSON *list, const char *name)
{
	return json_array(cJSON_Duplicate(json_named(list, name), true));
}

cJSON *schedule_reader(const cJSON *cron_job_object)
{
	const cJSON *live = json_at(cron_job_object, "spec.jobTemplate.spec.template.spec");
	const cJSON *live_container = json_named(json_get(live, "containers"), SCHEDULE_CONTAINER);
	cJSON *spec = cJSON_Duplicate(live, true), *container_copy = cJSON_Duplicate(live_container, true);

	json_set(container_copy, "command",
	         json_array(json_string("/bin/sh"), json_string("-c"), json_stringf(READER_SCRIPT, READER_SECONDS)));
	json_set(container_copy, "env", NULL);
	json_set(container_copy, "volumeMounts", only(json_get(live_container, "volumeMounts"), "snapshots"));
	json_set(spec, "containers", json_array(container_copy));
	json_set(spec, "volumes", only(json_get(live, "volumes"), "snapshots"));
	json_set(spec, "activeDeadlineSeconds", json_int(READER_MOST_SECONDS));
	json_set(spec, "terminationGracePeriodSeconds", json_int(1));
	return json_object(
	    "apiVersion", json_string("v1"), "kind", json_string("Pod"), "metadata",
	    kube_without_sidecars(
	        json_object("generateName", json_stringf("%s-copy-", json_string_at(cron_job_object, "metadata.name")),
	                    "labels", copy_at(cron_job_object, "metadata.labels"), NULL)),
	    "spec", spec, NULL);
}

int64_t schedule_keep_of(const cJSON *cron_job_object)
{
	const cJSON *containers = json_at(cron_job_object, "spec.jobTemplate.spec.template.spec.containers"), *item;
	int64_t keep = 0;

	cJSON_ArrayForEach (item, json_get(json_named(containers, SCHEDULE_CONTAINER), "env"))
		if (str_equal(json_string_at(item, "name"), KEEP_VARIABLE) &&
		    str_to_int64(json_string_at(item, "value"), &keep) == 0)
			return keep;
	return 0;
}
