#include "consul/model/labels.h"

#include <string.h>
#include <zlib.h>

#include "kube/objects/containers.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

/* Kubernetes appends 11 characters to the name of a CronJob, and uses the result as the value of a label. */
#define CRON_JOB_NAME_MAX ((size_t)52)

bool manifest_is_ours(const cJSON *object)
{
	return str_equal(json_string_at(object, "metadata.labels|app.kubernetes.io/managed-by"), MANIFEST_MANAGED_BY);
}

cJSON *manifest_selector_of(const char *name)
{
	return json_object("app.kubernetes.io/name", json_string("consul"), "app.kubernetes.io/instance",
	                   json_string(name), "app.kubernetes.io/component", json_string("server"), NULL);
}

cJSON *manifest_labels_of(const char *name)
{
	cJSON *labels = manifest_selector_of(name);

	json_set(labels, "app.kubernetes.io/managed-by", json_string(MANIFEST_MANAGED_BY));
	return labels;
}

cJSON *manifest_metadata_of(const char *namespace_name, const char *name, const char *suffix)
{
	return json_object("name", json_stringf("%s%s", name, suffix), "namespace", json_string(namespace_name),
	                   "labels", manifest_labels_of(name), NULL);
}

const char *manifest_remote_of(const cJSON *template)
{
	const cJSON *upload = kube_named_container(template, SCHEDULE_UPLOAD);

	return json_string_at(json_named(json_get(upload, "env"), "REMOTE"), "value");
}

int64_t manifest_max_holds_of(const cJSON *template)
{
	JSON_FOR_EACH (container, kube_containers(template)) {
		const cJSON *variable = json_named(json_get(container, "env"), SCHEDULE_MAX_HOLDS_VARIABLE);
		int64_t limit;

		if (str_to_int64(json_string_at(variable, "value"), &limit) == 0 && limit >= 0)
			return limit;
	}
	return SCHEDULE_HOLDS_UNLIMITED;
}

const cJSON *manifest_consul_container(const cJSON *set)
{
	const cJSON *containers = kube_containers(json_at(set, "spec.template"));
	const cJSON *named = json_named(containers, "consul");

	if (named)
		return named;
	return cJSON_GetArraySize(containers) == 1 ? cJSON_GetArrayItem(containers, 0) : NULL;
}

const char *manifest_probe_of(const cJSON *set)
{
	const cJSON *command = json_at(manifest_consul_container(set), "readinessProbe.exec.command");

	JSON_FOR_EACH (word, command)
		if (cJSON_IsString(word) && (str_starts_with(word->valuestring, MANIFEST_PROBE_BEGINNING) ||
		                             str_starts_with(word->valuestring, MANIFEST_PROBE_BEGINNING_NODE)))
			return word->valuestring;
	return NULL;
}

char *schedule_cron_job_name(const char *cluster)
{
	const size_t length = strlen(cluster);
	const int kept = (int)(CRON_JOB_NAME_MAX - strlen("-01234567-snapshot"));

	if (length + strlen("-snapshot") <= CRON_JOB_NAME_MAX)
		return xasprintf("%s-snapshot", cluster);
	return xasprintf("%.*s-%08lx-snapshot", kept, cluster, crc32(0, (const Bytef *)cluster, (uInt)length));
}
