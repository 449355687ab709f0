/*
 * consul/definition/request.h - describes the user's request to `deploy`, `diff` or `upgrade`.
 *
 * A setting that the request omits keeps its current value. This also applies if the StatefulSet was deleted and its
 * data or its pods still exist (consul/definition/record_configmap.h).
 */
#ifndef CONSUL_DEFINITION_REQUEST_H
#define CONSUL_DEFINITION_REQUEST_H

#include "consul/manifest/settings.h"
#include "consul/security/ca.h"
#include "consul/plan/undo.h"
#include "kube/config/printed_command.h"

/* Selects whether a run stops before a stage that cuts off clients. */
enum deploy_pause {
	PAUSE_NEVER,
	PAUSE_ONCE,  /* Stops if it finds such a client. A run that follows a pause does not stop again. */
	PAUSE_ASKED, /* Always stops. A run that follows a pause stops again if a client is known to be outdated. */
};

/* All pointers are borrowed, and are NULL if the user has omitted the value. */
struct deploy_request {
	const struct connection_flags *connection; /* For the commands in hints. */
	const char *namespace_name;
	const char *name;
	int64_t now_s; /* The current Unix time, used for example to issue and check certificates. */

	/* The following members describe the wanted cluster. */
	struct cluster_settings given;
	const cJSON *extra;               /* Consul settings from --set-config */
	const cJSON *managed;             /* The user's values for keys that deploy sets (managed_config_take). */
	const cJSON *values;              /* The new values (consul/manifest/values.h), which replace the stored values. */
	/* The entries of the values file that correspond to command-line options (`keys` in struct values_file). */
	const cJSON *keys;
	const char *license;              /* The license text, which is secret. */
	const struct key_pair *authority; /* The user's own CA, with its key. */
	bool has_blank_file;              /* The values file contains no YAML document. */
	bool has_schedule;                /* The values file sets or removes the snapshot schedule. */
	/* Whether a new cluster gets the default schedule. TRISTATE_NO (--no-backups) creates no schedule at all. */
	enum tristate backups;
	bool infers_acls;                 /* given.acls comes from what an earlier cluster left, not from the user. */
	bool rollback;                    /* Ask for the values from before the last run. */
	bool reset_acls;                  /* The management token was lost, and is replaced. */

	/* The following members control how the change is made. */
	bool must_exist;     /* Fail if the cluster does not exist, instead of creating it. */
	/*
	 * True if the servers' keys appear to have never been created, as after the first sync of a GitOps tool. This
	 * is assumed if no server has started and the record ConfigMap (consul/definition/record_configmap.h) does not
	 * exist. A missing Secret is then expected, and is not treated as lost.
	 */
	bool awaits_keys;
	bool overwrites;     /* --force-conflicts */
	bool forces_image;   /* --force */
	bool via_versions;   /* --via-versions */
	bool unchecked;      /* --skip-preflight */
	bool does_not_wait;  /* --wait=false */
	struct undo_options undo;
	bool may_change_minor; /* The image's tag does not show the minor version of the current tag. Set by deploy_want. */
	enum deploy_pause pause;
	bool accepts_exposure; /* --yes */
	bool is_second_cluster; /* Another tool runs servers in the namespace, and the user may have meant those. */
	bool only_compares;  /* `diff` */
	bool only_renders;   /* Another tool applies the objects, so the plugin performs no stage. */
};

/* Returns the connection flags, namespace and name that a command in a hint needs to address the request's cluster. */
static inline struct command_target deploy_target(const struct deploy_request *request)
{
	return (struct command_target){ request->connection, request->namespace_name, request->name, false };
}

/* Returns the request of a deploy without options. */
static inline struct deploy_request deploy_without_changes(struct command_target target)
{
	return (struct deploy_request){ .connection = target.connection,
		                        .namespace_name = target.namespace_name,
		                        .name = target.set_name };
}

static inline bool deploy_names_acls(const struct deploy_request *request)
{
	return request->given.acls != TRISTATE_UNSET || request->given.acl_policy != ACL_POLICY_UNSET;
}

#endif
