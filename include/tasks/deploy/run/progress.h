/* tasks/deploy/run/progress.h - computes the rollout progress of the servers during a deploy. */
#ifndef TASKS_DEPLOY_RUN_PROGRESS_H
#define TASKS_DEPLOY_RUN_PROGRESS_H

#include "consul/health/assess.h"
#include "kube/rest/client.h"

/* This struct describes a server that is not ready yet, or is not a voter yet. */
struct deploy_waiting {
	char *server;
	char *reason;        /* One line: "cannot pull image …", "starting", "joined, not voting yet" */
	bool broken;         /* Its pod cannot be created or cannot become ready without a change. */
	bool old;            /* Its pod has an older revision. */
	bool stuck;          /* It is broken, and waiting will not help; see deploy_progress. */
	bool has_event;      /* The reason quotes a Kubernetes event. */
	bool needs_events; /* Kubernetes events may give a more precise reason; see deploy_explain. */
};

struct deploy_progress {
	/*
	 * The rollout is complete, all servers are ready voters, and there is a leader. If the Raft state cannot be
	 * read, a ready pod that deploy created counts as a voter, and the leader is not checked.
	 */
	bool done;
	/* How long deploy waits for the verdict HEALTHY after the rollout is done. */
	int64_t settle_ms;
	bool stuck; /* At least one server is stuck. */
	int64_t wanted;
	int64_t voters;  /* The number of servers that are ready voters. */
	int64_t updated; /* The number of ready voters that have the newest revision. */
	bool updates;    /* At least one pod has an older revision. */
	bool moving;     /* Pods are being replaced, so some are new, missing, or being deleted. */
	struct deploy_waiting *waiting;
	size_t waiting_count;
	char *summary; /* A line such as "2/3 servers are ready, 0/3 are updated; consul-2: starting". */
};

#define DEPLOY_PROGRESS_INIT { 0 }

/*
 * Computes the progress from one observation, without sending requests. While pods are being replaced
 * (ret_progress->moving), a broken pod with an older revision does not count as stuck, because it is about to be
 * replaced.
 */
void deploy_progress(const struct cluster_state *state, const struct assessment *assessment,
		     struct deploy_progress *ret_progress);

/*
 * Adds details from Kubernetes events to the reasons that have needs_events set. If the events cannot be read, the
 * function still succeeds. It fails when interrupted.
 */
int deploy_explain(struct kube_client *client, const struct cluster_state *state, struct deploy_progress *progress,
		   int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/*
 * Adds a line to `lines` for each finding that has observed why a server does not start or join, unless the server's
 * reason already shows the cause. The assessment must come from an investigated state (cluster_investigate).
 */
void deploy_progress_causes(const struct deploy_progress *progress, const struct assessment *assessment,
                            struct strv *lines);

void deploy_progress_release(struct deploy_progress *progress);

#endif
