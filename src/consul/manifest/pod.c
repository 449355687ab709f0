#include "consul/manifest/pod.h"

#include "consul/model/user.h"
#include "util/json.h"

bool pod_ids_are_assigned(const cJSON *namespace_object)
{
	return json_at(namespace_object, "metadata.annotations|openshift.io/sa.scc.uid-range");
}

/* The functions below are formatted to resemble the JSON that they produce. */
/* clang-format off */
cJSON *pod_security(bool with_ids)
{
	return json_object("runAsNonRoot", json_bool(true),
			   "runAsUser", with_ids ? json_int(CONSUL_USER) : NULL,
			   "runAsGroup", with_ids ? json_int(CONSUL_GROUP) : NULL,
			   "fsGroup", with_ids ? json_int(CONSUL_GROUP) : NULL,
			   "fsGroupChangePolicy", json_string("OnRootMismatch"),
			   "seccompProfile", json_object("type", json_string("RuntimeDefault"), NULL),
			   NULL);
}

cJSON *pod_container_security(void)
{
	return json_object("allowPrivilegeEscalation", json_bool(false),
			   "readOnlyRootFilesystem", json_bool(true),
			   "capabilities", json_object("drop", json_array(json_string("ALL")), NULL),
			   NULL);
}

cJSON *pod_mount(const char *volume, const char *path, bool read_only)
{
	return json_object("name", json_string(volume),
			   "mountPath", json_string(path),
			   "readOnly", read_only ? json_bool(true) : NULL,
			   NULL);
}

cJSON *pod_env(const char *name, cJSON *value)
{
	return value ? json_object("name", json_string(name), "value", value, NULL) : NULL;
}

cJSON *pod_field_env(const char *name, const char *path)
{
	cJSON *field = json_object("apiVersion", json_string("v1"), "fieldPath", json_string(path), NULL);

	return json_object("name", json_string(name), "valueFrom", json_object("fieldRef", field, NULL), NULL);
}

cJSON *pod_annotation_file(const char *annotation, const char *path)
{
	return json_object(
		"path", json_string(path),
		"fieldRef", json_object("apiVersion", json_string("v1"),
					"fieldPath", json_stringf("metadata.annotations['%s']", annotation),
					NULL),
		NULL);
}

cJSON *pod_port(const char *key, const char *name, int port, const char *protocol)
{
	return json_object("name", json_string(name),
			   key, json_int(port),
			   "protocol", json_string(protocol),
			   NULL);
}

cJSON *pod_key_file(const char *key, const char *path)
{
	return json_object("key", json_string(key), "path", json_string(path), NULL);
}

cJSON *pod_empty_dir(const char *name)
{
	return json_object("name", json_string(name), "emptyDir", cJSON_CreateObject(), NULL);
}

cJSON *pod_source(const char *kind, cJSON *name, cJSON *items)
{
	return json_object(kind, json_object("name", name, "items", items, NULL), NULL);
}

cJSON *pod_key_source(const char *kind, const char *name, const char *suffix, const char *key, const char *path)
{
	return pod_source(kind, json_stringf("%s%s", name, suffix), json_array(pod_key_file(key, path)));
}

cJSON *pod_projected(const char *name, cJSON *sources)
{
	return json_object("name", json_string(name),
	                   "projected", json_object("defaultMode", json_int(MODE_GROUP_READ), "sources", sources, NULL),
	                   NULL);
}

cJSON *pod_claim(cJSON *metadata, const char *storage_class, const char *size)
{
	return json_object(
		"apiVersion", json_string("v1"),
		"kind", json_string("PersistentVolumeClaim"),
		"metadata", metadata,
		"spec", json_object(
			"accessModes", json_array(json_string("ReadWriteOnce")),
			"storageClassName", json_string(storage_class),
			"resources", json_object(
				"requests", json_object("storage", json_string(size), NULL),
				NULL),
			NULL),
		NULL);
}
