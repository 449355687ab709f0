/*
 * consul/health/evidence/evidence.h - declares the steps that `assess` runs after the checks. The steps link each
 * finding that results from another finding to that cause, and add evidence to the remaining findings. They never
 * change the verdict. This module sends no requests.
 *
 * A finding states what is wrong, but its cause is often only a guess. Evidence consists of recent changes and of what
 * Kubernetes and the servers report. It can therefore be collected without knowing what the fault is. If the evidence
 * shows the cause or contradicts the guess, the guess is removed.
 */
#ifndef CONSUL_HEALTH_EVIDENCE_H
#define CONSUL_HEALTH_EVIDENCE_H

#include "consul/health/diagnosis.h"

/* Call these functions in the order in which they are declared. */
void causes_link(struct diagnosis *diagnosis);
void evidence_of_pods(struct diagnosis *diagnosis);        /* Adds container logs and events. */
void evidence_of_connections(struct diagnosis *diagnosis); /* Adds successful connection tests and advertised addresses. */
void evidence_of_changes(struct diagnosis *diagnosis);     /* Adds how the broken servers differ from the others. */
void evidence_of_logs(struct diagnosis *diagnosis);        /* Quotes server logs in existing or new findings. */
void evidence_of_specs(struct diagnosis *diagnosis);       /* Adds causes that a running server's pod spec reveals. */
void evidence_of_producers(struct diagnosis *diagnosis);   /* Adds what creates a missing Secret or ConfigMap. */
void evidence_of_past(struct diagnosis *diagnosis);        /* Sets the assessment's `changes` and `recent`. */

/* Describes a workload's rollout, or its change within the last hour, as a new string. Returns NULL if there is none. */
char *workload_change_text(const char *name, const struct owner *owner, bool is_rolling, int64_t now_s);

/* Returns the first finding of severity degraded or worse that is about the server, or NULL. */
struct finding *finding_of_server(const struct diagnosis *diagnosis, const struct server_info *info);

/*
 * Follows the chain of causes, and returns the finding at its start, which can be the finding itself. Returns NULL if
 * finding is NULL.
 */
struct finding *finding_root(const struct diagnosis *diagnosis, struct finding *finding);

/* If a sidecar proxy intercepts the servers' traffic, names it as the probable cause and returns true. */
bool finding_blame_proxy(const struct diagnosis *diagnosis, struct finding *finding);

/* Returns the root cause of the first critical finding, or NULL if there is no critical finding. */
struct finding *finding_of_outage(const struct diagnosis *diagnosis);

/* Looks in the server's spec for the reason why the server cannot serve a request, and sets the finding's command. */
void evidence_of_request(const struct diagnosis *diagnosis, const struct server *server,
			 const struct failed_request *request, struct finding *finding);

#endif
