/*
 * consul/manifest/snapshot_pod.h - renders the pod of a snapshot job, and the temporary pods that are derived from it.
 * Pure.
 *
 * A job saves and verifies a snapshot using Consul's image. It then stores the snapshot, using rclone's image if remote
 * storage is configured. The scripts are in src/consul/manifest/scripts, and read their settings from the environment.
 *
 * The pods use the servers' security contexts and pull secrets, and by default their ServiceAccount, so that admission
 * policies that admit the servers normally admit these pods too. Their labels do not match the selectors of the
 * servers' Services and PodDisruptionBudget. The pods also get the labels and the node placement from the cluster's
 * values.
 */
#ifndef CONSUL_MANIFEST_SNAPSHOT_POD_H
#define CONSUL_MANIFEST_SNAPSHOT_POD_H

#include <stdbool.h>
#include <stdint.h>

#include <cjson/cJSON.h>

#include "util/option.h"

/* This is the value of the label app.kubernetes.io/component. */
#define SCHEDULE_COMPONENT "snapshot"
#define RCLONE_IMAGE       "docker.io/rclone/rclone:1.73.3"

/* The temporary Consul server of a test restore serves its HTTP API on this port of the pod's loopback address. */
#define REHEARSAL_PORT 18500

/*
 * The ConfigMap NAME-series has the installation's own series, and the series that its earlier jobs have used. Each
 * key ends with the namespace, so that a copy of the ConfigMap in another namespace selects no series.
 */
#define SERIES_SUFFIX     "-series"
#define SERIES_KEY_OWN    "own."
#define SERIES_KEY_FORMER "former."

/* The pods mount the TLS files in this directory. */
#define SNAPSHOT_TLS_DIRECTORY "/consul/tls"

/* This struct describes remote storage outside the cluster. Each member may be NULL or empty. */
struct snapshot_remote {
	const char *path;    /* in rclone's syntax, such as "s3:bucket/folder" */
	const char *secret;  /* a Secret whose keys become files (such as rclone.conf) and environment variables */
	const char *account; /* a ServiceAccount to use instead of the servers' ServiceAccount */
	const char *image;
};

/*
 * These are the retention periods. In addition to the newest snapshots, a schedule can keep a configured number of
 * daily, weekly and monthly snapshots.
 */
enum keep_period { KEEP_DAILY, KEEP_WEEKLY, KEEP_MONTHLY, KEEP_PERIODS };

extern const struct keep_period_names {
	const char *word, *option, *key, *variable; /* "daily", "keep-daily", "keepDaily", "KEEP_DAILY" */
} keep_period_names[KEEP_PERIODS];

/* All pointers are borrowed. */
struct schedule_settings {
	const char *namespace_name;
	const char *name; /* the name of the Consul cluster */
	const cJSON *set; /* the cluster's workload, or NULL if there is none */
	bool assigns_ids; /* The platform assigns the pod's user, as OpenShift does. Used only if `set` is NULL. */
	const char *image;
	const char *cron;
	int64_t keep;              /* the number of newest snapshots to keep */
	int64_t periods[KEEP_PERIODS];
	/*
	 * The maximum number of holds. Each suspected data loss creates one hold, which protects snapshots from before
	 * the loss from deletion. The value 0 disables holds, and SCHEDULE_HOLDS_UNLIMITED removes the limit.
	 */
	int64_t max_holds;
	bool spares_remote;        /* the jobs never delete files from the remote storage */
	/*
	 * True if the jobs detect a data loss from the snapshot's file size instead of its record counts, as the jobs
	 * of earlier releases do. Only snapshot_pod_settings sets this field.
	 */
	bool judges_by_size;
	const cJSON *resources;    /* the resources of each container (consul/manifest/snapshot_resources.h), or NULL */
	bool verifies;             /* each job performs a test restore */
	/* Set only by snapshot_pod_settings: an older plugin without `verifies` wrote the template. */
	bool is_of_earlier_release;
	/* 8 hex digits that identify this schedule in file names, if it has remote storage */
	const char *series;
	/*
	 * True for a schedule from Git, whose `series` is the same in every installation. The jobs then take their
	 * series from the ConfigMap NAME-series. Without that ConfigMap, they use `series` and remove no remote file.
	 */
	bool shares_series;
	const cJSON *series_data;  /* the data of that ConfigMap; NULL omits the ConfigMap */
	bool has_claim;            /* true if the PVC NAME-snapshots is used */
	const char *storage_size;  /* a Kubernetes quantity */
	const char *storage_class; /* NULL for the default StorageClass */
	struct snapshot_remote remote;
	bool https; /* Only for servers that deploy created: true if they use HTTPS. */
	/*
	 * With `https`: whether the plugin issues the servers' certificate and keeps their CA in the ConfigMap NAME-ca.
	 * Otherwise, only the servers' TLS Secret is always current. schedule_plan replaces TRISTATE_UNSET with the
	 * choice of the existing jobs.
	 */
	enum tristate publishes_ca;
	/* For servers that deploy did not create: the environment variables that `consul` needs to reach them. */
	const cJSON *environment;
	/* For servers that deploy did not create: the sources of a projected volume at SNAPSHOT_TLS_DIRECTORY. */
	const cJSON *files;
	bool acls;
	const char *token; /* the ACL token to store if the Secret does not exist; NULL omits the Secret */
};

