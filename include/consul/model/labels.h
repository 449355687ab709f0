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
 * This is both the value of the plugin's managed-by label and the name of the field manager that applies the objects.
 * Because the name begins with "kubectl", Flux takes over the manager's fields. That is intended, so that Flux removes
 * a field from the cluster when the user removes it from Git.
 */
#define MANIFEST_MANAGED_BY "kubectl-consul"

/*
 * This field manager writes runtime state, which is not in any rendered manifest and which Flux must not remove
 * (consul/run/state_annotations.h).
 */
#define MANIFEST_STATE_MANAGER "consul-plugin-state"

#define MANIFEST_DATACENTER "dc1" /* the default */

/* These names are keys in the Secrets and the ConfigMap, and file names in the servers' configuration directory. */
#define MANIFEST_GOSSIP_FILE   "gossip.json"
#define MANIFEST_SERVER_FILE   "server.json"
#define MANIFEST_EXPECT_FILE   "expect.json" /* The file name under which the servers mount the ConfigMap's server.json. */
#define MANIFEST_SETTINGS_FILE "settings.json"
#define MANIFEST_AGENT_FILE    "agent.json"
/* This file replaces MANIFEST_SETTINGS_FILE if the user's configuration is written in HCL. */
#define MANIFEST_SETTINGS_HCL_FILE "settings.hcl"
/* This key contains a variant of MANIFEST_AGENT_FILE that uses the setting names of Consul 1.11 and later. */
#define MANIFEST_AGENT_FILE_1_11 "agent-1.11.json"

/* These are the keys in the Secrets for certificates, tokens and the license. */
#define MANIFEST_KEY_AUTHORITY   "ca.crt"
#define MANIFEST_KEY_CERTIFICATE "tls.crt"
#define MANIFEST_KEY_KEY         "tls.key"
#define MANIFEST_KEY_PROBE       "probe"
#define MANIFEST_KEY_TOKEN       "token"
#define MANIFEST_KEY_RECOVERY    "recovery"
#define MANIFEST_KEY_LICENSE     "license"

/*
 * These annotations on the pod template contain the Consul configuration. The first has the settings that deploy
 * generates, and the second has the user's additional settings.
 */
#define MANIFEST_ANNOTATION_SERVER   "kubectl-consul/server"
#define MANIFEST_ANNOTATION_SETTINGS "kubectl-consul/settings"

/*
 * All of the plugin's annotations and labels begin with this prefix, except for the standard app.kubernetes.io labels.
 */
#define MANIFEST_ANNOTATION_PREFIX "kubectl-consul/"

/* This annotation on the StatefulSet stores the values from `deploy --values` (consul/manifest/values.h). */
#define MANIFEST_ANNOTATION_VALUES "kubectl-consul/values"

/* This annotation on the StatefulSet records that its servers have the default memory request MANIFEST_MEMORY. */
#define MANIFEST_ANNOTATION_MEMORY "kubectl-consul/default-memory"
#define MANIFEST_MEMORY            "192Mi"

/* These annotations on the StatefulSet store the desired TLS mode and, during a rollback, the target revision. */
#define MANIFEST_ANNOTATION_TLS  "kubectl-consul/tls"
#define MANIFEST_ANNOTATION_BACK "kubectl-consul/going-back-to"

/* These annotations on the StatefulSet describe the last deploy (tasks/deploy/read/last_run.h). */
#define MANIFEST_ANNOTATION_PREVIOUS   "kubectl-consul/previous-values"
#define MANIFEST_ANNOTATION_UNFINISHED "kubectl-consul/unfinished-run"

/* This annotation is on the StatefulSet from the pause of a deploy until that change is continued. */
#define MANIFEST_ANNOTATION_PAUSED "kubectl-consul/paused-for-clients"
#define MANIFEST_PAUSED_DEPLOY     "deploy" /* Its values tell which command has paused. */
#define MANIFEST_PAUSED_ROLLBACK   "rollback"
#define MANIFEST_PAUSED_EARLIER    "earlier" /* Another run has changed the values since the pause. */

/*
 * The plugin disables autopilot's upgrade migration while it replaces the servers. This annotation records that the
 * feature was enabled before, and must be enabled again afterward.
 */
#define MANIFEST_ANNOTATION_MIGRATION "kubectl-consul/upgrade-migration"

/*
 * This annotation records that the plugin changed the StatefulSet's PVC retention policy from Delete to Retain. Its
 * value is the generation that the change created (consul/definition/claim_retention.h).
 */
#define MANIFEST_ANNOTATION_RETAINED "kubectl-consul/claims-retained-at"

/*
 * These annotations are on the StatefulSet while `rotate` is unfinished, so that `health` can see them without
 * permission to read Secrets (consul/model/unfinished.h). During a rotation of the CA, the first one has the intent as
 * JSON, or the value for a pause.
 */
#define MANIFEST_ANNOTATION_ROTATES_CERTS      "kubectl-consul/rotating-certs"
#define MANIFEST_ROTATION_STARTED              "true" /* for a certificate or a gossip key */
#define MANIFEST_ROTATION_PAUSED               "paused"
#define MANIFEST_ROTATION_CHART_CA             "ca" /* Only earlier releases write this value. */
#define MANIFEST_ANNOTATION_ROTATES_GOSSIP_KEY "kubectl-consul/rotating-gossip-key"
#define MANIFEST_ANNOTATION_ROTATES_TOKENS     "kubectl-consul/rotating-tokens" /* The intent, as JSON. */

