/*
 * consul/health/evidence/evidence.h - what assess does after the checks: it puts consequences under their causes, and adds what was
 * seen to the findings that are left. None of it changes the verdict. Pure.
 *
 * A finding says what is wrong, and often can only guess why. Evidence needs no knowledge of the fault: what Kubernetes and
 * the servers say, and what has changed. Where it has the cause, or contradicts the guess, the guess goes.
 */
#ifndef CONSUL_HEALTH_EVIDENCE_H
#define CONSUL_HEALTH_EVIDENCE_H

#include "consul/health/diagnosis.h"

/* In this order. */
void causes_link(struct diagnosis *diagnosis);
void evidence_of_pods(struct diagnosis *diagnosis);        /* containers' logs, and events */
void evidence_of_connections(struct diagnosis *diagnosis); /* those that have succeeded */
void evidence_of_changes(struct diagnosis *diagnosis);     /* how the broken servers differ from the others */
void evidence_of_logs(struct diagnosis *diagnosis);        /* also adds findings, for what belongs to none */
void evidence_of_specs(struct diagnosis *diagnosis);       /* what the spec of a running server says about its fault */

/* The first finding that says what is wrong with the server; NULL: there is none. */
struct finding *finding_of_server(const struct diagnosis *diagnosis, const struct server_info *info);

/* The finding that this one follows from, over all steps; or itself. NULL for NULL. */
struct finding *finding_root(const struct diagnosis *diagnosis, struct finding *finding);

/* The root of the first critical finding; NULL: there is none. */
struct finding *finding_of_outage(const struct diagnosis *diagnosis);

#endif
