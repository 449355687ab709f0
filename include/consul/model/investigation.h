/*
 * consul/model/investigation.h - what is read and tried only when something is wrong: events, changes, connections. Plain
 * data, part of the state; consul/observe/investigation.h fills it.
 *
 * All zeros is "not investigated". Texts of others are fit to be shown (redact_quote). Servers are given by their pods' names.
 */
#ifndef CONSUL_MODEL_INVESTIGATION_H
#define CONSUL_MODEL_INVESTIGATION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <cjson/cJSON.h>

#include "util/err.h"
#include "util/str.h"

/* A warning of Kubernetes about a server's pod or claim, or about the pod that the StatefulSet cannot create. */
struct server_event {
	char *server;
	char *reason; /* "FailedMount" */
	char *message;
	int64_t last_at;
	bool is_of_consul; /* it is about Consul's container */
};

/* A warning about a pod that a server had before its current pod. */
struct former_event {
	char *server;
	char *reason;
	char *message;
	int64_t first_at, last_at;
};

/* When and by whom an object was changed. */
struct object_change {
	char *object;  /* "configmap/consul-server" */
	int64_t at;    /* 0: not known */
	char *manager; /* the field manager: "helm", "kubectl-edit"; NULL: not known */
};

/* What a change can break. */
enum change_effect {
	AFFECTS_PLACE   = 1 << 0, /* which nodes accept the pod */
	AFFECTS_IMAGE   = 1 << 1, /* whether its images can be pulled */
	AFFECTS_START   = 1 << 2, /* whether the pod is admitted, and Consul's container is started */
	AFFECTS_NETWORK = 1 << 3, /* which packets reach the pod, and leave it */
	AFFECTS_PROGRAM = 1 << 4, /* what Consul does */
	AFFECTS_ALL     = (1 << 5) - 1,
};

/* From the revision that old pods have, or else the one before, to the StatefulSet's newest. */
struct template_change {
	int64_t from_number; /* of the ControllerRevision; 0: there is none, or it could not be read */
	struct object_change made;
	int64_t first_at;        /* when the first of these changes was made, if there were several; 0 if unknown */
	struct strv differences; /* "securityContext.runAsUser 0 -> 100" */
	unsigned int effects;    /* of enum change_effect */
	bool is_of_spec;         /* more than labels and annotations differ */
	bool drops_anti_affinity; /* the old template has a required pod anti-affinity that the new one does not have */
};

/* From inside a server's container: a TCP connection to another server, or the lookup of a name in retry_join. */
struct connection_test {
	char *from;
	char *to; /* the server; NULL: a lookup */
	char *host;
	int64_t port;
	char *failure;  /* "nc: timed out"; NULL: it has succeeded */
	bool is_silent; /* a lookup got no answer at all */
	bool timed_out; /* a connection got no response at all */
};

struct investigation {
	struct server_event *events; /* the newest first */
	size_t event_count;
	struct former_event *former_events;
	size_t former_event_count;
	struct err events_err;

	struct template_change template_change;
	struct object_change *changes; /* of the ConfigMaps and Secrets that the pod template uses */
	size_t change_count;
	struct err changes_err;

	struct connection_test *tests; /* only those with a result */
	size_t test_count;
	struct err tests_err; /* why a server could not try */

	bool is_done;
};

/* Adds what differs between two pod templates. Values that may be secrets are hidden, as in a report. */
void template_differences(const cJSON *before, const cJSON *after, struct template_change *change);

void connection_test_release(struct connection_test *test);
void investigation_release(struct investigation *investigation);

#endif
