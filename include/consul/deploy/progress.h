/* consul/deploy/progress.h - judges how far the servers of a deploy have come. */
#ifndef CONSUL_DEPLOY_PROGRESS_H
#define CONSUL_DEPLOY_PROGRESS_H

#include "consul/health/assess.h"
#include "kube/rest/client.h"

/* One server that is not ready and voting yet. */
struct deploy_waiting {
	char *server;
	char *reason;        /* one line: "cannot pull image …", "starting", "joined, not a voter yet" */
	bool broken;         /* its container cannot run without a change */
	bool old;            /* its pod is of an older revision */
	bool stuck;          /* broken, and waiting will not help: see deploy_progress */
	bool needs_events; /* Kubernetes' events may explain more (deploy_explain) */
};

struct deploy_progress {
	bool done;  /* rolled out, all servers ready and voting, with a leader */
	bool stuck; /* at least one server is */
	int64_t wanted;
	int64_t voters;  /* ready and voting */
	int64_t updated; /* of these: with the newest revision */
	bool updates;    /* at least one pod is of an older revision */
	bool moving;     /* pods are being replaced: some are new, missing, or being deleted */
	struct deploy_waiting *waiting;
	size_t waiting_count;
	char *summary; /* "2/3 servers are ready, 0/3 are updated; consul-2: starting" */
};

#define DEPLOY_PROGRESS_INIT { 0 }

/*
 * Computes the progress from one observation. Pure. While old pods are being replaced (moving), only pods with the newest
 * revision count as stuck.
 */
void deploy_progress(const struct cluster_state *state, const struct assessment *assessment,
		     struct deploy_progress *ret_progress);

/*
 * Adds Kubernetes' events to reasons that need them. Events that may not be read are no failure; an interrupt is.
 */
int deploy_explain(struct kube_client *client, const struct cluster_state *state, struct deploy_progress *progress,
		   int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

void deploy_progress_release(struct deploy_progress *progress);

#endif
