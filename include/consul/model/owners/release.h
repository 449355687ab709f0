/*
 * consul/model/owners/release.h - the newest revision of the Helm release that owns the servers, and why it has not
 * been deployed. Pure, and a part of the cluster state. consul/observe/inventory/owner_state.h fills it in.
 *
 * Sources: Helm's pkg/action (install.go, upgrade.go, hooks.go) and pkg/storage/driver/secrets.go.
 */
#ifndef CONSUL_MODEL_RELEASE_H
#define CONSUL_MODEL_RELEASE_H

#include <stdbool.h>
#include <stdint.h>

#include <cjson/cJSON.h>

#include "util/str.h"

enum release_status { RELEASE_UNKNOWN, RELEASE_SETTLED, RELEASE_FAILED, RELEASE_PENDING };

/* The kinds of reasons for which a revision fails. */
enum release_failure {
	RELEASE_OTHER,
	RELEASE_OLD_JOB,   /* An existing Job cannot be changed or created again. */
	RELEASE_IMMUTABLE, /* A field of another object cannot be changed. */
	RELEASE_CONFLICT,  /* Another field manager has changed a field. */
	RELEASE_HOOK,
	RELEASE_WAIT, /* Helm has applied the objects, but they did not become ready in time. */
};

/* A hook, or a Job, Secret or ConfigMap of the manifest. */
struct release_object {
	char *name; /* "job/consul-tls-init" */
	bool is_hook;
	bool runs_on_upgrade, has_succeeded; /* Only for a hook. has_succeeded refers to this revision. */
};

/* This struct owns its strings. All zeros means that the revisions were not read, or that there are none. */
struct release_state {
	/* These fields come from the labels of Helm's Secrets. */
	enum release_status status;
	int64_t revision;
	int64_t changed_at;
	int64_t deployed_revision; /* The newest revision that has ever been deployed, or 0. */
	char *secret, *secret_namespace;

	/* The remaining fields are set if is_read is true. */
	bool is_read;
	char *reason; /* Helm's description, safe to print. */
	enum release_failure failure;
	char *culprit;       /* The old Job or the unfinished hook, such as "job/consul-tls-init", or NULL. */
	bool is_applied;     /* The failure came after Helm had applied the manifest. */
	char *chart_version; /* NULL unless the top-level chart is named "consul". */
	int64_t replicas;    /* Of the servers in the manifest, or -1. */
	struct strv images;  /* Of the servers in the manifest. */
	struct release_object *objects;
	size_t object_count;
};

/* Takes the newest revision from a list of the release's Secrets, unless a revision is known. list may be NULL. */
void release_take_revisions(struct release_state *release, const cJSON *list);

/* Sets the remaining fields from the decoded content of the newest revision. */
void release_take_content(struct release_state *release, const cJSON *content, const char *set_name);

/* Returns whether the newest revision has failed or is pending. */
bool release_is_unfinished(const struct release_state *release);

/* Returns the object with this name, such as "secret/consul-license", or NULL. */
const struct release_object *release_find(const struct release_state *release, const char *name);

void release_state_release(struct release_state *release);

#endif