/*
 * Changing this annotation on a pod makes the kubelet update the files from Secrets immediately, instead of up to 90 s
 * later.
 */
#define MANIFEST_ANNOTATION_HURRY "kubectl-consul/certificate"
/*
 * This annotation marks a PVC that contains an outdated gossip key. The key was rotated after a scale-down had removed
 * the PVC's server.
 */
#define MANIFEST_ANNOTATION_OLD_KEY "kubectl-consul/old-gossip-key"

/* This annotation of a PVC or pod quotes the log line that reported damage in its data (consul/model/damage.h). */
#define MANIFEST_ANNOTATION_DAMAGE "kubectl-consul/damaged-log"

/* The cluster NAME has its record in the ConfigMap NAME-record (consul/definition/record_configmap.h). */
#define RECORD_SUFFIX "-record"

/* This variable gives the pod's namespace to the script in consul/manifest/volume_guard.h. */
#define MANIFEST_NAMESPACE_VARIABLE "KUBECTL_CONSUL_NAMESPACE"

/* In every format, the script of the readiness probe starts with one of these strings. The second is for host ports. */
#define MANIFEST_PROBE_BEGINNING      "address=$POD_IP:8300\n"
#define MANIFEST_PROBE_BEGINNING_NODE "address=$ADVERTISE_IP:"

/*
 * Returns the container that runs Consul in a StatefulSet's pods: the container named consul, or else the only
 * container. Returns NULL if neither exists. The result belongs to set.
 */
const cJSON *manifest_consul_container(const cJSON *set);

/* Returns the script of the StatefulSet's readiness probe if it starts like deploy's own, or NULL. It belongs to set. */
const char *manifest_probe_of(const cJSON *set);

/* Returns true if object has the plugin's managed-by label. */
bool manifest_is_ours(const cJSON *object);

/*
 * Returns the metadata (namespace, name and labels) for the object NAME+SUFFIX of the cluster NAME. The caller owns the
 * result.
 */
cJSON *manifest_metadata_of(const char *namespace_name, const char *name, const char *suffix)
	__attribute__((warn_unused_result));

/* Returns the labels that every object of the named cluster has. The caller owns the result. */
cJSON *manifest_labels_of(const char *name) __attribute__((warn_unused_result));

/* Returns the labels that select the server pods of the named cluster. The caller owns the result. */
cJSON *manifest_selector_of(const char *name) __attribute__((warn_unused_result));

/*
 * SCHEDULE_TEMPLATE is the path of the pod template in a CronJob. SCHEDULE_UPLOAD is the name of the container that
 * runs rclone in a snapshot job.
 */
#define SCHEDULE_TEMPLATE "spec.jobTemplate.spec.template"
#define SCHEDULE_UPLOAD   "upload"

/* This volume of a snapshot job has the ConfigMap NAME-ca. Other TLS files are in the volume "tls". */
#define SCHEDULE_CA_VOLUME "servers-ca"

/*
 * This annotation is on the StatefulSet of a new cluster until the default snapshot schedule has been created or
 * declined. It lets a later deploy complete the first one.
 */
#define MANIFEST_ANNOTATION_AWAITS_SCHEDULE "kubectl-consul/awaits-schedule"

/*
 * After a suspected data loss, the snapshot jobs protect older snapshots from automatic deletion. This annotation on
 * the CronJob's pod template records which of the protected snapshots a user has released for deletion. See
 * schedule_release_until in tasks/backup/schedule/schedule.h.
 */
#define SCHEDULE_ANNOTATION_RELEASED "kubectl-consul/released"

/* This annotation on the same template records a restore into other servers. See schedule_note_restore. */
#define SCHEDULE_ANNOTATION_RESTORED "kubectl-consul/restored"

/*
 * Returns the name of a cluster's snapshot CronJob as a new string. The name is CLUSTER-snapshot. If that is too long
 * for a CronJob, the end of the cluster's name is replaced by a hash.
 */
char *schedule_cron_job_name(const char *cluster) __attribute__((warn_unused_result));

/*
 * This is the command that resumes the snapshot CronJob. Use it as a format string for printed_text, with the CronJob's
 * name as the argument.
 */
#define SCHEDULE_RESUME_COMMAND "kubectl patch cronjob %s {namespace} -p '{\"spec\":{\"suspend\":false}}'"

/*
 * Returns the remote storage to which the snapshot jobs with this pod template copy their files, or NULL. The result is
 * borrowed.
 */
const char *manifest_remote_of(const cJSON *template);

/*
 * When a snapshot job detects a data loss, it keeps older snapshots that it would normally delete. This is called a
 * hold. This environment variable sets the maximum number of data losses that can have a hold.
 */
#define SCHEDULE_MAX_HOLDS_VARIABLE "MAX_HOLDS"
#define SCHEDULE_HOLDS_UNLIMITED    (-1)

/*
 * Returns the value of SCHEDULE_MAX_HOLDS_VARIABLE in a pod template. Returns SCHEDULE_HOLDS_UNLIMITED if the variable
 * is missing or sets no limit.
 */
int64_t manifest_max_holds_of(const cJSON *template);

#endif
