/*
 * consul/manifest/snapshot_pod.h - the pod of a job for snapshots, and the temporary pods that are made from it. Pure.
 *
 * A job saves a snapshot and proves it in Consul's image; then it stores it, in rclone's image if there is a remote. The
 * scripts are in src/consul/manifest/scripts, and get their settings from the environment.
 *
 * The pods run as the servers do, with their ServiceAccount, security contexts and pull secrets: what admits the servers admits
 * them. Their labels are such that no Service and no PodDisruptionBudget of the servers selects them. They get the labels
 * and nodes of the cluster's values.
 */
#ifndef CONSUL_MANIFEST_SNAPSHOT_POD_H
#define CONSUL_MANIFEST_SNAPSHOT_POD_H

#include <stdbool.h>
#include <stdint.h>

#include <cjson/cJSON.h>

/* The value of the label app.kubernetes.io/component. */
#define SCHEDULE_COMPONENT "snapshot"
#define RCLONE_IMAGE       "docker.io/rclone/rclone:1.73.3"

/* Of the throwaway server's HTTP API, on the pod's loopback address. */
#define REHEARSAL_PORT 18500

/* Where pods have the files for TLS. */
#define SNAPSHOT_TLS_DIRECTORY "/consul/tls"

/* A place outside the cluster. Each may be NULL or empty. */
struct snapshot_remote {
	const char *path;    /* in rclone's form: "s3:bucket/folder" */
	const char *secret;  /* its keys are files, among them rclone.conf, and variables */
	const char *account; /* a ServiceAccount instead of the servers' */
	const char *image;
};

/* Beyond the newest snapshots, a schedule keeps one for each of so many periods. */
enum keep_period { KEEP_DAILY, KEEP_WEEKLY, KEEP_MONTHLY, KEEP_PERIODS };

extern const struct keep_period_names {
	const char *word, *option, *key, *variable; /* "daily", "keep-daily", "keepDaily", "KEEP_DAILY" */
} keep_period_names[KEEP_PERIODS];

/* All pointers are borrowed. */
struct schedule_settings {
	const char *namespace_name;
	const char *name; /* of the cluster */
	const cJSON *set; /* its workload; NULL: there is none */
	bool assigns_ids; /* without set: the platform chooses the pod's user */
	const char *image;
	const char *cron;
	int64_t keep;              /* how many of the newest snapshots */
	int64_t periods[KEEP_PERIODS];
	int64_t max_holds;         /* losses for which snapshots are held; 0 disables holds; or SCHEDULE_HOLDS_UNLIMITED */
	bool spares_remote;        /* the jobs remove no file there */
	bool judges_by_size;       /* only from snapshot_pod_settings: the jobs do not count what a snapshot holds */
	const cJSON *resources;    /* of each container (consul/manifest/snapshot_resources.h); NULL: none */
	bool verifies;             /* each job rehearses a restore */
	bool is_of_earlier_release; /* only from snapshot_pod_settings: those had no rehearsal */
	const char *series;        /* with a remote, in the names of its files: 8 hex digits that no other schedule has */
	bool has_claim;            /* NAME-snapshots */
	const char *storage_size;  /* a quantity */
	const char *storage_class; /* NULL: the cluster's default */
	struct snapshot_remote remote;
	bool https;               /* servers of deploy: they have HTTPS, and NAME-tls has their authority */
	const cJSON *environment; /* for other servers: the variables with which `consul` reaches them, */
	const cJSON *files;       /* and the sources of a projected volume for SNAPSHOT_TLS_DIRECTORY */
	bool acls;
	const char *token; /* secret: for a new Secret; NULL: the Secret exists */
};

/* Of all objects of a schedule. New objects, as are the results below. */
cJSON *snapshot_pod_labels(const struct schedule_settings *settings) __attribute__((warn_unused_result));

cJSON *snapshot_pod_template(const struct schedule_settings *settings) __attribute__((warn_unused_result));

/*
 * What a template says, also that of an earlier release: image, what is kept, verifies, series, has_claim, acls and remote. Borrows from
 * it. Zeros for NULL.
 */
struct schedule_settings snapshot_pod_settings(const cJSON *template);

/* The container or init container of that name; NULL: none. */
const cJSON *snapshot_pod_container(const cJSON *template, const char *name);

enum snapshot_pod_use {
	SNAPSHOT_POD_SERVERS,   /* try_servers */
	SNAPSHOT_POD_REHEARSAL, /* start_server, last_words, peak_memory_kib, removed_nodes */
	SNAPSHOT_POD_CLAIM,     /* list_claim, read_claim */
	SNAPSHOT_POD_REMOTE,    /* try_remote, list_remote, read_remote, read_remote_time */
};

/* The container of a temporary pod, and its variable that defines the shell functions named above, and hold. */
#define SNAPSHOT_POD_CONTAINER "snapshot"
#define SNAPSHOT_POD_SCRIPTS   "SCRIPTS"

/* From the template of a job: a pod that only waits, and has only the volumes for that use. It never has the token. */
cJSON *snapshot_pod_temporary(const cJSON *template, enum snapshot_pod_use use) __attribute__((warn_unused_result));

/* The files of src/consul/manifest/scripts. */
extern const char snapshot_script_common[], snapshot_script_rehearsal[], snapshot_script_save[], snapshot_script_remote[],
    snapshot_script_content[], snapshot_script_retention[], snapshot_script_store[], snapshot_script_temporary[];

#endif
