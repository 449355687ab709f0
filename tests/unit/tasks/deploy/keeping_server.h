/*
 * A deploy against an API server that keeps what it is given: what the tests of planning and applying start from.
 */
#ifndef TEST_KEEPING_SERVER_H
#define TEST_KEEPING_SERVER_H

#include "tasks/deploy/read/cluster.h"
#include "tasks/deploy/run/run.h"
#include "tasks/deploy/files.h"
#include "support/apiserver.h"

struct store {
	cJSON *objects; /* path -> object */
	int64_t version;
	bool old_policy;
	unsigned race_replicas;  /* before this many PATCHes of the StatefulSet somebody else scales it up by one */
	const char *refuse_path; /* answers refusal for requests whose path contains it */
	const char *refuse_method;
	struct http_answer refusal;
};

struct fixture {
	struct store store;
	struct apiserver_route routes[2];
	struct apiserver *server;
	struct loop *loop;
	struct kube_config config;
	struct kube_client_options options;
	struct kube_client *client;
	struct deploy_round round;
	struct deploy_stage *stage; /* the first stage of the plan that has objects */
	struct deploy_files files;
	struct apply_list *objects; /* those of the stage or of the files */
	struct err err;
};

#define SET_PATH    "/apis/apps/v1/namespaces/ns/statefulsets/consul"
#define SECRET_PATH "/api/v1/namespaces/ns/secrets/consul-gossip"
#define CONFIG_PATH "/api/v1/namespaces/ns/configmaps/consul-server"
#define REVISIONS_PATH "/apis/apps/v1/namespaces/ns/controllerrevisions"

void fixture_start(struct fixture *fixture);
void fixture_stop(struct fixture *fixture);

/*
 * Reads the cluster and plans as a new run does, but without observing the servers. Replaces the previous round and error. A
 * refusal that is stored in the plan is not a failure.
 */
int fixture_plan(struct fixture *fixture, const struct deploy_request *request);

/* Returns the StatefulSet among the objects. */
struct apply_object *fixture_set(const struct fixture *fixture);

/* Returns whether applying the objects requires replacing servers. */
bool fixture_restarts(const struct fixture *fixture);

/* Sends the objects, up to the first failure. */
int fixture_apply(struct fixture *fixture, enum apply_mode mode, bool force);

/* Plans, and applies the objects of one stage. The test fails after an error or a refusal. */
void fixture_deploy(struct fixture *fixture, const struct deploy_request *request);

/* "created" …, of the planned object that kubectl would call so. */
const char *fixture_outcome(const struct fixture *fixture, const char *resource);
void fixture_expect_all(const struct fixture *fixture, const char *outcome);

/* What the server keeps at path; the test fails when it keeps nothing. */
cJSON *fixture_kept(struct fixture *fixture, const char *path);

/* Return the pod template that the server keeps, and a copy of the Consul configuration in it. */
const cJSON *kept_template(struct fixture *fixture);
cJSON *kept_config(struct fixture *fixture);

/* Stores earlier as the revision consul-a, and the current pod template as consul-b, as the controller would. */
void fixture_keep_revisions(struct fixture *fixture, const cJSON *earlier);

/* Somebody else adds one replica. */
void store_scale_up(struct store *store, const char *path);

/* The fixture of a suite that has .init = world_start and .fini = world_stop. */
extern struct fixture world;
void world_start(void);
void world_stop(void);

#endif