/*
 * Returns the labels for all objects of a schedule. The caller owns the results of this function and of
 * snapshot_pod_template.
 */
cJSON *snapshot_pod_labels(const struct schedule_settings *settings) __attribute__((warn_unused_result));

cJSON *snapshot_pod_template(const struct schedule_settings *settings) __attribute__((warn_unused_result));

/*
 * Reads the settings from a job's pod template, which may come from an earlier release of the plugin. The result
 * includes the retention settings and the members `image`, `verifies`, `series`, `has_claim`, `acls`, `https`,
 * `publishes_ca` and `remote`. It borrows its strings from the template. If `template` is NULL, the settings are empty.
 */
struct schedule_settings snapshot_pod_settings(const cJSON *template);

/* Returns whether the template is known to have been copied from another namespace, whose jobs use the same series. */
bool snapshot_pod_is_copied(const cJSON *template, const char *namespace_name);

enum snapshot_pod_use {
	SNAPSHOT_POD_SERVERS,   /* provides try_servers */
	SNAPSHOT_POD_REHEARSAL, /* provides start_server, last_words, peak_memory_kib and removed_nodes */
	SNAPSHOT_POD_CLAIM,     /* provides list_claim, read_claim and the functions of undo.sh */
	SNAPSHOT_POD_REMOTE,    /* provides try_remote, list_remote, read_remote, read_remote_time and undo.sh */
	SNAPSHOT_POD_PLACES,    /* provides the functions of the previous two uses, if the job has a PVC and a remote */
	SNAPSHOT_POD_PLAIN,     /* provides no functions; the caller adds its own volumes and scripts */
};

/*
 * SNAPSHOT_POD_CONTAINER is the name of a temporary pod's container. SNAPSHOT_POD_SCRIPTS is the name of an environment
 * variable in that container. The variable defines the shell functions that enum snapshot_pod_use lists. It also
 * defines the shell function `hold`, which keeps the pod running while the plugin is connected.
 */
#define SNAPSHOT_POD_CONTAINER "snapshot"
#define SNAPSHOT_POD_SCRIPTS   "SCRIPTS"

/*
 * Returns a temporary pod that is derived from a job's pod template. The pod only waits, and mounts only the volumes
 * that the given use requires. It never mounts the ACL token.
 */
cJSON *snapshot_pod_temporary(const cJSON *template, enum snapshot_pod_use use) __attribute__((warn_unused_result));

/* These strings contain the scripts in src/consul/manifest/scripts, without their comments. */
extern const char snapshot_script_common[], snapshot_script_rehearsal[], snapshot_script_save[], snapshot_script_remote[],
    snapshot_script_content[], snapshot_script_retention[], snapshot_script_store[], snapshot_script_temporary[],
    snapshot_script_undo[];

#endif
