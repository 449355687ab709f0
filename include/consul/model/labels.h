/*
 * consul/model/labels.h - labels, annotations and keys of the objects that deploy creates (consul/manifest/manifest.h).
 * Pure.
 */
#ifndef CONSUL_MODEL_LABELS_H
#define CONSUL_MODEL_LABELS_H

#include <stdbool.h>
#include <stdint.h>

#include <cjson/cJSON.h>

/*
 * The value of our managed-by label, and the field manager of the objects' definition. Flux takes over the fields of every
 * manager whose name begins with "kubectl". That is intended here: a value that is removed from git must leave the cluster.
 */
#define MANIFEST_MANAGED_BY "kubectl-consul"

/* The field manager of state that no render contains, and that Flux must leave alone (consul/run/state_annotations.h). */
#define MANIFEST_STATE_MANAGER "consul-plugin-state"

/* The keys of the Secrets and the ConfigMap, and files in the servers' configuration directory. */
#define MANIFEST_GOSSIP_FILE   "gossip.json"
#define MANIFEST_SERVER_FILE   "server.json"
#define MANIFEST_EXPECT_FILE   "expect.json" /* the ConfigMap's server.json, as the servers see it */
#define MANIFEST_SETTINGS_FILE "settings.json"
#define MANIFEST_AGENT_FILE    "agent.json"
/* Instead of MANIFEST_SETTINGS_FILE, if the user wrote HCL. */
#define MANIFEST_SETTINGS_HCL_FILE "settings.hcl"
/* Another key for the same file, with the setting names of Consul 1.11 and later. */
#define MANIFEST_AGENT_FILE_1_11 "agent-1.11.json"

/* Keys of the other Secrets. */
#define MANIFEST_KEY_AUTHORITY   "ca.crt"
#define MANIFEST_KEY_CERTIFICATE "tls.crt"
#define MANIFEST_KEY_KEY         "tls.key"
#define MANIFEST_KEY_PROBE       "probe"
#define MANIFEST_KEY_TOKEN       "token"
#define MANIFEST_KEY_RECOVERY    "recovery"
#define MANIFEST_KEY_LICENSE     "license"

/* Annotations of the pod template with the configuration: what deploy sets, and what the user adds. */
#define MANIFEST_ANNOTATION_SERVER   "kubectl-consul/server"
#define MANIFEST_ANNOTATION_SETTINGS "kubectl-consul/settings"

/* All annotations and labels of our own that are not app.kubernetes.io's begin with it. */
#define MANIFEST_ANNOTATION_PREFIX "kubectl-consul/"

/* Annotation of the StatefulSet: the values of `deploy --values` (consul/manifest/values.h). */
#define MANIFEST_ANNOTATION_VALUES "kubectl-consul/values"

/* Annotations of the StatefulSet: the wanted TLS mode; and, during a rollback, the revision that it goes back to. */
#define MANIFEST_ANNOTATION_TLS  "kubectl-consul/tls"
#define MANIFEST_ANNOTATION_BACK "kubectl-consul/going-back-to"

/* While its servers are replaced: autopilot's upgrade migration was on before, and must be turned on again. */
#define MANIFEST_ANNOTATION_MIGRATION "kubectl-consul/upgrade-migration"

/* On the StatefulSet while `rotate` has not finished: `health` sees them there without a right on Secrets. */
#define MANIFEST_ANNOTATION_ROTATES_CERTS      "kubectl-consul/rotating-certs"
#define MANIFEST_ROTATION_PAUSED               "paused" /* a value of that annotation */
#define MANIFEST_ANNOTATION_ROTATES_GOSSIP_KEY "kubectl-consul/rotating-gossip-key"

/* On a pod: a change of it makes the kubelet update the files from Secrets at once, not up to 90 s later. */
#define MANIFEST_ANNOTATION_HURRY "kubectl-consul/certificate"
/* On the claim of a server that was scaled away: the gossip key has changed since. */
#define MANIFEST_ANNOTATION_OLD_KEY "kubectl-consul/old-gossip-key"

/* True when object carries our managed-by label. */
bool manifest_is_ours(const cJSON *object);

/* metadata of the object NAME+SUFFIX of the cluster NAME: namespace, name and labels. Owned by the caller. */
cJSON *manifest_metadata_of(const char *namespace_name, const char *name, const char *suffix)
	__attribute__((warn_unused_result));

/* The labels of every object of the cluster NAME. Owned by the caller. */
cJSON *manifest_labels_of(const char *name) __attribute__((warn_unused_result));

/* The labels that select the servers' pods of the cluster NAME. Owned by the caller. */
cJSON *manifest_selector_of(const char *name) __attribute__((warn_unused_result));

/* In a CronJob: the template of its pods. Of those for snapshots: the container that has rclone. */
#define SCHEDULE_TEMPLATE "spec.jobTemplate.spec.template"
#define SCHEDULE_UPLOAD   "upload"

/* On that template: which held snapshots a user has released. See schedule_release_until in consul/backup/schedule.h. */
#define SCHEDULE_ANNOTATION_RELEASED "kubectl-consul/released"

/* For printed_text, with the cluster's name. */
#define SCHEDULE_RESUME_COMMAND "kubectl patch cronjob %s-snapshot {namespace} -p '{\"spec\":{\"suspend\":false}}'"

/* The remote to which such a pod copies; NULL: none. Borrowed. */
const char *manifest_remote_of(const cJSON *template);

/* The variable that limits the number of losses for which the jobs hold snapshots. */
#define SCHEDULE_MAX_HOLDS_VARIABLE "MAX_HOLDS"
#define SCHEDULE_HOLDS_UNLIMITED    (-1)

/* Returns that limit, or SCHEDULE_HOLDS_UNLIMITED if the pod has none, which identifies the scripts of earlier releases. */
int64_t manifest_max_holds_of(const cJSON *template);

#endif
