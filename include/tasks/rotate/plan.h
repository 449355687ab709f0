/*
 * tasks/rotate/plan.h - plans a rotation of the server certificate, the CA or the gossip key. Pure.
 *
 * The plan says whether the rotation may run, where it pauses, which intent it records, and which clients it affects. A
 * dry run prints the plan. certificate_steps.h and gossip_steps.h derive each step from what is observed at that time.
 */
#ifndef TASKS_ROTATE_PLAN_H
#define TASKS_ROTATE_PLAN_H

#include "consul/plan/promise.h"
#include "tasks/rotate/certificate_steps.h"
#include "tasks/rotate/gossip_steps.h"

/* One plan covers either the certificates and the CA, or the gossip key. All pointers are borrowed. */
struct rotation_request {
	bool certificates;
	bool authority;  /* Replace the CA with `own_ca`, or with a new CA. */
	bool gossip_key; /* Together with one of the above, the plan only checks that the chart allows this rotation too. */

	const struct key_pair *own_ca; /* On servers of `deploy`, another CA than the current one implies `authority`. */
	const char *key_in_use, *cluster_domain;
	bool overwrites;
	enum tristate pause;
	bool is_unrequested; /* `deploy` replaces an exposed gossip key, which must not leave the user anything to repair. */

	/* `deploy` sets these members. Its renewal never changes the CA, and records no intent. */
	bool is_renewal;
	bool only_loads;
	const char *datacenter;
	const struct strv *added, *dropped;
	int64_t days; /* Replaces the stored lifetime, because a renewal can precede the apply of the values. */
};

/* This struct must be zero-initialized, and owns its members. */
struct rotation_observed {
	struct cluster_state state;
	bool is_chart;
	struct chart_secrets chart;
	int64_t now_s;
	int64_t taken_ms; /* When the observation began, by the clock of the operations. */

	struct renew_state tls; /* Empty for the gossip key. */
	bool is_settled;        /* Every server presents the certificate in `tls`. */
	struct gossip_state gossip;
};

/* This struct must be zero-initialized. It borrows from the request and from the observation. */
struct rotation_plan {
	struct unfinished_change intent; /* The change to record before the first step. Absent if none is recorded. */
	bool is_resumed;                 /* An earlier run has started this rotation. */
	bool ends_exposure;              /* The new gossip key replaces an exposed one (consul/model/open_access.h). */
	struct promises promises;
	struct strv warnings;            /* Sentences to show before the first step. */
	struct strv notes;               /* Lines about the agents that do not get a new gossip key. */

	struct renew_request renewal;
	enum renew_course course;
	bool pauses;         /* The run stops as soon as all servers trust both CAs. */
	bool follows_pause;  /* The user has had the chance to update the clients. */
	bool has_own_agents; /* The run updates the agents of `client agent`. */
	struct strv secrets; /* The client Secrets that the run updates. */
	struct strv steps;   /* The lines that tell the user how to give the other clients the new CA. */
};

void rotation_observed_release(struct rotation_observed *observed);
void rotation_plan_release(struct rotation_plan *plan);

/*
 * Checks the request against the servers and the chart's Secrets, which is all that has to be observed so far. Fails
 * with ERR_REFUSED.
 */
int rotation_check_chart(const struct rotation_request *request, const struct rotation_observed *observed, struct err *err)
	__attribute__((warn_unused_result));
int rotation_check_servers(const struct rotation_request *request, const struct rotation_observed *observed, struct err *err)
	__attribute__((warn_unused_result));

/* Returns the request for renew_next, without the choices that depend on the contents of the Secrets. */
struct renew_request rotation_renewal_of(const struct rotation_request *request, const struct rotation_observed *observed);

/* Fails with ERR_REFUSED or ERR_INVALID if the rotation must not start. The caller releases ret even after a failure. */
int rotation_plan(const struct rotation_request *request, const struct rotation_observed *observed,
		  struct rotation_plan *ret, struct err *err) __attribute__((warn_unused_result));

static inline bool rotation_changes_tls(const struct rotation_request *request)
{
	return request->certificates || request->authority;
}

#endif
