/* consul/health/remedies/owners.h - advice for what the servers' owner has left undone. Pure. */
#ifndef CONSUL_HEALTH_REMEDIES_OWNERS_H
#define CONSUL_HEALTH_REMEDIES_OWNERS_H

#include "consul/health/diagnosis.h"
#include "consul/model/owners/producers.h"

/* Sets the cure, and suggests reading it. Set the cause first. */
void remedy_read_cure(enum cure_id cure, struct finding *finding);

/* Suggests printing the log of a Job whose pod has run, and otherwise describing the Job. */
void remedy_inspect_job(const struct producer *job, struct finding *finding);

/*
 * Sets the command and the cure that get a missing object from its producer. Set the cause first. The finding about the
 * release must already exist.
 */
void remedy_producer(const struct diagnosis *diagnosis, const char *object, const struct producer *producer,
		     struct finding *finding);

#endif
