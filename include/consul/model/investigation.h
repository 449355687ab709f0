/*
 * consul/model/investigation.h - the extra data that is collected only when something is wrong: events, recent changes
 * and connection tests. Plain data, and part of the cluster state. consul/observe/diagnostics/investigation.h fills it
 * in.
 *
 * A struct that is all zeros means that nothing was investigated. Text from other programs has been made safe to print
 * (redact_quote). Servers are identified by their pod names.
 */
#ifndef CONSUL_MODEL_INVESTIGATION_H
#define CONSUL_MODEL_INVESTIGATION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <cjson/cJSON.h>

#include "util/err.h"
#include "util/str.h"

/* This is a Kubernetes warning event about a server's pod or PVC, or about a pod that the StatefulSet cannot create. */
struct server_event {
	char *server;
	char *reason; /* "FailedMount" */
	char *message;
	int64_t first_at; /* Set only in former_events. */
	int64_t last_at;
	bool is_of_consul; /* The event is about the Consul container. */
};

/* This struct records when an object was changed, and by whom. */
struct object_change {
	char *object;  /* "configmap/consul-server" */
	int64_t at;    /* 0 if unknown. */
	char *manager; /* The field manager, such as "helm" or "kubectl-edit", or NULL if unknown. */
};

/* These flags describe what a change to the pod template can break. */
enum change_effect {
	AFFECTS_PLACE   = 1 << 0, /* Which nodes the pod can be scheduled on. */
	AFFECTS_IMAGE   = 1 << 1, /* Whether the pod's images can be pulled. */
	AFFECTS_START   = 1 << 2, /* Whether the pod is admitted and the Consul container starts. */
	AFFECTS_NETWORK = 1 << 3, /* The network traffic to and from the pod. */
	AFFECTS_PROGRAM = 1 << 4, /* The behavior of Consul itself. */
	AFFECTS_ALL     = (1 << 5) - 1,
};

/*
 * This struct describes how the StatefulSet's newest pod template differs from the template that its outdated pods
 * still use. If no pod is outdated, the newest template is compared with the template of the previous revision.
 */
struct template_change {
	int64_t from_number; /* The older ControllerRevision's number, or 0 if it is missing or unreadable. */
	char *from_image;    /* The Consul image of that revision, or NULL if it is unknown or has not changed. */
	struct object_change made;
	int64_t first_at;        /* When the first revision after from_number was created, or 0 if unknown. */
	struct strv differences; /* "securityContext.runAsUser 0 -> 100" */
	unsigned int effects;    /* A mask of enum change_effect. */
	bool is_of_spec;         /* The pod spec differs, not just labels and annotations. */
	bool drops_anti_affinity; /* the old template has a required pod anti-affinity that the new one does not have */
};

/*
 * This is a test that ran inside a server's container. It is either a TCP connection to another server, or a DNS lookup
 * of a name in retry_join.
 */
struct connection_test {
	char *from;
	char *to; /* The target server, or NULL for a DNS lookup. */
	char *host;
	int64_t port;
	char *failure;  /* An error such as "nc: timed out", or NULL if the test succeeded. */
	bool is_silent; /* The DNS lookup received no response at all. */
	bool timed_out; /* The connection attempt received no response at all. */
};

struct investigation {
	struct server_event *events; /* Newest first. */
	size_t event_count;
	struct server_event *former_events; /* The events about the servers' previous pods. */
	size_t former_event_count;

	struct template_change template_change;
	struct object_change *changes; /* The pod template's ConfigMaps and Secrets. Read with OBSERVE_NEEDS. */
	size_t change_count;

	struct connection_test *tests; /* Only the tests that produced a result. */
	size_t test_count;
	struct err tests_err; /* Why a server could not run its tests. */

	bool is_done;
};

/*
 * Adds the differences between two pod templates to change. Values that may be secrets are redacted in the same way as
 * in the output of `report`.
 */
void template_differences(const cJSON *before, const cJSON *after, struct template_change *change);

/* Returns the first `count` differences as a new string, which says how many more there are. */
char *template_change_text(const struct template_change *change, size_t count) __attribute__((warn_unused_result));

/* Returns the last change to an object such as "secret/consul-tls", or NULL if it is unknown. */
const struct object_change *investigation_change_of(const struct investigation *investigation, const char *object);

/* Returns whether a liveness or startup probe of the server's Consul container has failed at or after this time. */
bool investigation_has_fatal_probe(const struct investigation *investigation, const char *server, int64_t since);

void connection_test_release(struct connection_test *test);
void investigation_release(struct investigation *investigation);

#endif
