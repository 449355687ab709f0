/*
 * consul/deploy/request.h - what the user asks `deploy`, `diff` or `upgrade` to do.
 *
 * A setting that the request omits keeps its current value. This also holds if the StatefulSet was deleted, and its data or its
 * pods still exist (consul/deploy/record_configmap.h).
 */
#ifndef CONSUL_DEPLOY_REQUEST_H
#define CONSUL_DEPLOY_REQUEST_H

#include "consul/manifest/settings.h"
#include "consul/security/ca.h"
#include "kube/config/printed_command.h"

/* All pointers are borrowed, and are NULL if the user has omitted the value. */
struct deploy_request {
	const struct connection_flags *connection; /* for the commands in hints */
	const char *namespace_name;
	const char *name;
	int64_t now_s; /* the wall clock, for new certificates */

	/* The wanted cluster. */
	struct cluster_settings given;
	const cJSON *extra;               /* Consul settings from --set-config */
	const cJSON *values;              /* consul/manifest/values.h; they replace the cluster's values */
	const cJSON *keys;                /* the keys of given that came from the values file */
	const char *license;              /* secret */
	const struct key_pair *authority; /* the user's own CA, with its key */
	bool has_blank_file;              /* the values file has no document */
	bool has_schedule;                /* the values file sets or removes the snapshot schedule */
	bool rollback;                    /* the cluster returns to its previous pod template instead */
	bool reset_acls;                  /* the management token was lost, and is replaced */

	/* How to get there. */
	bool must_exist;     /* the request does not create a cluster */
	bool awaits_keys;    /* the StatefulSet has never had keys, so missing keys are not lost */
	bool overwrites;     /* --force-conflicts */
	bool forces_image;   /* --force */
	bool via_versions;   /* --via-versions */
	bool saves_snapshot; /* --snapshot */
	bool unchecked;      /* --skip-preflight */
	bool does_not_wait;  /* --wait=false */
	bool can_confirm;    /* the user has passed --yes, or can respond to a prompt */
	bool only_renders;   /* another tool applies the objects, so the plugin performs no stage */
};

/* Returns the target for printed commands that lead to the request's cluster. */
static inline struct command_target deploy_target(const struct deploy_request *request)
{
	return (struct command_target){ request->connection, request->namespace_name, request->name };
}

/* Checks the request without a cluster, and fails with ERR_USAGE. Pure. */
int deploy_check(const struct deploy_request *request, struct err *err) __attribute__((warn_unused_result));

#endif
