/*
 * consul/manifest/settings.h - the table of settings: one row for each key of a values file. Pure.
 *
 * The options of `deploy`, the validation of the file, its JSON schema, the rendered objects and --rollback are all
 * derived from the table. To add a setting that sets a Kubernetes field, add a row. The tests in
 * tests/unit/consul/manifest/settings.c check every row against the rendered objects.
 */
#ifndef CONSUL_MANIFEST_SETTINGS_H
#define CONSUL_MANIFEST_SETTINGS_H

#include <stdbool.h>

#include <cjson/cJSON.h>

#include "consul/manifest/values_fields.h"

enum acl_policy { ACL_POLICY_UNSET, ACL_POLICY_ALLOW, ACL_POLICY_DENY };

/*
 * This struct holds the settings that also have a command-line option. They are not stored with the other values,
 * because they can be read from the Kubernetes objects. Strings are borrowed, and a member is zero if the setting was
 * omitted.
 */
struct cluster_settings {
	int64_t replicas;
	const char *image, *datacenter, *storage_size, *storage_class, *cluster_domain, *license_secret;
	enum tristate tls, acls, mesh, metrics;
	enum acl_policy acl_policy;
};

/* These flags specify which objects a setting applies to. */
enum setting_target {
	SETTING_SERVER_POD = 1 << 0,
	/*
	 * applies to the servers' Consul container, and to every container in the pods of the setting's other targets
	 */
	SETTING_CONTAINER = 1 << 1,
	SETTING_AGENTS = 1 << 2,        /* the pods of the client agents that `client agent` prints */
	SETTING_SNAPSHOT_JOBS = 1 << 3, /* including temporary pods and test restores, which use the jobs' template */
	SETTING_IMAGE_CHECK = 1 << 4,   /* the pod that checks an image; treats all its settings as is_inherited */
	SETTING_METADATA = 1 << 5,      /* the metadata of objects other than pods */

	SETTING_JOBS = SETTING_SNAPSHOT_JOBS | SETTING_IMAGE_CHECK,
	/* Changing a setting with one of these targets restarts the servers. */
	SETTING_SERVERS = SETTING_SERVER_POD | SETTING_CONTAINER,
};

/* This enum specifies how a value is combined with the target's default value. */
enum setting_merge {
	SETTING_REPLACE,
	/*
	 * The value is a map, such as a set of labels. Each entry is set separately, and a null value removes the
	 * entry. In a job's pod, existing entries are never overwritten, and entries that request sidecar injection are
	 * skipped. If the setting has is_inherited, the job's pod instead gets a copy of the servers' whole field.
	 */
	SETTING_ADD_ENTRIES,
	SETTING_ADD_ITEMS, /* appends to a list */
	/* separate code applies the value; `path` is unused, and `targets` lists the affected pods */
	SETTING_CUSTOM,
};

struct setting {
	struct values_field field; /* the key, its type and its help */
	unsigned targets;          /* a set of enum setting_target */
	/*
	 * This is the path of the field to set, relative to the pod, to the container (SETTING_CONTAINER) or to the
	 * object (SETTING_METADATA).
	 */
	const char *path;
	enum setting_merge merge;
	/*
	 * If true, the pods of jobs and client agents copy the whole field from the servers' pod template, instead of
	 * using the stored value of the setting. They then also get deploy's defaults, and the copy works even if
	 * another tool manages the servers. Do not set this flag for labels, annotations or lists with
	 * SETTING_ADD_ITEMS, because some of their entries belong only on the servers.
	 */
	bool is_inherited;
	const char *shared_entry; /* if set, jobs and agents get only this key of the value, such as "nodeAffinity" */
	const char *item_key;     /* for SETTING_ADD_ITEMS, the field that must be unique among the items */
	const char *object_kind;  /* for SETTING_METADATA, the only kind of object that gets the value, or NULL for all kinds */

	/* The remaining members are used only in rows that have a command-line option. */
	const char *default_text;            /* the value for a new cluster, or NULL if there is no default */
	/*
	 * If a values file changes the setting from the secure value `strong_text` to another value, the user must
	 * confirm. `weakening` describes the consequence.
	 */
	const char *strong_text, *weakening;
};

/* The rows with an option come first. A row without a name ends the table. */
extern const struct setting settings_table[];

#define FOR_EACH_SETTING(setting_) for (const struct setting *setting_ = settings_table; setting_->field.name; setting_++)

#define FOR_EACH_OPTION_SETTING(setting_)                                                                              \
	for (const struct setting *setting_ = settings_table; setting_->field.option; setting_++)

struct cluster_settings settings_defaults(void);

/* For each member that is omitted in `settings`, copies the member from `other`. */
void settings_complete(struct cluster_settings *settings, const struct cluster_settings *other);

/*
 * Returns the value of a setting that has a command-line option, as new JSON. Returns NULL if the value is omitted in
 * settings.
 */
cJSON *setting_value(const struct setting *setting, const struct cluster_settings *settings) __attribute__((warn_unused_result));

/* Returns the row for a key of the values file, or NULL if there is none. */
const struct setting *settings_find(const char *key);

/* Returns the field at the setting's path in the servers' workload, or NULL if the field or the workload is missing. */
const cJSON *settings_server_field(const struct setting *setting, const cJSON *set);

struct values_options;

/*
 * Returns all top-level keys of a values file: the keys in settings_table, "clients", and one key for each group in
 * `options`. The result is one allocation, which also contains the fields of those groups. The caller frees it.
 */
struct values_field *values_all_fields(const struct values_options *options) __attribute__((warn_unused_result));

#endif
