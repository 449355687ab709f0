/* consul/health/evidence/onset.h - says when a repeated error began, and what changed just before. Pure. */
#ifndef CONSUL_HEALTH_EVIDENCE_ONSET_H
#define CONSUL_HEALTH_EVIDENCE_ONSET_H

#include "consul/model/cluster_state.h"

struct onset {
	struct log_times times; /* The errors that were read. There must be at least one. */
	int64_t read_from;      /* The log was read from this time on. 0 if that is unknown. */
	const struct kube_pod *pod; /* The pod that causes the errors, or NULL. */
};

/*
 * Returns a new string such as "since 2024-05-01T10:00:00Z (3m ago)". It begins with "at least" if an earlier error
 * could be in the part of the log that was not read.
 */
char *onset_text(const struct onset *onset, int64_t now_s) __attribute__((warn_unused_result));

/*
 * Returns a new string such as "12s before that, Helm release consul got revision 2", or NULL if no change is known in
 * the hour before the first error. It considers Helm, the plugin's runs, the pod templates of the installation, a
 * restore, and the start of a server or of the pod.
 */
char *onset_change_text(const struct onset *onset, const struct cluster_state *state) __attribute__((warn_unused_result));

#endif
