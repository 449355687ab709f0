/*
 * A stand-in for the API server in the simulation of `deploy`. It stores the objects as JSON, and connects the StatefulSet
 * to the model. All fields but the mark of a pause have one manager, and nothing gets a default value.
 */
#ifndef SIM_DEPLOY_API_H
#define SIM_DEPLOY_API_H

#include "tasks/deploy/read/cluster.h"
#include "tasks/deploy/want/wanted.h"
#include "model.h"

#define API_SET_PATH    "/apis/apps/v1/namespaces/sim/statefulsets/consul"
#define API_CONFIG_PATH "/api/v1/namespaces/sim/configmaps/consul-server"
#define API_RECORD_PATH "/api/v1/namespaces/sim/configmaps/consul-record"
#define API_POLICY_PATH "/apis/networking.k8s.io/v1/namespaces/sim/networkpolicies/consul-servers"
#define API_SECRET_PATH "/api/v1/namespaces/sim/secrets/consul"

struct api_revision {
	cJSON *template, *annotations;
	enum manifest_tls tls;
	enum manifest_acls acls;
	int number; /* a template that is applied again gets the highest number; 0: the revision was deleted */
};

/* Starts as zeros, except for model. */
struct api {
	struct model *model;
	cJSON *objects; /* by their paths */
	struct api_revision revisions[REVISIONS_MAX];
	int known_revisions, last_number;
};

void api_release(struct api *api);

/* Returns a source of objects that never fails. */
struct deploy_source api_source(struct api *api);

/* Returns the stored object, or NULL. The result is valid until the next call. */
const cJSON *api_get(struct api *api, const char *path);

/* Returns whether applying the object would change the stored one. */
bool api_would_change(struct api *api, const char *path, const cJSON *object);

void api_apply(struct api *api, const char *path, const cJSON *object);

/* Sets MANIFEST_ANNOTATION_PAUSED on the StatefulSet, or removes it if value is NULL. */
void api_mark_pause(struct api *api, const char *value);

/* Removes OPEN_ACCESS_ANNOTATION_KEY from the StatefulSet, as a rotation of the gossip key does. */
void api_unmark_key(struct api *api);

/* A StatefulSet leaves its pods and its revisions behind. */
void api_delete(struct api *api, const char *path);

/* Returns what the pod template of this revision contains. */
const struct api_revision *api_revision(struct api *api, int revision);

#endif
