/*
 * consul/health/remedies/pod_reasons.h - the cures for what Kubernetes says about a pod that does not run.
 *
 * Kubernetes gives these reasons only as text, so the functions search its messages for known words.
 */
#ifndef CONSUL_POD_REASONS_H
#define CONSUL_POD_REASONS_H

#include "consul/health/cure.h"

struct scheduling_reason {
	const char *words[2]; /* The scheduler's message contains one of these strings. */
	enum cure_id cure;
	const char *text;     /* The reason, as the cause of a finding. */
};

/* Returns the most specific reason in a message of the scheduler. Never returns NULL. */
const struct scheduling_reason *scheduling_reason_of(const char *message);

/* Returns the cure for an event or a status of a pod, or of a workload that cannot create one. Never CURE_NONE. */
enum cure_id cure_for_pod(const char *message);

#endif
